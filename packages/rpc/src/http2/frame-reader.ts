import { FrameBuffer } from '@naru/runtime';
import { HeaderDecoder } from './hpack.ts';
import {
  frameBytesMax,
  frameFlags,
  frameHeaderBytes,
  frameTypes,
  type Headers,
  Http2Error,
  headerListBytesMax,
  readUint32,
} from './protocol.ts';

export interface FrameEvents {
  /** A part of a DATA frame, as soon as it arrives. `bytes` are borrowed. `paddingBytes` count for flow control. */
  onData(stream: number, bytes: Uint8Array, isEnd: boolean, paddingBytes: number): void;
  /** A complete header block. */
  onHeaders(stream: number, headers: Headers, isEnd: boolean): void;
  /** Any other frame, including frames of unknown types. */
  onControl(type: number, flags: number, stream: number, payload: Buffer): void;
}

/** A header block that is continued in the next frame. */
interface HeaderBlock {
  readonly stream: number;
  readonly isEnd: boolean;
  readonly fragments: Buffer[];
  bytes: number;
}

const priorityBytes = 5;
/** Without a limit, a peer could continue a header block indefinitely (CVE-2024-27983). */
const fragmentsMax = 16;
const noBytes = new Uint8Array(0);

/** Splits the bytes of a connection into frames. The payload of DATA frames is passed on without a copy. */
export class FrameReader {
  readonly #events: FrameEvents;
  readonly #decoder = new HeaderDecoder();
  /** The rest of the bytes that must precede the first frame. */
  #preface: Uint8Array;
  #isFirstFrame = true;
  readonly #header = Buffer.alloc(frameHeaderBytes);
  #headerFilled = 0;
  #type = 0;
  #flags = 0;
  #stream = 0;
  /** The missing bytes of the current DATA frame, unless it is padded. */
  #dataLeft = 0;
  /** The payload of any other frame. */
  #payload: FrameBuffer | undefined;
  #block: HeaderBlock | undefined;

  constructor(preface: Uint8Array, events: FrameEvents) {
    this.#preface = preface;
    this.#events = events;
  }

  /** Throws `Http2Error`, after which the reader must not be used. */
  push(chunk: Uint8Array): void {
    let position = this.#preface.length > 0 ? this.#readPreface(chunk) : 0;
    while (position < chunk.length) {
      if (this.#dataLeft > 0) position = this.#readData(chunk, position);
      else if (this.#payload !== undefined) position = this.#readPayload(this.#payload, chunk, position);
      else {
        this.#header[this.#headerFilled++] = chunk[position++] as number;
        if (this.#headerFilled === frameHeaderBytes) this.#beginFrame();
      }
    }
  }

  #readPreface(chunk: Uint8Array): number {
    const count = Math.min(chunk.length, this.#preface.length);
    if (Buffer.compare(chunk.subarray(0, count), this.#preface.subarray(0, count)) !== 0) {
      throw new Http2Error('protocolError', 'the connection does not begin with the preface of HTTP/2');
    }
    this.#preface = this.#preface.subarray(count);
    return count;
  }

  #beginFrame(): void {
    const length = readUint32(this.#header, 0) >>> 8;
    this.#type = this.#header[3] as number;
    this.#flags = this.#header[4] as number;
    this.#stream = readUint32(this.#header, 5) & 0x7fff_ffff;
    this.#headerFilled = 0;
    this.#checkSequence();
    if (length > frameBytesMax) throw new Http2Error('frameSizeError', `a frame has ${length} bytes`);
    if (this.#type !== frameTypes.data || this.#has(frameFlags.padded)) {
      this.#payload = new FrameBuffer(length, false);
      if (length === 0) this.#readPayload(this.#payload, noBytes, 0);
    } else if (length > 0) this.#dataLeft = length;
    else this.#events.onData(this.#stream, noBytes, this.#has(frameFlags.endStream), 0);
  }

  #checkSequence(): void {
    if (this.#isFirstFrame && (this.#type !== frameTypes.settings || this.#has(frameFlags.ack))) {
      throw new Http2Error('protocolError', 'the first frame is not SETTINGS');
    }
    this.#isFirstFrame = false;
    if (this.#block?.stream !== (this.#type === frameTypes.continuation ? this.#stream : undefined)) {
      throw new Http2Error('protocolError', 'the frames of a header block are not contiguous');
    }
  }

  #readData(chunk: Uint8Array, position: number): number {
    const end = Math.min(chunk.length, position + this.#dataLeft);
    this.#dataLeft -= end - position;
    const isEnd = this.#dataLeft === 0 && this.#has(frameFlags.endStream);
    this.#events.onData(this.#stream, chunk.subarray(position, end), isEnd, 0);
    return end;
  }

  #readPayload(payload: FrameBuffer, chunk: Uint8Array, position: number): number {
    const end = payload.fill(chunk, position);
    if (payload.isComplete) {
      this.#payload = undefined;
      this.#completeFrame(payload.bytes);
    }
    return end;
  }

  #completeFrame(payload: Buffer): void {
    const isEnd = this.#has(frameFlags.endStream);
    if (this.#type === frameTypes.data) {
      const bytes = this.#contentOf(payload, 0);
      this.#events.onData(this.#stream, bytes, isEnd, payload.length - bytes.length);
    } else if (this.#type === frameTypes.headers) {
      const fragment = this.#contentOf(payload, this.#has(frameFlags.priority) ? priorityBytes : 0);
      this.#addFragment({ stream: this.#stream, isEnd, fragments: [], bytes: 0 }, fragment);
    } else if (this.#block !== undefined) this.#addFragment(this.#block, payload);
    else this.#events.onControl(this.#type, this.#flags, this.#stream, payload);
  }

  /** Removes the padding, and `skippedBytes` before the content. */
  #contentOf(payload: Buffer, skippedBytes: number): Buffer {
    const isPadded = this.#has(frameFlags.padded);
    const start = skippedBytes + (isPadded ? 1 : 0);
    const end = payload.length - (isPadded ? (payload[0] ?? 0) : 0);
    if (start > end) throw new Http2Error('protocolError', 'a frame is shorter than its padding');
    return payload.subarray(start, end);
  }

  #addFragment(block: HeaderBlock, fragment: Buffer): void {
    block.bytes += fragment.length;
    if (block.fragments.push(fragment) > fragmentsMax || block.bytes > headerListBytesMax) {
      throw new Http2Error('enhanceYourCalm', 'the headers are too large');
    }
    this.#block = this.#has(frameFlags.endHeaders) ? undefined : block;
    if (this.#block !== undefined) return;
    this.#events.onHeaders(block.stream, this.#decoder.decode(Buffer.concat(block.fragments)), block.isEnd);
  }

  #has(flag: number): boolean {
    return (this.#flags & flag) !== 0;
  }
}
