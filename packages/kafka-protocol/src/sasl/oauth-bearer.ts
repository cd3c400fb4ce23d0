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

/** The first message of OAUTHBEARER. */
export function formatBearer(token: string): Uint8Array {
  return Buffer.from(`n,,${separator}auth=Bearer ${token}${separator}${separator}`);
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
