import type { IncomingMessage } from 'node:http';
import { HttpError } from '../http-error.ts';
import { isOwnName, isOwnOrigin } from '../own-name.ts';
import type { RestValues } from './rest-settings.ts';

/**
 * Rejects DNS rebinding, in which a web page gives this server its own name. Other programs may use any name, because a
 * server cannot know all names of its load balancers and sidecars.
 */
export function checkHost({ headers }: IncomingMessage, ownNames: readonly string[]): void {
  const isBrowser = headers.origin !== undefined || /^Mozilla\//.test(headers['user-agent'] ?? '');
  if (!isBrowser || isOwnName(headers.host, ownNames)) return;
  const fix = "use its address, or add the name to 'rest.host.names'";
  throw new HttpError(421, `${headers.host ?? 'The request'} does not name this server: ${fix}`);
}

/**
 * Rejects a request that a page of another origin has sent, unless the settings allow it. A browser sends a POST
 * without a body to any server, and adds the credentials that it remembers. Returns the CORS headers of the response.
 */
export function checkOrigin({ headers, method = '' }: IncomingMessage, values: RestValues): Record<string, string> {
  const { origin } = headers;
  if (origin === undefined || isOwnOrigin(headers)) return {};
  const origins = values['access.control.allow.origin'];
  if (!origins.includes('*') && !origins.includes(origin)) {
    throw new HttpError(403, `Pages of ${origin} may not call this API: add it to 'access.control.allow.origin'`);
  }
  const listed = values['access.control.allow.methods'].map((name) => name.toUpperCase());
  const methods = listed.length > 0 ? listed : ['GET', 'POST', 'HEAD'];
  if (method !== 'OPTIONS' && !methods.includes(method)) {
    throw new HttpError(403, `Pages of ${origin} may not use ${method}: add it to 'access.control.allow.methods'`);
  }
  return {
    'access-control-allow-origin': origins.includes(origin) ? origin : '*',
    'access-control-allow-methods': methods.join(', '),
    'access-control-allow-headers': 'accept, authorization, content-type, x-requested-with',
    vary: 'origin',
  };
}
