import { type Headers, resetCodes } from '../http2/protocol.ts';
import { codeOfStatus, RpcError, type StatusCode, statusNumber } from '../status.ts';

const messageCharactersMax = 1_024;

/** Truncates a long message, so that it stays below the peer's header limits. */
export function statusMessage(text: string): string {
  return text.slice(0, messageCharactersMax).toWellFormed();
}

export function statusHeaders(error: RpcError | undefined): Record<string, string> {
  if (error === undefined) return { 'grpc-status': '0' };
  return { 'grpc-status': String(statusNumber[error.code]), 'grpc-message': percentEncode(error.message) };
}

/** Reads the status from the trailers of a response. Returns undefined for success. */
export function statusOf(headers: Headers): RpcError | undefined {
  const status = headers['grpc-status'];
  // An empty status must not count as success, although Number('') is 0.
  const number = typeof status === 'string' && /^\d+$/.test(status) ? Number(status) : Number.NaN;
  if (number === 0) return undefined;
  const message = headers['grpc-message'];
  return new RpcError(codeOfStatus(number), percentDecode(typeof message === 'string' ? message : ''));
}

/** Maps a response without a gRPC status, from a proxy or another kind of server (doc/http-grpc-status-mapping.md). */
export function statusOfHttp(headers: Headers): RpcError {
  const status = headers[':status'];
  const codes: { readonly [status: number]: StatusCode } = {
    400: 'internal',
    401: 'unauthenticated',
    403: 'permission-denied',
    404: 'unimplemented',
    429: 'unavailable',
    502: 'unavailable',
    503: 'unavailable',
    504: 'unavailable',
  };
  const code = codes[Number(status)] ?? 'unknown';
  return new RpcError(code, `the response has no gRPC status (HTTP status ${status ?? 'missing'})`);
}

/** Maps the code of a stream that the other side reset (doc/PROTOCOL-HTTP2.md, "Errors"). */
export function statusOfReset(resetCode: number): RpcError {
  const codes: { readonly [code: number]: StatusCode } = {
    [resetCodes.refusedStream]: 'unavailable',
    [resetCodes.cancel]: 'cancelled',
    [resetCodes.enhanceYourCalm]: 'resource-exhausted',
    [resetCodes.inadequateSecurity]: 'permission-denied',
  };
  return new RpcError(codes[resetCode] ?? 'internal', `the other side reset the stream (HTTP/2 code ${resetCode})`);
}

/** `grpc-message` contains UTF-8 in which `%` and bytes outside printable ASCII are percent-encoded. */
export function percentEncode(text: string): string {
  let encoded = '';
  for (const byte of Buffer.from(statusMessage(text), 'utf8')) {
    const plain = byte >= 0x20 && byte <= 0x7e && byte !== 0x25;
    encoded += plain ? String.fromCharCode(byte) : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`;
  }
  return encoded;
}

/** Never fails: invalid escapes are left unchanged. */
export function percentDecode(text: string): string {
  const bytes: number[] = [];
  for (let index = 0; index < text.length; index += 1) {
    const match = /^%([0-9a-fA-F]{2})/.exec(text.slice(index, index + 3));
    if (match === null) bytes.push(text.charCodeAt(index) & 0xff);
    else {
      bytes.push(Number.parseInt(match[1] as string, 16));
      index += 2;
    }
  }
  return Buffer.from(bytes).toString('utf8');
}

const millisecondsPerUnit: { readonly [unit: string]: number } = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
};

/** Formats `grpc-timeout`: at most eight digits and a unit. */
export function timeoutHeader(timeoutMs: number): string {
  const milliseconds = Math.max(1, Math.ceil(timeoutMs));
  if (milliseconds < 100_000_000) return `${milliseconds}m`;
  return `${Math.min(99_999_999, Math.ceil(milliseconds / 1_000))}S`;
}

/** Returns the milliseconds, or undefined without a deadline. Throws `RpcError` `invalid-argument`. */
export function timeoutOf(header: string | string[] | undefined): number | undefined {
  if (header === undefined) return undefined;
  const match = typeof header === 'string' ? /^(\d{1,8})([HMSmun])$/.exec(header) : null;
  if (match === null) throw new RpcError('invalid-argument', 'malformed grpc-timeout');
  return Number(match[1]) * (millisecondsPerUnit[match[2] as string] as number);
}

/** The name of the calling application. It is percent-encoded, because headers are ASCII. */
export const clientIdHeader = 'client-id';

/** Longer names are truncated, because the total size of the headers is limited. */
const clientIdLengthMax = 1_024;

export function clientIdText(clientId: string): string {
  return encodeURIComponent(clientId.slice(0, clientIdLengthMax).toWellFormed());
}

export function clientIdOf(header: string | readonly string[] | undefined): string {
  if (header === undefined) return '';
  const text = String(header);
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}
