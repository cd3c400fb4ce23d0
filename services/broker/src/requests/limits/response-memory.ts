import { type ByteLimit, type Clock, currentBytes, type Timer, type Timers } from '@naru/runtime';

/**
 * While memory is low, the maximum size of a fetch response, and the amount of unread data at which a connection is no
 * longer served.
 */
const smallBytes = 1_048_576;
/**
 * Sockets report progress only when a whole write is complete, so a large response is allowed enough time to be read at
 * this rate.
 */
const readBytesPerMs = 1_024;
const checkIntervalMs = 50;
/** While memory is low, all connections are measured at most once per this interval. */
const measureIntervalMs = 5;

export interface ResponseLimits {
  /** `queued.max.response.bytes`. */
  readonly bytesMax: ByteLimit;
  /** `response.read.timeout.ms`. */
  readonly readTimeoutMs: number;
  /** `connections.max.idle.ms`. */
  readonly idleMsMax: number;
}

/** A client connection of either protocol. */
export interface ResponseReader {
  /** Bytes of responses that are still in the broker's memory. */
  unreadBytes(): number;
  close(reason: string): void;
}

/**
 * Memory for the responses that clients have not read yet, across all connections of both protocols. Replication and
 * other inter-broker requests are not counted and never wait.
 *
 * - Below half of the limit, no response is delayed.
 * - Above half of the limit, memory is low. Fetch responses are small, and a connection is served only when it has read
 *   its earlier responses. A client that never reads therefore uses little of the second half, which remains available
 *   to other clients.
 * - At the limit, fetches return no records until memory is released.
 *
 * A connection that reads nothing is closed after a short timeout while memory is low, and otherwise after the idle
 * timeout.
 */
export class ResponseMemory {
  readonly #limits: ResponseLimits;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #timers: Timers;
  /** Connections that may have unread bytes, with the last measurement and the time of their last progress. */
  readonly #unread = new Map<ResponseReader, { bytes: number; sinceMs: number }>();
  #waiting = new Set<() => void>();
  #bytes = 0;
  #measuredMs = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(limits: ResponseLimits, { clock, timers }: { clock: Pick<Clock, 'monotonicMs'>; timers: Timers }) {
    this.#limits = limits;
    this.#clock = clock;
    this.#timers = timers;
  }

  /** Unread responses, and records that are being read from disk for responses. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Counts a response that was passed to the connection. */
  add(reader: ResponseReader, bytes: number): void {
    const unread = this.#unread.get(reader);
    if (unread === undefined) this.#unread.set(reader, { bytes, sinceMs: this.#clock.monotonicMs() });
    else unread.bytes += bytes;
    this.#bytes += bytes;
    this.#checkLater();
  }

  /** Counts records while they are read from disk. Called with a negative value when the read has ended. */
  reserve(bytes: number): void {
    this.#bytes += bytes;
  }

  /** True when the connection must read its responses before it is served further. */
  isBehind(reader: ResponseReader): boolean {
    if (!this.#isShort) return false;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#measuredMs >= measureIntervalMs) this.#measureAll(nowMs);
    return this.#measure(reader, nowMs) >= smallBytes && this.#isShort;
  }

  /** The limit for the records of the connection's next fetch response. 0: the fetch must wait. */
  fetchBytesFor(reader: ResponseReader): number {
    // Responses that were read since the last measurement must not reduce the size of this response.
    this.#measure(reader, this.#clock.monotonicMs());
    if (this.isBehind(reader) || this.#isFull) return 0;
    return Math.max(smallBytes, currentBytes(this.#limits.bytesMax) / 2 - this.#bytes);
  }

  /** Calls `callback` once, after the next measurement. */
  retry(callback: () => void): void {
    this.#waiting.add(callback);
    this.#checkLater();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  get #isShort(): boolean {
    return this.#bytes >= currentBytes(this.#limits.bytesMax) / 2;
  }

  get #isFull(): boolean {
    return this.#bytes >= currentBytes(this.#limits.bytesMax);
  }

  #measure(reader: ResponseReader, nowMs: number): number {
    const unread = this.#unread.get(reader);
    if (unread === undefined) return 0;
    const bytes = reader.unreadBytes();
    if (bytes < unread.bytes || unread.bytes === 0) unread.sinceMs = nowMs;
    this.#bytes += bytes - unread.bytes;
    unread.bytes = bytes;
    return bytes;
  }

  #measureAll(nowMs: number): void {
    this.#measuredMs = nowMs;
    for (const reader of this.#unread.keys()) this.#measure(reader, nowMs);
  }

  #checkLater(): void {
    if (!this.#isClosed) this.#timer ??= this.#timers.after(checkIntervalMs, this.#check);
  }

  readonly #check = (): void => {
    this.#timer = undefined;
    const nowMs = this.#clock.monotonicMs();
    this.#measureAll(nowMs);
    for (const [reader, { bytes, sinceMs }] of this.#unread) {
      const isStalled = bytes > 0 && nowMs - sinceMs >= this.#patienceMs(bytes);
      if (bytes > 0 && !isStalled) continue;
      const setting = this.#isShort ? 'response.read.timeout.ms' : 'connections.max.idle.ms';
      this.#unread.delete(reader);
      this.#bytes -= bytes;
      if (isStalled) reader.close(`the client does not read its responses (${setting})`);
    }
    const waiting = this.#waiting;
    this.#waiting = new Set();
    for (const callback of waiting) callback();
    if (this.#unread.size > 0) this.#checkLater();
  };

  /** How long a connection with this many unread bytes may make no progress. */
  #patienceMs(bytes: number): number {
    const { readTimeoutMs, idleMsMax } = this.#limits;
    if (this.#isFull) return readTimeoutMs;
    const readMs = readTimeoutMs + bytes / readBytesPerMs;
    return this.#isShort ? readMs : Math.max(readMs, idleMsMax);
  }
}

/** One connection's access to the response memory. */
export interface ResponseShare {
  readonly memory: ResponseMemory;
  readonly reader: ResponseReader;
}
