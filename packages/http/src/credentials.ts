import { createHash, timingSafeEqual } from 'node:crypto';

export type Credentials = { readonly user: string; readonly password: string } | { readonly token: string };

/** Parses an `Authorization` header. Returns undefined unless its scheme is Basic or Bearer. */
export function credentialsIn(authorization = ''): Credentials | undefined {
  const [, scheme, value = ''] = /^(bearer|basic) +(\S+)$/i.exec(authorization) ?? [];
  if (scheme === undefined) return undefined;
  if (scheme.toLowerCase() === 'bearer') return { token: value };
  const [user = '', ...password] = Buffer.from(value, 'base64').toString().split(':');
  return { user, password: password.join(':') };
}

/** Returns the bearer token, or the Basic authentication password for any user name. Returns '' if there is neither. */
export function tokenIn(authorization: string | undefined): string {
  const given = credentialsIn(authorization) ?? { token: '' };
  return 'token' in given ? given.token : given.password;
}

/** Takes the same time for any expected value. A missing or empty secret matches nothing. */
export function isSecret(given: string, expected: string | undefined): boolean {
  const digestOf = (text: string): Buffer => createHash('sha256').update(text).digest();
  return timingSafeEqual(digestOf(given), digestOf(expected ?? '')) && Boolean(expected);
}
