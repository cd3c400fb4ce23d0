/** The constants of HTTP/2 (RFC 9113), and the limits of this implementation. */

export const connectionPreface: Buffer = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

export const frameHeaderBytes = 9;

export const frameTypes = {
  data: 0,
  headers: 1,
  reset: 3,
  settings: 4,
  pushPromise: 5,
  ping: 6,
  goaway: 7,
  windowUpdate: 8,
  continuation: 9,
} as const;

export const frameFlags = { endStream: 0x1, ack: 0x1, endHeaders: 0x4, padded: 0x8, priority: 0x20 } as const;

export const settingIds = {
  enablePush: 2,
  maxConcurrentStreams: 3,
  initialWindowSize: 4,
  maxFrameSize: 5,
  maxHeaderListSize: 6,
} as const;

export const resetCodes = {
  noError: 0,
  protocolError: 1,
  flowControlError: 3,
  streamClosed: 5,
  frameSizeError: 6,
  refusedStream: 7,
  cancel: 8,
  compressionError: 9,
  enhanceYourCalm: 11,
  inadequateSecurity: 12,
} as const;

/** The values that apply until a peer has sent its settings. */
export const initialWindowBytes = 65_535;
export const initialFrameBytesMax = 16_384;
/** The largest window and the largest stream id. */
export const int31Max = 0x7fff_ffff;

/**
 * Bytes that a peer may send on a stream before they are read. The window holds several large messages, but limits the
 * memory of a paused stream.
 */
export const streamWindowBytes = 4 * 1_048_576;
/** Bytes that a peer may have in flight on the whole connection. */
export const sessionWindowBytes = 64 * 1_048_576;
/** Bytes that all paused streams of a connection may hold. */
export const pausedBytesMax = 256 * 1_048_576;
export const frameBytesMax = 1_048_576;
/** Sufficient for paths, deadlines and status messages; other metadata is ignored. */
export const headerListBytesMax = 16_384;
/** Streams that a client may open and reset in a burst, and per second after it (CVE-2023-44487). */
export const streamResetBurst = 5_000;
export const streamResetRate = 1_000;

/** Lower-case names, including pseudo-headers such as `:path`. Each character of a value is one byte. */
export type Headers = Readonly<Record<string, string | undefined>>;

/** The peer has violated the protocol or a limit. The connection is closed with `code`. */
export class Http2Error extends Error {
  override readonly name = 'Http2Error';
  readonly code: number;

  constructor(code: keyof typeof resetCodes, message: string) {
    super(message);
    this.code = resetCodes[code];
  }
}

/** Big endian. The methods of `Buffer` make five calls to check their arguments, and every message has a header. */
export function writeUint32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

export function readUint32(bytes: Uint8Array, at: number): number {
  const low = ((bytes[at + 1] as number) << 16) | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number);
  return (bytes[at] as number) * 0x100_0000 + low;
}
