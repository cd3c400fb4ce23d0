import { utf8 } from './scram-messages.ts';

export interface PlainCredentials {
  readonly user: string;
  readonly password: string;
}

/** The only message of PLAIN (RFC 4616): `[identity] NUL user NUL password`. */
export function formatPlain({ user, password }: PlainCredentials): Uint8Array {
  return Buffer.from(`\0${user}\0${password}`);
}

/** Returns undefined for a malformed message, or if the authorization identity differs from the user. */
export function parsePlain(bytes: Uint8Array): PlainCredentials | undefined {
  const [identity, user, password, ...rest] = (utf8(bytes) ?? '').split('\0');
  if (user === undefined || user === '' || password === undefined || password === '' || rest.length > 0)
    return undefined;
  return identity === '' || identity === user ? { user, password } : undefined;
}
