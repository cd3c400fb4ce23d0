import { utf8 } from './scram-messages.ts';

/** Separates the parts of a message. It is also the client's entire response to a rejection (RFC 7628). */
const separator = '\x01';
const header = /^n,(?:a=(?<identity>[^,]*))?,$/;
const extension = /^[A-Za-z]+=[\x20-\x7e\t\r\n]*$/;
/** Tokens in the compact form have these characters only. */
const authorization = /^auth=bearer +(?<token>[\w.-]+)$/i;

export interface BearerMessage {
  readonly token: string;
  /** The requested authorization identity. If undefined, the user in the token applies. */
  readonly identity: string | undefined;
}

/** Values that a client sends with its token (KIP-342), by name. */
export type SaslExtensions = Readonly<Record<string, string>>;

/** The first message of OAUTHBEARER. The extensions must have passed `extensionsProblem`. */
export function formatBearer(token: string, extensions: SaslExtensions = {}): Uint8Array {
  const pairs = Object.entries(extensions).map(([name, value]) => `${name}=${value}`);
  return Buffer.from(['n,,', `auth=Bearer ${token}`, ...pairs, '', ''].join(separator));
}

/** Explains why RFC 7628 does not allow these extensions. The text contains no value, because a value may be secret. */
export function extensionsProblem(extensions: Readonly<Record<string, unknown>>): string | undefined {
  for (const [name, value] of Object.entries(extensions)) {
    if (name === 'auth') return "the name 'auth' is reserved for the token and cannot be used for a SASL extension";
    if (!/^[A-Za-z]+$/.test(name)) return `the name of the SASL extension '${name}' may contain only letters`;
    if (typeof value !== 'string' || value === '' || !extension.test(`${name}=${value}`))
      return `the value of the SASL extension '${name}' must be a non-empty string of printable ASCII characters`;
  }
  return undefined;
}

/**
 * Returns undefined for a malformed message. Extensions (KIP-342) are ignored, as in Kafka unless a plug-in reads them.
 */
export function parseBearer(bytes: Uint8Array): BearerMessage | undefined {
  const [start = '', ...parts] = (utf8(bytes) ?? '').split(separator);
  const isEnded = parts.pop() === '' && parts.pop() === '';
  const given = parts.filter((part) => part.startsWith('auth='));
  const found = header.exec(start);
  const token = authorization.exec(given[0] ?? '')?.groups?.token;
  if (!isEnded || found === null || token === undefined || given.length > 1) return undefined;
  if (!parts.every((part) => extension.test(part))) return undefined;
  return { token, identity: found.groups?.identity?.replaceAll('=2C', ',').replaceAll('=3D', '=') || undefined };
}

/** The server's response to a rejected token. The error is sent after the client acknowledges this response. */
export const bearerRefusal = '{"status":"invalid_token"}';

export const bearerAcknowledgement: Uint8Array = Buffer.from(separator);
