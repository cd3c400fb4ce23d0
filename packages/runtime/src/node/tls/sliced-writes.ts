import type { Writable } from 'node:stream';

/** A slice, its copies and its ciphertext fit into the processor's cache together. */
export const sliceBytes = 131_072;

type Done = (error?: Error | null) => void;

interface Piece {
  readonly chunk: Uint8Array | string;
  readonly encoding: BufferEncoding;
}

/**
 * Makes a TLS socket encrypt and send large writes slice by slice. Node would first join all waiting chunks, and then
 * encrypt the whole copy, so that a response of megabytes would pass through main memory two more times.
 */
export function sliceWrites(socket: Writable): void {
  const writeOne = socket._write.bind(socket);
  const writeMany = socket._writev?.bind(socket);
  if (writeMany === undefined) return;
  const writeSlices = (pieces: Piece[], done: Done): void => {
    const slices = slicesOf(pieces);
    const proceed: Done = (error) => {
      const { value } = slices.next();
      if (error || value === undefined) done(error);
      else if (socket.destroyed) done(new Error('the socket was closed during a write'));
      else writeMany(value, proceed);
    };
    proceed();
  };
  socket._write = (chunk: Piece['chunk'], encoding, done) =>
    isLarge([{ chunk, encoding }]) ? writeSlices([{ chunk, encoding }], done) : writeOne(chunk, encoding, done);
  socket._writev = (pieces, done) => (isLarge(pieces) ? writeSlices(pieces, done) : writeMany(pieces, done));
}

function isLarge(pieces: readonly Piece[]): boolean {
  let bytes = 0;
  for (const { chunk } of pieces) bytes += chunk.length;
  return bytes > sliceBytes;
}

function* slicesOf(pieces: readonly Piece[]): Generator<Piece[], undefined> {
  let slice: Piece[] = [];
  let roomBytes = sliceBytes;
  for (const { chunk, encoding } of pieces) {
    const bytes = typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk;
    for (let at = 0; at < bytes.length; ) {
      const part = bytes.subarray(at, at + roomBytes);
      slice.push({ chunk: part, encoding });
      at += part.length;
      roomBytes -= part.length;
      if (roomBytes > 0) continue;
      yield slice;
      slice = [];
      roomBytes = sliceBytes;
    }
  }
  if (slice.length > 0) yield slice;
}
