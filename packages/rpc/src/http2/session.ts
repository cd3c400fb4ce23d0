import { type Connection, type ConnectionHandler, retainBytes } from '@naru/runtime';
import { type FrameEvents, FrameReader } from './frame-reader.ts';
import { encodeIntegers, FrameWriter } from './frame-writer.ts';
import {
  connectionPreface,
  frameFlags,
  frameTypes,
  type Headers,
  Http2Error,
  initialWindowBytes,
  int31Max,
  pausedBytesMax,
  resetCodes,
  sessionWindowBytes,
  streamResetBurst,
  streamResetRate,
} from './protocol.ts';
import { encodeSettings, initialSettings, type PeerSettings, updateSettings } from './settings.ts';
import { Http2Stream, type StreamOwner } from './stream.ts';

export interface SessionEvents {
  /** Only for servers. Must set the handler of the stream. */
  onStream?(stream: Http2Stream, headers: Headers): void;
  onSettings?(settings: PeerSettings): void;
  /** No more streams can be opened. The connection closes after the last open stream. */
  onGoaway?(): void;
  /** The peer has violated the protocol or a limit. `onClose` follows. */
  onError?(error: Http2Error): void;
  onClose(): void;
}

type SessionConnection = Pick<Connection, 'handle' | 'write' | 'end' | 'destroy'>;

/** Streams add data to one write until it has this size, so that a busy stream does not delay the others for long. */
const writeBytesMax = 1_048_576;
/** Limits the responses to a peer that sends pings or requests but does not read (CVE-2019-9512). */
const unreadFramesMax = 10_000;
/** The frames that have a fixed size. */
const payloadBytes: Readonly<Record<number, number>> = {
  [frameTypes.reset]: 4,
  [frameTypes.ping]: 8,
  [frameTypes.windowUpdate]: 4,
};
const connectionFrames: readonly number[] = [frameTypes.settings, frameTypes.ping, frameTypes.goaway];
const noBytes = new Uint8Array(0);

/**
 * One HTTP/2 connection, with the features that gRPC needs: no server push and no priorities. Unlike `node:http2`, it
 * allocates no memory for the data that it receives, and it writes all frames of one event with one system call.
 *
 * Every violation of the protocol or of a limit closes the whole connection, even where RFC 9113 would allow the
 * session to reset only the stream.
 */
export class Http2Session implements ConnectionHandler, StreamOwner {
  readonly borrowsData = true;
  readonly #connection: SessionConnection;
  readonly #isServer: boolean;
  readonly #concurrentStreamsMax: number;
  readonly #events: SessionEvents;
  readonly #reader: FrameReader;
  readonly #writer = new FrameWriter();
  readonly #streams = new Map<number, Http2Stream>();
  /** The streams with frames to send, in round-robin order. */
  #scheduled = new Set<Http2Stream>();
  /** The streams whose `onSent` is due. */
  readonly #served: Http2Stream[] = [];
  #peer = initialSettings;
  #sendWindow = initialWindowBytes;
  #usedWindow = 0;
  #pausedBytes = 0;
  /** Only clients open streams. */
  #lastStreamId = 0;
  #resetsLeft = streamResetBurst;
  #resetsCountedMs = 0;
  #unreadFrames = 0;
  #isCongested = false;
  #isFlushDue = false;
  #isGoingAway = false;
  #isClosed = false;

  constructor(
    role: 'client' | 'server',
    connection: SessionConnection,
    concurrentStreamsMax: number,
    events: SessionEvents,
  ) {
    this.#connection = connection;
    this.#isServer = role === 'server';
    this.#concurrentStreamsMax = concurrentStreamsMax;
    this.#events = events;
    this.#reader = new FrameReader(this.#isServer ? connectionPreface : noBytes, this.#frameEvents);
    if (!this.#isServer) this.#writer.add(connectionPreface);
    this.sendFrame(frameTypes.settings, 0, 0, encodeSettings(concurrentStreamsMax));
    this.sendFrame(frameTypes.windowUpdate, 0, 0, encodeIntegers(sessionWindowBytes - initialWindowBytes));
    connection.handle(this);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Opens a stream of a client. It must not be called after `onGoaway` or once the session is closed. */
  request(headers: Readonly<Record<string, string>>): Http2Stream {
    const stream = this.#open(this.#lastStreamId === 0 ? 1 : this.#lastStreamId + 2);
    stream.sendHeaders(headers);
    if (stream.id === int31Max) this.close();
    return stream;
  }

  ping(): void {
    this.sendFrame(frameTypes.ping, 0, 0, new Uint8Array(8));
  }

  /** Refuses new streams, and closes the connection after the last open stream. */
  close(): void {
    if (this.#isGoingAway) return;
    this.#sendGoaway(resetCodes.noError, '');
    this.#goAway();
  }

  /** Passes the waiting frames to the connection now, instead of after the current event. */
  writePending(): void {
    if (this.#isClosed) return;
    if (!this.#isCongested) this.#sendStreams();
    if (this.#writer.bytes > 0 && !this.#writer.writeTo(this.#connection)) this.#isCongested = true;
  }

  // Events of the connection.

  onData(bytes: Uint8Array): void {
    if (this.#isClosed) return;
    try {
      this.#reader.push(bytes);
    } catch (error) {
      // After the exception of a handler, the rest of the bytes is lost too.
      this.#abort(error instanceof Http2Error ? error : undefined);
      if (!(error instanceof Http2Error)) throw error;
    }
  }

  onDrain(): void {
    this.#isCongested = false;
    this.#unreadFrames = 0;
    if (this.#scheduled.size > 0) this.#flushSoon();
  }

  onClose(): void {
    this.#closeStreams();
    this.#events.onClose();
  }

  // Calls of the streams.

  sendFrame(type: number, flags: number, stream: number, payload: Uint8Array): void {
    if (this.#isClosed) return;
    if (this.#isCongested) this.#unreadFrames++;
    this.#writer.beginFrame(type, flags, stream, payload.length);
    retainBytes(payload);
    this.#writer.add(payload);
    this.#flushSoon();
  }

  schedule(stream: Http2Stream): void {
    this.#scheduled.add(stream);
    if (!this.#isCongested) this.#flushSoon();
  }

  addPausedBytes(bytes: number): void {
    this.#pausedBytes += bytes;
    if (bytes > 0 && this.#pausedBytes > pausedBytesMax) {
      throw new Http2Error('enhanceYourCalm', 'the paused streams hold too much data');
    }
  }

  forget(stream: Http2Stream): void {
    this.#streams.delete(stream.id);
    this.#scheduled.delete(stream);
    if (this.#isGoingAway) this.#flushSoon();
  }

  // Sending.

  #flushSoon(): void {
    if (this.#isFlushDue) return;
    this.#isFlushDue = true;
    process.nextTick(this.#flush);
  }

  readonly #flush = (): void => {
    this.writePending();
    this.#isFlushDue = false;
    if (this.#isGoingAway && this.#streams.size === 0) this.#connection.end();
    else if (this.#scheduled.size > 0 && this.#sendWindow > 0 && !this.#isCongested) this.#flushSoon();
    for (const stream of this.#served.splice(0)) stream.handler?.onSent();
  };

  /** Lets the scheduled streams add one frame each in turn. A stream with more to send schedules itself again. */
  #sendStreams(): void {
    let blocked: Http2Stream[] | undefined;
    for (const stream of this.#scheduled) {
      if (this.#writer.bytes >= writeBytesMax) break;
      this.#scheduled.delete(stream);
      if (this.#sendWindow <= 0 && stream.pendingBytes > 0) {
        blocked ??= [];
        blocked.push(stream);
        continue;
      }
      this.#sendWindow -= stream.sendQueued(this.#writer, Math.min(this.#sendWindow, this.#peer.frameBytesMax));
      this.#served.push(stream);
    }
    // A long-lived set would allocate each new table in the old generation of the heap.
    if (this.#scheduled.size === 0) this.#scheduled = new Set();
    if (blocked !== undefined) for (const stream of blocked) this.#scheduled.add(stream);
  }

  #sendGoaway(code: number, reason: string): void {
    const ids = encodeIntegers(this.#isServer ? this.#lastStreamId : 0, code);
    this.sendFrame(frameTypes.goaway, 0, 0, Buffer.concat([ids, Buffer.from(reason)]));
  }

  // Receiving.

  readonly #frameEvents: FrameEvents = {
    onData: (id, bytes, isEnd, paddingBytes) => {
      // The window of the connection is renewed regardless of pauses, so that a paused stream does not stop the others.
      this.#usedWindow += bytes.length + paddingBytes;
      if (this.#usedWindow >= sessionWindowBytes / 4) {
        this.sendFrame(frameTypes.windowUpdate, 0, 0, encodeIntegers(this.#usedWindow));
        this.#usedWindow = 0;
      }
      const stream = this.#find(id);
      stream?.receivedData(bytes, paddingBytes);
      if (isEnd) stream?.receivedEnd();
    },
    onHeaders: (id, headers, isEnd) => {
      this.#checkUnread();
      if (this.#isServer && id > this.#lastStreamId && id % 2 === 1) this.#accept(id, headers);
      else this.#find(id)?.receivedHeaders(headers);
      if (isEnd) this.#find(id)?.receivedEnd();
    },
    onControl: (type, flags, id, payload) => {
      this.#checkUnread();
      const isAck = (flags & frameFlags.ack) !== 0;
      if (payload.length !== (type === frameTypes.settings && isAck ? 0 : (payloadBytes[type] ?? payload.length))) {
        throw new Http2Error('frameSizeError', `a frame of type ${type} has ${payload.length} bytes`);
      }
      if (id !== 0 && connectionFrames.includes(type))
        throw new Http2Error('protocolError', `a frame of type ${type} names stream ${id}`);
      if (type === frameTypes.windowUpdate) this.#growWindow(id, payload.readUInt32BE(0) & int31Max);
      else if (type === frameTypes.reset) this.#receivedReset(id, payload.readUInt32BE(0));
      else if (type === frameTypes.ping && !isAck) this.sendFrame(frameTypes.ping, frameFlags.ack, 0, payload);
      else if (type === frameTypes.settings && !isAck) this.#receivedSettings(payload);
      else if (type === frameTypes.goaway) this.#receivedGoaway(payload);
      else if (type === frameTypes.pushPromise) throw new Http2Error('protocolError', 'server push is disabled');
    },
  };

  /** Returns undefined for a closed stream, whose frames may still be in flight. */
  #find(id: number): Http2Stream | undefined {
    if (id % 2 === 0 || id > this.#lastStreamId) throw new Http2Error('protocolError', `stream ${id} was not opened`);
    return this.#streams.get(id);
  }

  #open(id: number): Http2Stream {
    const stream = new Http2Stream(id, this.#peer.streamWindowBytes, this);
    this.#lastStreamId = id;
    this.#streams.set(id, stream);
    return stream;
  }

  #accept(id: number, headers: Headers): void {
    const stream = this.#open(id);
    if (this.#isGoingAway || this.#isClosed || this.#streams.size > this.#concurrentStreamsMax) {
      stream.reset(resetCodes.refusedStream);
      this.#countReset();
    } else this.#events.onStream?.(stream, headers);
  }

  #growWindow(id: number, bytes: number): void {
    if (bytes === 0) throw new Http2Error('protocolError', 'a window update is 0');
    if (id !== 0) {
      this.#find(id)?.growWindow(bytes);
      return;
    }
    this.#sendWindow += bytes;
    if (this.#sendWindow > int31Max) throw new Http2Error('flowControlError', 'the window is too large');
    if (this.#scheduled.size > 0) this.#flushSoon();
  }

  #receivedReset(id: number, code: number): void {
    const stream = this.#find(id);
    stream?.receivedReset(code);
    if (stream !== undefined && this.#isServer) this.#countReset();
  }

  #receivedSettings(payload: Buffer): void {
    const before = this.#peer;
    this.#peer = updateSettings(before, payload);
    const growth = this.#peer.streamWindowBytes - before.streamWindowBytes;
    if (growth !== 0) for (const stream of this.#streams.values()) stream.growWindow(growth);
    this.sendFrame(frameTypes.settings, frameFlags.ack, 0, noBytes);
    this.#events.onSettings?.(this.#peer);
  }

  #receivedGoaway(payload: Buffer): void {
    if (payload.length < 8) throw new Http2Error('frameSizeError', 'GOAWAY is too short');
    this.#goAway();
    if (payload.readUInt32BE(4) !== resetCodes.noError) this.#abort(undefined);
    if (this.#isServer) return;
    const lastServed = payload.readUInt32BE(0) & int31Max;
    for (const stream of this.#streams.values()) if (stream.id > lastServed) stream.close(resetCodes.refusedStream);
  }

  #countReset(): void {
    const nowMs = performance.now();
    const earned = ((nowMs - this.#resetsCountedMs) * streamResetRate) / 1_000;
    this.#resetsLeft = Math.min(streamResetBurst, this.#resetsLeft + earned) - 1;
    this.#resetsCountedMs = nowMs;
    if (this.#resetsLeft < 0) throw new Http2Error('enhanceYourCalm', 'too many streams were reset');
  }

  #checkUnread(): void {
    if (this.#unreadFrames > unreadFramesMax) throw new Http2Error('enhanceYourCalm', 'the peer does not read');
  }

  // Closing.

  #goAway(): void {
    this.#isGoingAway = true;
    this.#flushSoon();
    this.#events.onGoaway?.();
  }

  #abort(error: Http2Error | undefined): void {
    if (error !== undefined) {
      this.#events.onError?.(error);
      this.#sendGoaway(error.code, error.message);
      this.#writer.writeTo(this.#connection);
    }
    this.#closeStreams();
    this.#connection.destroy();
  }

  #closeStreams(): void {
    this.#isClosed = true;
    for (const stream of this.#streams.values()) stream.close(undefined);
  }
}
