import {
  type ByteLimit,
  currentBytes,
  type FrameProgress,
  preallocatedBytesMax,
  type ResidentMemory,
} from '@naru/runtime';
import { CallBudget } from '../grpc/call-budget.ts';

/** Heartbeats, commits and most administrative requests are smaller. */
const smallBytesMax = 65_536;

/** A connection or stream that can be paused. */
export interface Pausable {
  pause(): void;
  resume(): void;
}

/**
 * The size of the in-flight requests of all connections (`queued.max.request.bytes`). Above the limit, streams and
 * Kafka connections that send more are paused, and the transport's flow control slows the client down. Requests that
 * were already read are still served, so each connection can exceed the limit by one request, as long as the
 * process has memory for that.
 */
export class RequestBudget {
  /** Budget for unary requests, which cannot be paused. */
  readonly calls: CallBudget;
  readonly #bytesMax: ByteLimit;
  readonly #paused = new Set<Pausable>();
  readonly #resident: ResidentMemory | undefined;
  #bytes = 0;

  constructor(bytesMax: ByteLimit, resident?: ResidentMemory) {
    this.#resident = resident;
    this.#bytesMax = bytesMax;
    this.calls = new CallBudget(bytesMax);
  }

  get bytes(): number {
    return this.#bytes + this.calls.bytes;
  }

  /** Connections and streams that are paused, and calls that wait for memory. */
  get waitingCount(): number {
    return this.#paused.size + this.calls.waitingCount;
  }

  /** Pauses `source`, if there is one, when the budget is exceeded. */
  take(bytes: number, source: Pausable | undefined): void {
    this.#bytes += bytes;
    if (source === undefined || this.#bytes <= currentBytes(this.#bytesMax) || this.#paused.has(source)) return;
    this.#paused.add(source);
    source.pause();
  }

  /**
   * Called for each part of an incomplete request. Returns the reason if the request must be dropped. Pausing is
   * better, but helps only with a `source` that then receives nothing more.
   */
  receive(partBytes: number, { length, filledBytes }: FrameProgress, source?: Pausable): string | undefined {
    const resident = this.#resident;
    if (resident === undefined || length <= smallBytesMax) return undefined;
    // Clients with their default settings send no large requests.
    const isLarge = length > preallocatedBytesMax;
    resident.count(isLarge && filledBytes - partBytes <= preallocatedBytesMax ? length : partBytes);
    const isOverdrawn = this.#bytes > currentBytes(this.#bytesMax);
    if (source !== undefined && isOverdrawn && resident.isShort) {
      this.take(0, source);
      return undefined;
    }
    const isExcess = isLarge || (isOverdrawn && source === undefined);
    if (!isExcess || resident.makeRoom(length, filledBytes > preallocatedBytesMax)) return undefined;
    return `no memory for this request: ${resident.describe()}; retry, send smaller requests, or raise that limit`;
  }

  give(bytes: number): void {
    this.#bytes -= bytes;
    // Half of the budget must be free first. Otherwise every response would admit one request from each connection.
    if (this.#paused.size === 0 || this.#bytes > currentBytes(this.#bytesMax) / 2) return;
    const waiting = [...this.#paused];
    this.#paused.clear();
    for (const source of waiting) source.resume();
  }

  forget(source: Pausable): void {
    this.#paused.delete(source);
  }
}
