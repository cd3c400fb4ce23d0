import { Fifo, releaseBytes, retainBytes, takeBytes } from '@naru/runtime';
import { encodeIntegers, type FrameWriter } from './frame-writer.ts';
import { encodeHeaders } from './hpack.ts';
import {
  frameFlags,
  frameTypes,
  type Headers,
  Http2Error,
  int31Max,
  resetCodes,
  streamWindowBytes,
} from './protocol.ts';

/** No event is delivered inside a call of the stream's methods. */
export interface Http2StreamHandler {
  /** The headers of a response, or trailers. They can overtake the data of a paused stream. */
  onHeaders(headers: Headers): void;
  /** `bytes` are borrowed. */
  onData(bytes: Uint8Array): void;
  /** The peer has ended its direction, and all its data was delivered. */
  onEnd(): void;
  /** Queued bytes, or the end of the stream, were passed to the connection. */
  onSent(): void;
  /** The last event. `resetCode` is undefined if both sides have ended the stream, or if the connection has closed. */
  onClose(resetCode: number | undefined): void;
}

/** The part of a session that its streams use. */
export interface StreamOwner {
  sendFrame(type: number, flags: number, stream: number, payload: Uint8Array): void;
  /** The stream has frames to send. The session calls `sendQueued` when the connection can take them. */
  schedule(stream: Http2Stream): void;
  /** Counts the memory of paused streams. Throws `Http2Error`. */
  addPausedBytes(bytes: number): void;
  /** The stream sends and accepts no more frames. */
  forget(stream: Http2Stream): void;
}

/** A paused stream collects its data in blocks of this size, however small the frames are. */
const pausedBlockBytes = 65_536;

/** One request and its response, with flow control in both directions. */
export class Http2Stream {
  readonly id: number;
  handler: Http2StreamHandler | undefined;
  readonly #owner: StreamOwner;
  readonly #queue = new Fifo<Uint8Array>();
  /** The bytes of the first queued chunk that were already sent. */
  #firstSentBytes = 0;
  #pendingBytes = 0;
  #sendWindow: number;
  #sending: 'open' | 'ending' | 'ended' = 'open';
  #trailers: Readonly<Record<string, string>> | undefined;
  /** `ending`: the end has arrived, but waits for the data before it. */
  #receiving: 'open' | 'ending' | 'ended' = 'open';
  /** Received bytes for which the peer has not been granted a new window yet. */
  #usedWindow = 0;
  #isPaused = false;
  readonly #pausedBlocks: { readonly bytes: Buffer; filled: number }[] = [];
  #isClosed = false;

  constructor(id: number, sendWindow: number, owner: StreamOwner) {
    this.id = id;
    this.#sendWindow = sendWindow;
    this.#owner = owner;
  }

  /** Bytes that were written but not passed to the connection yet. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  /** Whether the peer's window allows all pending bytes to be sent. */
  get fitsWindow(): boolean {
    return this.#pendingBytes <= Math.max(0, this.#sendWindow);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get hasSentEnd(): boolean {
    return this.#sending === 'ended';
  }

  /** Sends the headers of a request or a response. */
  sendHeaders(headers: Readonly<Record<string, string>>): void {
    if (this.#isClosed) return;
    this.#owner.sendFrame(frameTypes.headers, frameFlags.endHeaders, this.id, encodeHeaders(headers));
  }

  /** Retains the chunk until it is sent. */
  write(chunk: Uint8Array): void {
    if (this.#isClosed || this.#sending !== 'open' || chunk.length === 0) return;
    retainBytes(chunk);
    this.#queue.push(chunk);
    this.#pendingBytes += chunk.length;
    this.#owner.schedule(this);
  }

  /** Ends this direction after the pending bytes. A second call replaces trailers that have not been sent. */
  end(trailers?: Readonly<Record<string, string>>): void {
    if (this.#isClosed || this.#sending === 'ended') return;
    this.#sending = 'ending';
    this.#trailers = trailers;
    this.#owner.schedule(this);
  }

  dropPending(): void {
    for (const chunk of this.#queue) releaseBytes(chunk);
    this.#queue.clear();
    this.#firstSentBytes = 0;
    this.#pendingBytes = 0;
  }

  reset(code: number): void {
    if (this.#isClosed) return;
    const isOver = this.#sending === 'ended' && this.#receiving !== 'open';
    if (!isOver) this.#owner.sendFrame(frameTypes.reset, 0, this.id, encodeIntegers(code));
    this.close(code);
  }

  /** Stops `onData` and `onEnd`. The peer can then send at most one window. */
  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    this.#isPaused = false;
    queueMicrotask(() => this.#deliver());
  }

  // Calls of the session.

  /** Adds at most one DATA frame, and the end if it is due. Returns the bytes that count for flow control. */
  sendQueued(writer: FrameWriter, bytesMax: number): number {
    const length = Math.max(0, Math.min(this.#pendingBytes, this.#sendWindow, bytesMax));
    const isEnd = this.#sending === 'ending' && length === this.#pendingBytes;
    const flags = isEnd && this.#trailers === undefined ? frameFlags.endStream : 0;
    if (length > 0 || flags !== 0) writer.beginFrame(frameTypes.data, flags, this.id, length);
    for (let left = length; left > 0; ) left -= this.#sendFirst(writer, left);
    this.#pendingBytes -= length;
    this.#sendWindow -= length;
    if (isEnd) this.#sendEnd();
    else if (this.#pendingBytes > 0 && this.#sendWindow > 0) this.#owner.schedule(this);
    return length;
  }

  /** `bytes` is negative if the peer has reduced its initial window. */
  growWindow(bytes: number): void {
    this.#sendWindow += bytes;
    if (this.#sendWindow > int31Max) throw new Http2Error('flowControlError', 'the window of a stream is too large');
    if (this.#pendingBytes > 0) this.#owner.schedule(this);
  }

  receivedHeaders(headers: Headers): void {
    this.#checkReceiving();
    this.handler?.onHeaders(headers);
  }

  receivedData(bytes: Uint8Array, paddingBytes: number): void {
    this.#checkReceiving();
    this.#usedWindow += bytes.length + paddingBytes;
    if (this.#usedWindow > streamWindowBytes) throw new Http2Error('flowControlError', 'a stream exceeded its window');
    if (this.#isPaused || this.#pausedBlocks.length > 0) this.#hold(bytes);
    else {
      this.handler?.onData(bytes);
      this.#renewWindow();
    }
  }

  receivedEnd(): void {
    this.#receiving = 'ending';
    if (this.#sending === 'ended') this.#owner.forget(this);
    this.#deliver();
  }

  receivedReset(code: number): void {
    if (code !== resetCodes.noError || this.#receiving === 'open') {
      this.close(code);
      return;
    }
    // The peer's data is complete and is still delivered. The peer only declines to read more.
    this.dropPending();
    this.#trailers = undefined;
    this.#sendEnd();
  }

  /** Discards the data in both directions. */
  close(resetCode: number | undefined): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.dropPending();
    this.#owner.addPausedBytes(-pausedBlockBytes * this.#pausedBlocks.splice(0).length);
    this.#owner.forget(this);
    queueMicrotask(() => this.handler?.onClose(resetCode));
  }

  #sendFirst(writer: FrameWriter, bytesMax: number): number {
    const chunk = this.#queue.first as Uint8Array;
    const start = this.#firstSentBytes;
    const end = Math.min(chunk.length, start + bytesMax);
    // The writer takes over the chunk with its last part.
    if (end === chunk.length) this.#queue.shift();
    else retainBytes(chunk);
    writer.add(end - start === chunk.length ? chunk : chunk.subarray(start, end));
    this.#firstSentBytes = end < chunk.length ? end : 0;
    return end - start;
  }

  #sendEnd(): void {
    this.#sending = 'ended';
    if (this.#trailers !== undefined) {
      const flags = frameFlags.endHeaders | frameFlags.endStream;
      this.#owner.sendFrame(frameTypes.headers, flags, this.id, encodeHeaders(this.#trailers));
    }
    if (this.#receiving === 'ended') this.close(undefined);
    else if (this.#receiving === 'ending') this.#owner.forget(this);
  }

  #checkReceiving(): void {
    if (this.#receiving !== 'open') throw new Http2Error('streamClosed', 'a frame follows the end of its stream');
  }

  #hold(bytes: Uint8Array): void {
    for (let position = 0; position < bytes.length; ) {
      let block = this.#pausedBlocks.at(-1);
      if (block === undefined || block.filled === pausedBlockBytes) {
        block = { bytes: takeBytes(pausedBlockBytes), filled: 0 };
        this.#pausedBlocks.push(block);
        this.#owner.addPausedBytes(pausedBlockBytes);
      }
      const part = bytes.subarray(position, position + pausedBlockBytes - block.filled);
      block.bytes.set(part, block.filled);
      block.filled += part.length;
      position += part.length;
    }
  }

  /** Delivers the data that arrived during a pause, and then the end. */
  #deliver(): void {
    while (!this.#isPaused) {
      const block = this.#pausedBlocks.shift();
      if (block === undefined) break;
      this.#owner.addPausedBytes(-pausedBlockBytes);
      this.handler?.onData(block.bytes.subarray(0, block.filled));
      releaseBytes(block.bytes);
    }
    this.#renewWindow();
    if (this.#isPaused || this.#isClosed || this.#receiving !== 'ending') return;
    this.#receiving = 'ended';
    this.handler?.onEnd();
    if (this.#sending === 'ended') this.close(undefined);
  }

  #renewWindow(): void {
    if (this.#usedWindow < streamWindowBytes / 4 || this.#isPaused || this.#isClosed) return;
    if (this.#receiving !== 'open') return;
    this.#owner.sendFrame(frameTypes.windowUpdate, 0, this.id, encodeIntegers(this.#usedWindow));
    this.#usedWindow = 0;
  }
}
