import { errorCodes } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import { afterPeerTimeout, type Timers } from '@naru/runtime';
import type { BrokerLink } from '../cluster/broker-link.ts';
import { BrokerStream } from '../cluster/broker-stream.ts';
import type { PendingRequest } from '../cluster/pending-request.ts';
import { TransferSize } from '../cluster/transfer-size.ts';
import type { KafkaError } from '../errors.ts';
import type { Throttle } from '../kafka/throttles.ts';
import type { PartitionQueue } from './accumulator.ts';
import type { Flight } from './flights.ts';

/** The batches of one partition in a request. */
export interface RequestPart extends Flight {
  readonly queue: PartitionQueue;
}

export interface OpenRequest {
  readonly correlationId: number;
  readonly bytes: number;
  /** A throttle replaces it. */
  pending: PendingRequest;
  /** No batch of the request's partitions that is in flight reaches its delivery timeout before this time. */
  expiresMs: number;
  readonly parts: readonly RequestPart[];
}

export interface LaneEvents {
  nowMs(): number;
  onResponse(request: OpenRequest, response: broker.ProduceResponse): void;
  /** Called whenever the stream becomes writable. */
  onWritable(): void;
  /**
   * Called when the stream has ended. The outcome of the `open` requests is unknown. The list is empty if the
   * connection could not be opened.
   */
  onBroken(lane: ProduceLane, open: readonly OpenRequest[], error: KafkaError): void;
}

/** The Produce stream to one broker, with its requests in flight. */
export class ProduceLane {
  readonly brokerId: number;
  readonly link: BrokerLink;
  readonly #events: LaneEvents;
  readonly #open = new Map<number, OpenRequest>();
  readonly #stream: BrokerStream<broker.ProduceRequest, broker.ProduceResponse>;
  #onFinished: (() => void) | undefined;
  readonly size = new TransferSize('produce');
  /** The maximum request size that the broker has asked for while it throttles this client. */
  requestBytesMax = Number.POSITIVE_INFINITY;
  /** For how long the last response was due. */
  previousDelayMs = 0;

  constructor(brokerId: number, link: BrokerLink, events: LaneEvents) {
    this.brokerId = brokerId;
    this.link = link;
    this.#events = events;
    this.#stream = new BrokerStream(this, brokerMethods.produce, {
      onResponse: (response) => this.#onResponse(response),
      onWritable: () => events.onWritable(),
      onBroken: (error) => this.#onBroken(error),
    });
  }

  get openRequests(): Iterable<OpenRequest> {
    return this.#open.values();
  }

  get openCount(): number {
    return this.#open.size;
  }

  /** Whether a request can be sent now. */
  get isWritable(): boolean {
    return this.#stream.isWritable;
  }

  get throttle(): Throttle | undefined {
    return this.#stream.throttle;
  }

  /** `onWritable` or `onBroken` reports the result. Returns the wait for it. */
  ensureOpen(nowMs: number): PendingRequest {
    this.#stream.ensureOpen();
    return this.#stream.wait(nowMs, this.previousDelayMs);
  }

  /** Sends a request. The request remains in flight until its response arrives, except with acks=0. */
  send(request: broker.ProduceRequest, open: OpenRequest): void {
    if (request.acks !== 0) this.#open.set(open.correlationId, open);
    this.#stream.send(request);
  }

  /** Closes the connection after a request has timed out. */
  reset(): void {
    this.#stream.reset();
  }

  /**
   * Sends nothing more on this stream. Resolves when the broker has processed all requests, or when the connection has
   * ended. Resolves with false if the upload has not advanced for `timeoutMs`.
   */
  finish(timers: Timers, timeoutMs: number): Promise<boolean> {
    if (!this.#stream.isOpen) return Promise.resolve(true);
    this.#stream.end();
    return new Promise((resolve) => {
      const progress = { receivedBytes: () => -this.#stream.pendingBytes };
      const timer = afterPeerTimeout(timers, timeoutMs, () => resolve(false), progress);
      this.#onFinished = () => {
        timer.cancel();
        resolve(true);
      };
    });
  }

  #onResponse(response: broker.ProduceResponse): void {
    const request = this.#open.get(response.correlationId);
    if (request === undefined) return;
    this.#open.delete(response.correlationId);
    this.link.confirm();
    this.requestBytesMax = response.requestBytesMax ?? Number.POSITIVE_INFINITY;
    const nowMs = this.#events.nowMs();
    this.previousDelayMs = request.pending.delayAt(nowMs);
    this.size.record(request.bytes, this.previousDelayMs);
    // Later requests have shared the link with this one. An earlier request that it has overtaken gains no time.
    for (const [id, { pending }] of this.#open) if (id > request.correlationId) pending.extend(nowMs);
    this.#events.onResponse(request, response);
    this.link.checkRole(response, this.#open.size > 0);
  }

  #onBroken(error: KafkaError): void {
    // With acks=0, a broker denies its role by ending the stream.
    if (error.message.includes('NOT_LEADER_OR_FOLLOWER'))
      this.link.checkRole({ errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER });
    this.#onFinished?.();
    const open = [...this.#open.values()];
    this.#open.clear();
    this.size.reset();
    this.#events.onBroken(this, open, error);
  }
}
