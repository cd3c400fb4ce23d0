/**
 * Node allocates a buffer for every read of a socket, unless the socket has the option `onread`. Sockets therefore
 * read into one buffer of the process.
 */
import { type OnReadOpts, Socket, type SocketConstructorOpts } from 'node:net';
import { Readable } from 'node:stream';
import { TLSSocket } from 'node:tls';

/** It holds a typical request, and fits into the processor's cache together with its copy. */
const readBytes = 262_144;

let readBuffer: Buffer | undefined;
const borrowers = new WeakMap<Socket, (bytes: Uint8Array) => void>();

/**
 * Creates a socket with the `onread` option that `create` receives. It behaves like any other socket, and emits copies
 * as `data` events, until `borrowReads` is called.
 */
export function withReusedReads(create: (onread: OnReadOpts) => Socket): Socket {
  readBuffer ??= Buffer.allocUnsafeSlow(readBytes);
  const socket = create({
    buffer: readBuffer,
    callback: (count, buffer) => {
      const bytes = buffer.subarray(0, count);
      const borrower = socket.readableFlowing && socket.readableLength === 0 ? borrowers.get(socket) : undefined;
      if (borrower === undefined) return socket.push(Buffer.from(bytes));
      borrower(bytes);
      return true;
    },
  });
  // With `onread`, a paused socket would stop reading immediately, and would not notice that its peer has closed.
  socket.pause = Readable.prototype.pause as Socket['pause'];
  return socket;
}

/** Node has no `onread` for accepted sockets, so the handle of a paused socket moves to a socket that has it. */
export function acceptWithReusedReads(accepted: Socket, highWaterMark: number): Socket {
  const owner = accepted as Socket & { _handle: object | null };
  const handle = owner._handle;
  owner._handle = null;
  accepted.destroy();
  const options = { handle, highWaterMark, pauseOnCreate: true };
  return withReusedReads((onread) => new Socket({ ...options, onread } as SocketConstructorOpts));
}

interface SocketInternals {
  readonly _handle?: { useUserBuffer?(buffer: OnReadOpts['buffer']): void } | null;
  [field: symbol]: unknown;
}

/**
 * Node supports `onread` with TLS, but accepts the option only if it also opens the TCP connection. This sets the
 * fields that the option would set. On a runtime without these fields, the socket keeps allocating its buffers.
 */
function reuseDecryptedReads(socket: TLSSocket): void {
  const internals = socket as unknown as SocketInternals;
  const [bufferField, callbackField] = ['kBuffer', 'kBufferCb'].map((name) =>
    Object.getOwnPropertySymbols(socket).find(({ description }) => description === name),
  );
  const useBuffer = internals._handle?.useUserBuffer?.bind(internals._handle);
  if (!bufferField || !callbackField || !useBuffer || internals[bufferField] !== null) return;
  withReusedReads(({ buffer, callback }) => {
    internals[bufferField] = buffer;
    internals[callbackField] = callback;
    useBuffer(buffer);
    return socket;
  });
}

/**
 * Passes the received bytes of a flowing socket to `borrower`, for which they are valid only during the call. The
 * caller must also listen to `data`, which delivers the bytes that were buffered during a pause.
 */
export function borrowReads(socket: Socket, borrower: ((bytes: Uint8Array) => void) | undefined): void {
  if (borrower !== undefined && socket instanceof TLSSocket) reuseDecryptedReads(socket);
  if (borrower === undefined) borrowers.delete(socket);
  else borrowers.set(socket, borrower);
}
