import { HttpError, type HttpRequest, type HttpResponse, isLoopback } from '@naru/http';

/** Rejects a change that a page of another origin has sent. Programs other than browsers send neither header. */
export function checkOrigin({ method, headers }: HttpRequest): void {
  const { 'sec-fetch-site': site, origin, host } = headers;
  const isOwn = site === undefined ? origin === undefined || origin.endsWith(`://${host}`) : site === 'same-origin';
  if (method !== 'GET' && !isOwn) throw new HttpError(403, 'the console accepts changes only from its own page');
}

/** Returns the redirect to HTTPS if one is needed. Fails if credentials would cross a network unencrypted. */
export function requireEncryption(request: HttpRequest, hasTls: boolean): HttpResponse | undefined {
  const { method, path, query, headers, peer } = request;
  if (peer.isEncrypted || (!hasTls && isLoopback(peer.host))) return undefined;
  if (!hasTls) {
    const fix = 'configure a listener with TLS, or connect through an SSH tunnel';
    throw new HttpError(403, `this broker has no certificate, so users can sign in only from its own host: ${fix}`);
  }
  if (!/^[\w.:[\]-]+$/.test(headers.host ?? '')) throw new HttpError(400, 'the Host header is missing or not valid');
  const location = `https://${headers.host}${path}${query.size === 0 ? '' : `?${query}`}`;
  const text = `the console requires HTTPS: use ${location}`;
  // A redirect would hide from a script that it sends its password unencrypted.
  if (method !== 'GET' || headers.authorization !== undefined) throw new HttpError(403, text);
  return { status: 302, headers: { location }, body: `${text}\n` };
}
