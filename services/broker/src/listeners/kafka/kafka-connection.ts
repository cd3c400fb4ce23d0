import {
  apis,
  encodeResponseInSteps,
  ProtocolError,
  Reader,
  type RequestStart,
  readClientId,
  readRequestStart,
} from '@naru/kafka-protocol';
import type { TurnScheduler } from '@naru/runtime';
import {
  type Address,
  type Connection,
  type ConnectionHandler,
  joinBytes,
  LazySet,
  releaseAll,
  releaseBytes,
  retainAll,
  soon,
} from '@naru/runtime';
import { apiVersionsKey, unsupportedApiVersions } from '../../requests/kafka/api-versions.ts';
import { withExpectedErrors } from '../../requests/kafka/expected-errors.ts';
import type { KafkaApi, KafkaCaller, KafkaResult } from '../../requests/kafka/kafka-api.ts';
import type { KafkaRegistry } from '../../requests/kafka/registry.ts';
import type { ResponseReader, ResponseShare } from '../../requests/limits/response-memory.ts';
import type { ClientSession } from '../../security/caller.ts';
import type { RequestMetrics, RequestTimer } from '../../traffic/request-metrics.ts';
import { type ClientLimits, isHeartbeat, isJoin } from '../limits/client-limits.ts';
import type { QuotaEnforcer } from '../limits/quota-enforcer.ts';
import type { Pausable, RequestBudget } from '../limits/request-budget.ts';
import { checkKafkaSession } from '../reauthentication.ts';
import { guessProtocol } from '../unknown-protocol.ts';
import type { FrameMemory, Receiver } from './frame-memory.ts';
import { RequestFrames } from './request-frames.ts';

/** Maximum number of in-flight requests on one connection. At this limit, the connection is no longer read. */
const outstandingMax = 1_000;
/**
 * Maximum size of those requests. It allows several of the largest batches, but prevents one client from exhausting the
 * broker's budget.
 */
const outstandingBytesMax = 32 * 1024 * 1024;
/** Smaller requests are read without a reservation, because a single socket read returns about this much anyway. */
const unreservedBytesMax = 65_536;
/** Responses up to this total size are copied into one buffer. */
const joinedBytesMax = 16_384;
/** A request with more list elements is decoded in one turn of the event loop and handled in another. */
const oneTurnElementsMax = 5_000;
/** Memory of a request in addition to its bytes. */
const requestOverheadBytes = 512;

export interface KafkaConnectionOptions {
  readonly registry: KafkaRegistry;
  readonly budget: RequestBudget;
  readonly requests: RequestMetrics;
  /** Undefined if no quotas apply. */
  readonly quotas: QuotaEnforcer | undefined;
  /** `socket.request.max.bytes`. */
  readonly frameBytesMax: number;
  readonly nowMs: () => number;
  readonly session: ClientSession;
  readonly memory: FrameMemory;
  readonly scheduler: TurnScheduler;
  readonly clientLimits: ClientLimits | undefined;
  /** Called once. `reason` is undefined when the peer closed the connection. */
  readonly onClose: (reason: string | undefined) => void;
}

/**
 * A request whose response has not been sent. Either the request is being handled, or its response waits for earlier
 * responses.
 */
interface Slot {
  readonly api: KafkaApi;
  readonly version: number;
  readonly correlationId: number;
  readonly costBytes: number;
  readonly timer: RequestTimer;
  readonly frameBytes: number;
  /** Undefined until the request is decoded. */
  caller: KafkaCaller | undefined;
  /** The encoded response. Undefined until the request completes, and empty if no response is sent. */
  chunks: readonly Uint8Array[] | undefined;
  /** The records in the response, which are retained until it is written. */
  borrowed: readonly Uint8Array[] | undefined;
  cancel: (() => void) | undefined;
}

interface DecodedRequest {
  readonly clientId: string;
  readonly request: object;
}

type Hold = 'budget' | 'congested' | 'memory' | 'order' | 'outstanding' | 'quota' | 'turn';

/**
 * A client connection that uses Kafka's protocol.
 *
 * - Responses are sent in the order of the requests. Requests that may overlap (produce, fetch) start while earlier
 *   requests are running. All other requests run alone.
 * - The connection is not read while the broker's budget is exhausted, the client does not read its responses, or the
 *   next request must wait for earlier requests or for the next turn of the event loop. TCP flow control then slows the
 *   client down.
 * - Input that violates the protocol closes the connection, and the reason is logged.
 */
export class KafkaConnection implements ConnectionHandler, Pausable, Receiver, ResponseReader {
  readonly borrowsData = true;
  readonly #connection: Connection;
  readonly #options: KafkaConnectionOptions;
  readonly #frames: RequestFrames;
  readonly #share: ResponseShare | undefined;
  readonly #slots: Slot[] = [];
  readonly #closeListeners = new LazySet<() => void>();
  readonly #holds = new Set<Hold>();
  /** Throttles the client when it has exceeded a quota. */
  readonly #quotaHold: Pausable = { pause: () => this.#hold('quota'), resume: () => this.#release('quota') };
  /** A fully received request that waits until all earlier requests have completed. */
  #next: Uint8Array | undefined;
  /** The request in `#next`, if it has been decoded already. */
  #nextDecoded: (DecodedRequest & { readonly decodeMs: number }) | undefined;
  /** When the requests that are being started were read, or when the one in `#next` began to wait. */
  #receivedMs: number | undefined;
  #heldSinceMs = 0;
  #outstandingBytes = 0;
  #isReserved = false;
  /** Encoded responses that wait for earlier ones. */
  #encodedBytes = 0;
  #isReading = false;
  #isFlushing = false;
  #isClosed = false;
  #isEnding = false;
  #hasSentRequest = false;
  #reason: string | undefined;
  /** Time of the last request or response. */
  #lastActiveMs: number;

  constructor(connection: Connection, options: KafkaConnectionOptions) {
    this.#connection = connection;
    this.#options = options;
    this.#frames = new RequestFrames(options.frameBytesMax);
    this.#share = options.clientLimits && { memory: options.clientLimits.responses, reader: this };
    this.#lastActiveMs = options.nowMs();
  }

  get remote(): Address {
    return this.#connection.remote;
  }

  get listener(): string {
    return this.#options.session.listener;
  }

  /** Whether the client is failing to read its responses. */
  get isCongested(): boolean {
    return this.#holds.has('congested');
  }

  /**
   * Milliseconds since the last complete request or response. Returns 0 while the broker is handling a request or has
   * paused the connection because of its own limits.
   */
  idleMs(nowMs: number): number {
    const isHeld = this.#holds.has('budget') || this.#holds.has('memory') || this.#holds.has('quota');
    return this.#slots.length > 0 || isHeld ? 0 : nowMs - this.#lastActiveMs;
  }

  unreadBytes(): number {
    return this.#isClosed ? 0 : this.#encodedBytes + this.#connection.pendingBytes;
  }

  start(head: readonly Uint8Array[]): void {
    this.#connection.handle(this);
    for (const bytes of head) this.#frames.push(bytes);
    this.#read();
  }

  /** Responds to the requests that were read, then closes the connection. */
  end(): void {
    if (this.#isClosed) return;
    this.#isEnding = true;
    if (this.#slots.length === 0) this.#connection.end();
  }

  /** Closes the connection immediately and logs `reason`. */
  close(reason: string): void {
    if (this.#isClosed) return;
    this.#reason ??= reason;
    this.#connection.destroy();
    this.#closed();
  }

  onData(bytes: Uint8Array): void {
    if (this.#isClosed) return;
    this.#frames.push(bytes);
    this.#read();
    this.#frames.keepUnread();
    const { incomplete } = this.#frames;
    if (incomplete === undefined || this.#isClosed || this.#holds.size > 0) return;
    const refusal = this.#options.budget.receive(bytes.length, incomplete, this);
    if (refusal !== undefined) this.close(refusal);
  }

  onDrain(): void {
    this.#release('congested');
  }

  onClose(): void {
    this.#closed();
  }

  pause(): void {
    this.#hold('budget');
  }

  resume(): void {
    this.#release('budget');
  }

  granted(): void {
    this.#release('memory');
  }

  #closed(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    const { budget, memory, quotas, onClose } = this.#options;
    for (const slot of this.#slots) {
      slot.cancel?.();
      budget.give(slot.costBytes);
    }
    this.#slots.length = 0;
    for (const listener of this.#closeListeners) listener();
    budget.forget(this);
    memory.release(this);
    quotas?.throttles.forget(this.#quotaHold);
    onClose(this.#reason);
  }

  #hold(hold: Hold): void {
    if (this.#holds.size === 0 && !this.#isClosed) {
      this.#connection.pause();
      this.#heldSinceMs = this.#options.nowMs();
    }
    this.#holds.add(hold);
  }

  #release(hold: Hold): void {
    if (!this.#holds.delete(hold)) return;
    if (hold !== 'congested') this.#lastActiveMs = this.#options.nowMs();
    if (this.#holds.size > 0 || this.#isClosed) return;
    this.#options.session.login?.resumed(this.#options.nowMs() - this.#heldSinceMs);
    this.#connection.resume();
    this.#read();
  }

  /** Starts all requests that can run now. */
  #read(): void {
    if (this.#isReading) return;
    this.#isReading = true;
    try {
      while (!this.#isClosed && !this.#isEnding && this.#holds.size === 0) {
        const frame = this.#next ?? this.#nextFrame();
        if (frame === undefined) break;
        this.#next = undefined;
        this.#startRequest(frame);
      }
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      this.close(this.#describe(error));
    } finally {
      this.#isReading = false;
    }
    if (this.#next === undefined) this.#receivedMs = undefined;
    this.#flush();
  }

  /** Returns the next complete frame. A large frame is read only when memory is available for it. */
  #nextFrame(): Uint8Array | undefined {
    const frame = this.#frames.next();
    if (frame !== undefined) {
      if (this.#isReserved) this.#options.memory.release(this);
      this.#isReserved = false;
    } else if (!this.#isReserved && this.#frames.announcedBytes > unreservedBytesMax) {
      this.#isReserved = true;
      if (!this.#options.memory.reserve(this, this.#frames.announcedBytes)) this.#hold('memory');
    }
    return frame;
  }

  #describe(error: ProtocolError): string {
    const guess = this.#hasSentRequest ? undefined : guessProtocol(this.#frames.head);
    return guess === undefined ? error.message : `${guess} on a port for Kafka's protocol and gRPC`;
  }

  #startRequest(frame: Uint8Array): void {
    const reader = new Reader(frame);
    const start = readRequestStart(reader);
    const api = this.#options.registry.get(start.apiKey);
    if (api === undefined) throw new ProtocolError('unsupported', `API key ${start.apiKey} is not served`);
    checkKafkaSession(this.#options.session, api.api);
    const runsAlone = this.#slots.length > 0 && !this.#mayOverlap(api);
    // Sending the completed responses first turns a long run of requests that complete immediately into a loop instead
    // of a recursion.
    if (runsAlone) this.#flush();
    const hold = runsAlone && this.#slots.length > 0 ? 'order' : this.#needsTurn(api) ? 'turn' : undefined;
    if (hold !== undefined) {
      this.#defer(frame, hold);
      return;
    }
    this.#hasSentRequest = true;
    this.#lastActiveMs = this.#options.nowMs();
    this.#receivedMs ??= this.#lastActiveMs;
    const { min, max } = api.versions;
    if (start.apiVersion >= min && start.apiVersion <= max) this.#decodeAndServe(api, start, reader, frame);
    else if (start.apiKey === apiVersionsKey) this.#rejectApiVersions(api, start);
    else throw new ProtocolError('unsupported', `${api.api.name} version ${start.apiVersion} is not served`);
  }

  #defer(frame: Uint8Array, hold: 'order' | 'turn'): void {
    this.#next = frame;
    this.#receivedMs ??= this.#options.nowMs();
    this.#hold(hold);
    if (hold === 'turn') this.#options.scheduler.later(() => this.#release('turn'));
  }

  /** Produce requests do not wait here, because their handler spreads its own work over turns. */
  #needsTurn({ api }: KafkaApi): boolean {
    return this.#options.scheduler.isSpent && api.name !== 'Produce' && !isHeartbeat(api.name);
  }

  #mayOverlap(api: KafkaApi): boolean {
    if (this.#slots.at(-1)?.api.overlappingMax === 0) return false;
    if (!Number.isFinite(api.overlappingMax)) return true;
    return this.#slots.filter((slot) => slot.api === api).length < api.overlappingMax;
  }

  #decodeAndServe(api: KafkaApi, start: RequestStart, reader: Reader, frame: Uint8Array): void {
    const earlier = this.#nextDecoded;
    const decoded = earlier ?? this.#decode(api, start, reader);
    const mustWait = isJoin(api.api.name, decoded.request) && this.#options.scheduler.isSpent;
    if (earlier === undefined && (mustWait || reader.elementsCount > oneTurnElementsMax)) {
      this.#nextDecoded = { ...decoded, decodeMs: this.#options.nowMs() - this.#lastActiveMs };
      this.#options.scheduler.spend(this.#nextDecoded.decodeMs);
      this.#defer(frame, 'turn');
      return;
    }
    this.#nextDecoded = undefined;
    // Decoding counts towards the time of the request, and thus towards the client's request quota.
    this.#serve(api, start, decoded, frame.length, this.#lastActiveMs - (earlier?.decodeMs ?? 0));
    // Other handlers may keep views of their requests, for example the metadata of group members.
    if (api.api.name === 'Produce') releaseBytes(frame);
  }

  #decode(api: KafkaApi, { apiVersion }: RequestStart, reader: Reader): DecodedRequest {
    const { flexible, request: message } = api.api;
    const clientId = readClientId(reader, apiVersion >= flexible.min && apiVersion <= flexible.max) ?? '';
    // Bytes after the request are ignored, as in Kafka: librdkafka 2.10 to 2.16 sends three after a Metadata request
    // for all topics.
    const request = message.decode(reader, apiVersion);
    const problem = this.#options.clientLimits?.check(api.api.name, request, 'remove');
    if (problem !== undefined) throw new ProtocolError('too-large', problem);
    return { clientId, request };
  }

  #serve(api: KafkaApi, start: RequestStart, decoded: DecodedRequest, frameBytes: number, startedMs: number): void {
    const { apiVersion, correlationId } = start;
    const { clientId, request } = decoded;
    const slot = this.#admit(api, apiVersion, correlationId, frameBytes, startedMs);
    const { session } = this.#options;
    const { host, listener, principal, login, connectedMs, handshakeVersion } = session;
    const caller = {
      host,
      listener,
      principal,
      clientId,
      login,
      connectedMs,
      handshakeVersion,
    };
    if (api.api.key === apis.apiVersions.key) session.handshakeVersion = apiVersion;
    else if (api.api.key === apis.metadata.key) session.handshakeVersion = undefined;
    this.#recordArrival(slot, caller);
    let isCompleted = false;
    const cancel = api.serve({
      request: request as never,
      version: apiVersion,
      share: this.#share,
      closeListeners: this.#closeListeners,
      caller,
      respond: (result: KafkaResult<never>) => {
        isCompleted = true;
        slot.cancel = undefined;
        this.#complete(slot, result);
      },
    });
    slot.timer.handled();
    this.#options.scheduler.spend(slot.timer.busyMs);
    if (!isCompleted) slot.cancel = cancel;
  }

  #admit(api: KafkaApi, version: number, correlationId: number, frameBytes: number, startedMs: number): Slot {
    const costBytes = frameBytes + requestOverheadBytes + api.costBytes;
    const start = { version, startedMs, receivedMs: this.#receivedMs ?? startedMs };
    const timer = this.#options.requests.started(api.api.name, start);
    const slot: Slot = {
      api,
      version,
      correlationId,
      costBytes,
      timer,
      frameBytes,
      caller: undefined,
      chunks: undefined,
      borrowed: undefined,
      cancel: undefined,
    };
    this.#slots.push(slot);
    this.#outstandingBytes += costBytes;
    if (this.#slots.length >= outstandingMax || this.#outstandingBytes >= outstandingBytesMax)
      this.#hold('outstanding');
    // Requests that run alone cannot accumulate. They never pause the connection, so that groups keep working while
    // producers are paused.
    this.#options.budget.take(costBytes, api.overlappingMax > 0 ? this : undefined);
    return slot;
  }

  /** Responds with version 0, which every client can read. The connection stays open. */
  #rejectApiVersions(api: KafkaApi, { correlationId }: RequestStart): void {
    const slot = this.#admit(api, 0, correlationId, 0, this.#lastActiveMs);
    const response = unsupportedApiVersions(this.#options.registry.values());
    this.#complete(slot, { kind: 'response', response: response as never });
  }

  #complete(slot: Slot, result: KafkaResult<never>): void {
    if (this.#isClosed) return;
    const work = result.kind === 'close' ? undefined : result.work;
    const response =
      result.kind === 'response' ? withExpectedErrors<object>(slot.api.api, slot.version, result.response) : undefined;
    slot.timer.answered(response, work);
    switch (result.kind) {
      case 'close':
        this.close(result.reason);
        return;
      case 'none':
        slot.chunks = [];
        this.#recordCost(slot, 0);
        if (!this.#isReading) this.#flushSoon();
        return;
      case 'response':
        slot.borrowed = result.borrowed;
        if (slot.borrowed !== undefined) retainAll(slot.borrowed);
        this.#options.scheduler.complete(
          this.#encode(slot, response as object),
          (chunks) => this.#encoded(slot, chunks, result.closing !== undefined),
          (error) => {
            if (!(error instanceof ProtocolError)) throw error;
            this.close(`the response to ${slot.api.api.name} cannot be encoded: ${error.message}`);
          },
        );
    }
  }

  #encoded(slot: Slot, chunks: readonly Uint8Array[], isLast: boolean): void {
    const bytes = sizeOf(chunks);
    slot.chunks = chunks;
    this.#encodedBytes += bytes;
    if (bytes > joinedBytesMax) this.#share?.memory.add(this, bytes);
    if (isLast) this.#isEnding = true;
    if (!this.#isReading) this.#flushSoon();
  }

  /** Encodes a response, including the throttle time for a client that has exceeded a quota (KIP-219). */
  *#encode(slot: Slot, response: { readonly throttleTimeMs?: number }): Generator<void, readonly Uint8Array[]> {
    const { api, version, correlationId, caller } = slot;
    const throttleTimeMs = this.#recordCost(slot, response.throttleTimeMs ?? 0);
    const withThrottle = throttleTimeMs > 0 ? { ...response, throttleTimeMs } : response;
    const chunks = yield* encodeResponseInSteps(api.api, version, correlationId, withThrottle as never);
    const { quotas } = this.#options;
    if (quotas?.isActive && caller !== undefined && throttleTimeMs === 0 && api.api.name === 'Fetch') {
      quotas.quotas.fetch.use(caller, sizeOf(chunks));
    }
    return chunks;
  }

  /** Charges the bytes of a request to the client's quotas, and stops reading while the client exceeds them. */
  #recordArrival(slot: Slot, client: KafkaCaller): void {
    const { quotas } = this.#options;
    slot.caller = client;
    if (!quotas?.isActive) return;
    slot.timer.throttleMs = quotas.arrived(slot.api.api.name, client, slot.frameBytes);
    if (slot.timer.throttleMs > 0) quotas.throttles.hold(this.#quotaHold, slot.timer.throttleMs);
  }

  /** Charges the other costs of a request to the client's quotas. Returns the throttle time. */
  #recordCost({ api, caller, timer }: Slot, givenMs: number): number {
    const { quotas } = this.#options;
    if (!quotas?.isActive || caller === undefined) return 0;
    const waitMs = Math.max(givenMs, quotas.served(api.api.name, caller, timer.busyMs));
    if (waitMs > 0) quotas.throttles.hold(this.#quotaHold, waitMs);
    timer.throttleMs = Math.max(timer.throttleMs, waitMs);
    return timer.throttleMs;
  }

  /**
   * Responses to the same event (a high watermark that passes five produce requests) are sent in one write, so that the
   * client's next requests also arrive together.
   */
  #flushSoon(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    soon(() => {
      this.#isFlushing = false;
      this.#flush();
    });
  }

  /** Sends the finished responses at the head of the queue, in one write. */
  #flush(): void {
    let count = 0;
    const chunks: Uint8Array[] = [];
    let bytes = 0;
    for (const slot of this.#slots) {
      if (slot.chunks === undefined) break;
      for (const chunk of slot.chunks) chunks.push(chunk);
      bytes += slot.costBytes;
      count++;
    }
    if (count === 0 || this.#isClosed) return;
    const completed = this.#slots.splice(0, count);
    this.#outstandingBytes -= bytes;
    this.#encodedBytes -= sizeOf(chunks);
    this.#lastActiveMs = this.#options.nowMs();
    if (chunks.length > 0 && !writeJoined(this.#connection, chunks)) {
      this.#hold('congested');
      this.#share?.memory.add(this, 0);
    }
    const sentMs = this.#options.nowMs();
    for (const { timer, borrowed } of completed) {
      timer.sent(this.#lastActiveMs, sentMs);
      if (borrowed !== undefined) releaseAll(borrowed);
    }
    if (this.#isEnding && this.#slots.length === 0) this.#connection.end();
    this.#options.budget.give(bytes);
    this.#continue();
  }

  /** Resumes reading when enough requests have completed. */
  #continue(): void {
    if (this.#slots.length < outstandingMax && this.#outstandingBytes < outstandingBytesMax)
      this.#release('outstanding');
    if (this.#slots.length === 0) this.#release('order');
  }
}

/**
 * Concatenates small buffers, because one large write is cheaper than many small writes. Large buffers (records) are
 * not copied.
 */
function writeJoined(connection: Connection, chunks: readonly Uint8Array[]): boolean {
  if (chunks.length === 1 || sizeOf(chunks) > joinedBytesMax) return connection.write(chunks);
  const joined = joinBytes(chunks);
  const isFlowing = connection.write([joined]);
  releaseBytes(joined);
  return isFlowing;
}

function sizeOf(chunks: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const chunk of chunks) bytes += chunk.length;
  return bytes;
}
