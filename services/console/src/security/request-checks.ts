import { HttpError, type HttpRequest, type HttpResponse, isLoopback, isOwnOrigin } from '@naru/http';

const redirected = 'naru-redirected=1';
const proxyAdvice =
  "A proxy that ends TLS must send X-Forwarded-Proto, and its address must be in 'console.trusted.proxies'.";

/** Rejects a change that a page of another origin has sent. */
export function checkOrigin({ method, headers }: HttpRequest): void {
  if (method !== 'GET' && !isOwnOrigin(headers))
    throw new HttpError(403, 'the console accepts changes only from its own page');
}

/** Returns the redirect to HTTPS if one is needed. Fails if credentials would cross a network unencrypted. */
export function requireEncryption(request: HttpRequest, hasTls: boolean): HttpResponse | undefined {
  const { method, path, query, headers, peer } = request;
  if (peer.isEncrypted || (!hasTls && isLoopback(peer.host))) return undefined;
  // Behind a proxy that ends TLS, a redirect would lead the browser to the address that it already has.
  const isProxied = ['x-forwarded-proto', 'x-forwarded-for', 'x-real-ip', 'forwarded'].some((name) => name in headers);
  if (isProxied && headers['x-forwarded-proto'] !== 'http') {
    throw new HttpError(403, `the console requires HTTPS. ${proxyAdvice}`);
  }
  if (!hasTls) {
    const fix = 'configure a listener with TLS, or connect through an SSH tunnel';
    throw new HttpError(403, `this broker has no certificate, so users can sign in only from its own host: ${fix}`);
  }
  if (!/^[\w.:[\]-]+$/.test(headers.host ?? '')) throw new HttpError(400, 'the Host header is missing or not valid');
  const location = `https://${headers.host}${path}${query.size === 0 ? '' : `?${query}`}`;
  const text = `the console requires HTTPS: use ${location}`;
  // A redirect would hide from a script that it sends its password unencrypted.
  if (method !== 'GET' || headers.authorization !== undefined) throw new HttpError(403, text);
  // A proxy may add no header at all. A browser returns a Secure cookie only if it has reached that proxy with HTTPS.
  if (headers.cookie?.includes(redirected)) throw new HttpError(403, `${text}. ${proxyAdvice}`);
  const cookie = `${redirected}; Path=/console; Max-Age=2; Secure; HttpOnly`;
  return { status: 302, headers: { location, 'set-cookie': cookie }, body: `${text}\n` };
}
