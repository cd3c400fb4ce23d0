import { type broker, brokerMethods } from '@naru/rpc';
import type { BrokerLink } from '../cluster/broker-link.ts';
import { BrokerStream } from '../cluster/broker-stream.ts';
import { PendingRequest } from '../cluster/pending-request.ts';
import { TransferSize } from '../cluster/transfer-size.ts';
import type { KafkaError } from '../errors.ts';
import { partitionKey } from '../topic-partition.ts';
import type { FetchSession, PartitionState } from './partition-state.ts';

/** The fields of a fetch request that are not specific to a partition. */
export type FetchTerms = Pick<broker.FetchRequest, 'maxWaitMs' | 'minBytes' | 'maxBytes' | 'isolationLevel'>;

export interface FetchLaneEvents<K, V> {
  nowMs(): number;
  onResponse(lane: FetchLane<K, V>, response: broker.FetchResponse): void;
  onWritable(): void;
  /** The stream has ended, and the fetch session with it. */
  onBroken(lane: FetchLane<K, V>, error: KafkaError): void;
}

/**
 * The Fetch stream to one broker. The stream is the fetch session. A partition stays in the session until a response
 * returns records or an error for it, so a request contains only changes. One fetch is in flight at a time. Partitions
 * that are added in the meantime are announced in a request that has no response.
 */
export class FetchLane<K, V> implements FetchSession<K, V> {
  readonly brokerId: number;
  readonly link: BrokerLink;
  readonly #events: FetchLaneEvents<K, V>;
  readonly #partitions = new Set<PartitionState<K, V>>();
  /** Partitions that were added to the session but not yet sent to the broker. */
  readonly #added = new Set<PartitionState<K, V>>();
  readonly #forgotten = new Map<string, broker.ForgottenPartition>();
  readonly #stream: BrokerStream<broker.FetchRequest, broker.FetchResponse>;
  readonly #size = new TransferSize('fetch');
  #open: PendingRequest | undefined;
  /** For how long the last response was due. */
  #previousDelayMs = 0;

  constructor(brokerId: number, link: BrokerLink, events: FetchLaneEvents<K, V>) {
    this.brokerId = brokerId;
    this.link = link;
    this.#events = events;
    this.#stream = new BrokerStream(this, brokerMethods.fetch, {
      onResponse: (response) => this.#onResponse(response),
      onWritable: () => events.onWritable(),
      onBroken: (error) => this.#onBroken(error),
    });
  }

  get openFetch(): PendingRequest | undefined {
    return this.#open;
  }

  get isOpen(): boolean {
    return this.#stream.isOpen;
  }

  /** Whether a fetch is due, because the session has partitions and no fetch is in flight. */
  get isIdle(): boolean {
    return this.isOpen && this.#open === undefined && this.#partitions.size > 0;
  }

  get partitions(): ReadonlySet<PartitionState<K, V>> {
    return this.#partitions;
  }

  /** Adds a partition, starting at its fetch offset. The next `fetch` or `sendChanges` notifies the broker. */
  add(state: PartitionState<K, V>): void {
    this.#partitions.add(state);
    this.#added.add(state);
    state.session = this;
  }

  /** Called when a response has removed the partition from the session. */
  remove(state: PartitionState<K, V>): void {
    this.#partitions.delete(state);
    state.leaveSession();
  }

  /** Removes a partition that is no longer fetched from this broker. The next request notifies the broker. */
  forget(state: PartitionState<K, V>): void {
    const { topic, partition } = state;
    this.remove(state);
    if (!this.#added.delete(state)) this.#forgotten.set(partitionKey(topic, partition), { topic, partition });
  }

  /** `onWritable` or `onBroken` reports the result. Returns the wait for it. */
  ensureOpen(nowMs: number): PendingRequest {
    this.#stream.ensureOpen();
    return this.#stream.wait(nowMs, this.#previousDelayMs);
  }

  /** Sends a fetch, which is too small to wait for a slow stream to drain. Returns the time of its first check. */
  fetch(timeoutMs: number, terms: FetchTerms, position: (of: PartitionState<K, V>) => broker.PartitionFetch): number {
    const wait = { heldMs: terms.maxWaitMs, previousDelayMs: this.#previousDelayMs, timeoutMs, stream: this.#stream };
    const pending = new PendingRequest(this.#events.nowMs(), wait);
    this.#open = pending;
    this.#send(true, { ...terms, maxBytes: Math.min(terms.maxBytes, terms.minBytes + this.#size.bytesMax) }, position);
    return pending.nextCheckMs;
  }

  /** Sends the added and removed partitions while a fetch is in flight. */
  sendChanges(terms: FetchTerms, position: (state: PartitionState<K, V>) => broker.PartitionFetch): void {
    if (this.#added.size > 0 || this.#forgotten.size > 0) this.#send(false, terms, position);
  }

  /** Closes an unresponsive connection. */
  reset(): void {
    this.#stream.reset();
  }

  #send(wantData: boolean, terms: FetchTerms, position: (state: PartitionState<K, V>) => broker.PartitionFetch): void {
    const forgotten = [...this.#forgotten.values()];
    const partitions = [...this.#added].map(position);
    this.#forgotten.clear();
    this.#added.clear();
    this.#stream.send({ wantData, ...terms, forgotten, partitions });
  }

  #onResponse(response: broker.FetchResponse): void {
    this.#previousDelayMs = this.#open?.delayAt(this.#events.nowMs()) ?? 0;
    let bytes = 0;
    for (const { records } of response.partitions) for (const batches of records) bytes += batches.length;
    this.#size.record(bytes, this.#previousDelayMs);
    this.#open = undefined;
    this.link.confirm();
    this.#events.onResponse(this, response);
    this.link.checkRole(response);
  }

  #onBroken(error: KafkaError): void {
    this.#open = undefined;
    for (const state of this.#partitions) state.leaveSession();
    this.#size.reset();
    this.#partitions.clear();
    this.#added.clear();
    this.#forgotten.clear();
    this.#events.onBroken(this, error);
  }
}
