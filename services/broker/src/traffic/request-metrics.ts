import { errorCodes, kafkaError } from '@naru/kafka-protocol';
import { Distribution, Meter } from '@naru/observability';

/** The version label of requests in Naru's gRPC protocol. */
const grpc = 'grpc';

/** The request counts of one API, and the duration of each step in milliseconds. */
export class RequestStats {
  /** `Produce`, `FetchConsumer`. */
  readonly request: string;
  readonly total = new Distribution();
  readonly queue = new Distribution();
  readonly local = new Distribution();
  readonly remote = new Distribution();
  readonly responseQueue = new Distribution();
  readonly responseSend = new Distribution();
  readonly throttle = new Distribution();
  readonly #versions = new Map<string | number, Meter>();
  readonly #errors = new Map<string, Meter>();

  constructor(request: string) {
    this.request = request;
  }

  /** By API version, or `grpc` for Naru's gRPC protocol. */
  get versions(): ReadonlyMap<string | number, Meter> {
    return this.#versions;
  }

  /** By Kafka error name. */
  get errors(): ReadonlyMap<string, Meter> {
    return this.#errors;
  }

  served(version: string | number): void {
    count(this.#versions, version);
  }

  failed(errorCode: number): void {
    count(this.#errors, kafkaError(errorCode).name);
  }
}

function count<Key>(meters: Map<Key, Meter>, key: Key): void {
  const known = meters.get(key);
  if (known !== undefined) known.value++;
  else {
    const meter = new Meter();
    meter.value = 1;
    meters.set(key, meter);
  }
}

/** The times at which a request arrived and its handler started, in monotonic milliseconds. */
interface RequestStart {
  readonly version: number;
  readonly receivedMs: number;
  readonly startedMs: number;
}

/** Work for a request after its handler had returned, in monotonic milliseconds. */
export interface LaterWork {
  /** The time at which the work began, which may have been for other requests. */
  readonly fromMs: number;
  readonly endMs: number;
  /** This request's share of the time for which the event loop was busy. */
  readonly busyMs: number;
}

/** The requests that a broker serves, by API, for both protocols. */
export class RequestMetrics {
  readonly nowMs: () => number;
  readonly #stats = new Map<string, RequestStats>();

  constructor(clock: { monotonicMs(): number }) {
    this.nowMs = () => clock.monotonicMs();
  }

  get all(): Iterable<RequestStats> {
    return this.#stats.values();
  }

  /** `start` is known only in Kafka's protocol, where the requests of a connection can queue. */
  started(api: string, start?: RequestStart): RequestTimer {
    // As in Kafka, follower fetches are a separate request type.
    const request = api === 'Fetch' ? 'FetchConsumer' : api;
    let stats = this.#stats.get(request);
    if (stats === undefined) {
      stats = new RequestStats(request);
      this.#stats.set(request, stats);
    }
    return new RequestTimer(stats, this.nowMs, start);
  }
}

/** The timings of one request. A request without a response is not counted. */
export class RequestTimer {
  readonly #stats: RequestStats;
  readonly #nowMs: () => number;
  readonly #version: string | number;
  readonly #receivedMs: number;
  #startedMs: number;
  #handledMs: number | undefined;
  #answeredMs: number | undefined;
  #later: LaterWork | undefined;

  constructor(stats: RequestStats, nowMs: () => number, start?: RequestStart) {
    this.#stats = stats;
    this.#nowMs = nowMs;
    this.#version = start?.version ?? grpc;
    this.#startedMs = start?.startedMs ?? nowMs();
    this.#receivedMs = start?.receivedMs ?? this.#startedMs;
  }

  /** How long the client is throttled after this request because it has exceeded a quota. */
  throttleMs = 0;

  /** Time for which the request has kept the event loop busy. */
  get busyMs(): number {
    return (this.#handledMs ?? this.#nowMs()) - this.#startedMs + (this.#later?.busyMs ?? 0);
  }

  /** Marks a delayed handler start, after the request has waited in the queue or for a quota. */
  begins(): void {
    this.#startedMs = this.#nowMs();
  }

  /** The handler has returned. From now on, the request waits for replicas, records or another broker. */
  handled(): void {
    this.#handledMs ??= this.#nowMs();
  }

  answered(response: object | undefined, later?: LaterWork): void {
    this.#answeredMs = this.#nowMs();
    this.#later = later;
    this.#handledMs ??= this.#answeredMs;
    if (response !== undefined) countErrors(this.#stats, response);
  }

  /**
   * The response was written to the connection, after the responses to earlier requests. `writtenMs` is the time at
   * which the write began.
   */
  sent(writtenMs = this.#answeredMs, sentMs = this.#nowMs()): void {
    const answeredMs = this.#answeredMs ?? sentMs;
    const handledMs = this.#handledMs ?? answeredMs;
    const { fromMs, endMs } = this.#later ?? { fromMs: handledMs, endMs: handledMs };
    const laterMs = Math.max(0, endMs - Math.max(handledMs, fromMs));
    const stats = this.#stats;
    stats.served(this.#version);
    stats.total.observe(sentMs - this.#receivedMs);
    stats.queue.observe(this.#startedMs - this.#receivedMs);
    stats.local.observe(handledMs - this.#startedMs + laterMs);
    stats.remote.observe(Math.max(0, answeredMs - handledMs - laterMs));
    stats.responseQueue.observe((writtenMs ?? answeredMs) - answeredMs);
    stats.responseSend.observe(sentMs - (writtenMs ?? answeredMs));
    stats.throttle.observe(this.throttleMs);
  }
}

/**
 * Counts the errors in a response, at the top level or in its topics, partitions and groups. The outermost part with an
 * error code takes precedence.
 */
function countErrors(stats: RequestStats, response: object): void {
  const { errorCode } = response as { readonly errorCode?: unknown };
  if (typeof errorCode === 'number' && errorCode !== errorCodes.NONE) {
    stats.failed(errorCode);
    return;
  }
  for (const key in response) {
    const parts = (response as Readonly<Record<string, unknown>>)[key];
    if (!Array.isArray(parts) || typeof parts[0] !== 'object') continue;
    for (const part of parts) if (part?.errorCode !== errorCodes.NONE && part !== null) countErrors(stats, part);
  }
}
