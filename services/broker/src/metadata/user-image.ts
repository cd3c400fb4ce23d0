import { isScramMechanism, type ScramCredential, type ScramMechanism } from '@naru/kafka-protocol';
import { decodeConfig } from './znode-codecs.ts';
import { encodeJson, ZnodeDecodeError, ZnodeFields } from './znode-fields.ts';

/** `/config/users/NAME`, in the format of ZooKeeper-era Kafka. */
export interface UserImage {
  /** All settings, including those that this release does not support. */
  readonly config: ReadonlyMap<string, string>;
  readonly credentials: ReadonlyMap<ScramMechanism, ScramCredential>;
}

export function decodeUser(path: string, data: Uint8Array): UserImage {
  const config = decodeConfig(path, data);
  const credentials = new Map<ScramMechanism, ScramCredential>();
  for (const [name, value] of config) {
    if (isScramMechanism(name)) credentials.set(name, parseCredential(path, value));
  }
  return { config, credentials };
}

/** The value of the setting `SCRAM-SHA-256` or `SCRAM-SHA-512`. */
export function formatCredential({ salt, storedKey, serverKey, iterations }: ScramCredential): string {
  const [s, stored, server] = [salt, storedKey, serverKey].map((bytes) => Buffer.from(bytes).toString('base64'));
  return `salt=${s},stored_key=${stored},server_key=${server},iterations=${iterations}`;
}

function parseCredential(path: string, text: string): ScramCredential {
  const fields = new Map(
    text.split(',').map((part): [string, string] => [partBefore(part), part.slice(part.indexOf('=') + 1)]),
  );
  // Without the copy, each user could keep a whole pool of small buffers in memory.
  const bytes = (name: string): Uint8Array => new Uint8Array(Buffer.from(fields.get(name) ?? '', 'base64'));
  const iterations = Number(fields.get('iterations'));
  const credential = {
    salt: bytes('salt'),
    storedKey: bytes('stored_key'),
    serverKey: bytes('server_key'),
    iterations,
  };
  // The message omits the text, which is as sensitive as a password.
  if (!Number.isSafeInteger(iterations) || credential.storedKey.length === 0 || credential.serverKey.length === 0)
    throw new ZnodeDecodeError(path, 'a SCRAM credential is malformed');
  return credential;
}

function partBefore(part: string): string {
  return part.split('=', 1)[0] ?? '';
}

/** `/config/user_secret`: written together with the first user. */
export function encodeUserSecret(secret: Uint8Array): Uint8Array {
  return encodeJson({ version: 1, secret: Buffer.from(secret).toString('base64') });
}

export function decodeUserSecret(path: string, data: Uint8Array): string {
  return ZnodeFields.parse(path, data).text('secret');
}
