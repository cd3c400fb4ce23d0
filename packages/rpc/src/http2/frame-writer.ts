import { type Connection, releaseAll, releaseBytes, takeBytes } from '@naru/runtime';
import { frameHeaderBytes, writeUint32 } from './protocol.ts';

/** Smaller chunks are copied into one buffer with the frame headers. Larger chunks are written without a copy. */
export const copyBytesMax = 8_192;

/** Collects frames, and passes them to the connection in one write. */
export class FrameWriter {
  #pieces: Uint8Array[] = [];
  #bytes = 0;
  #copiedBytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  /** The caller must add exactly `length` bytes of payload before the next frame. */
  beginFrame(type: number, flags: number, stream: number, length: number): void {
    const header = Buffer.allocUnsafe(frameHeaderBytes);
    writeUint32(header, 0, 256 * length + type);
    header[4] = flags;
    writeUint32(header, 5, stream);
    this.add(header);
  }

  /** The caller has retained the piece, which is released when it is written. */
  add(piece: Uint8Array): void {
    this.#pieces.push(piece);
    this.#bytes += piece.length;
    if (piece.length < copyBytesMax) this.#copiedBytes += piece.length;
  }

  /** Returns the result of `Connection.write`. */
  writeTo(connection: Pick<Connection, 'write'>): boolean {
    const copied = takeBytes(this.#copiedBytes);
    const chunks: Uint8Array[] = [];
    let from = 0;
    let position = 0;
    for (const piece of this.#pieces) {
      if (piece.length < copyBytesMax) {
        copied.set(piece, position);
        position += piece.length;
        continue;
      }
      if (position > from) chunks.push(copied.subarray(from, position));
      from = position;
      chunks.push(piece);
    }
    if (position > from) chunks.push(from === 0 ? copied : copied.subarray(from));
    const isFlowing = connection.write(chunks);
    releaseBytes(copied);
    releaseAll(this.#pieces);
    this.#pieces = [];
    this.#bytes = 0;
    this.#copiedBytes = 0;
    return isFlowing;
  }
}

/** The payload of RST_STREAM, WINDOW_UPDATE and GOAWAY consists of 32-bit integers. */
export function encodeIntegers(...values: readonly number[]): Buffer {
  const payload = Buffer.allocUnsafe(4 * values.length);
  for (const [index, value] of values.entries()) writeUint32(payload, 4 * index, value);
  return payload;
}
