import type { Compression } from '@naru/record';
import type { ResetPolicy } from '../config.ts';
import type { ConsumerRecord } from '../consumer-record.ts';
import type { KafkaError } from '../errors.ts';
import type { FetchedData } from './fetched-data.ts';
import type { PartitionActivity } from './partition-activity.ts';
import { type Delivery, type Finishing, type Mark, PartitionProgress } from './partition-progress.ts';
import { ReadReplica } from './read-replica.ts';

export type OpenDelivery<K, V> = Delivery<K, V, PartitionState<K, V>>;

const implicit: Finishing = { mode: 'implicit', onAwaited() {}, onSettled() {} };

/** The fetch session that contains a partition. */
export interface FetchSession<K, V> {
  forget(state: PartitionState<K, V>): void;
}

/** The progress of a partition in a topic that has been replaced by another topic of the same name. */
export interface FormerTopic {
  readonly topicId: string;
  /** The offset after the last record that was returned to the application. */
  readonly delivered: number;
  /** The first record that was not processed; undefined if there was no position. */
  readonly resume: Mark | undefined;
}

/**
 * The state of one assigned partition. `fetchOffset` advances as responses arrive, `readOffset` as they are decoded,
 * and `position` as records leave the buffer for `progress`. Responses wait in `buffered`, and records in `decoded`.
 */
export class PartitionState<K, V> {
  readonly topic: string;
  readonly partition: number;
  /** The topic to which the offsets refer; empty until the metadata has it. */
  topicId = '';
  /** The origin of the position. Only `leader` proves that the position belongs to the topic with this id. */
  source: 'application' | 'group' | 'leader' = 'application';
  former: FormerTopic | undefined;
  /** Offset of the next record to decode. */
  readOffset = -1;
  /** The leader epoch of the record before `readOffset`; -1 if unknown. */
  readEpoch = -1;
  /** Records that are deserialized and not open yet, in the order of offsets. */
  decoded: ConsumerRecord<K, V>[] = [];
  /** An asynchronous deserializer is working on the record at `readOffset`. */
  isDecoding = false;
  /** The current call of the application comes from a deserializer or its error handler. */
  isInDeserializer = false;
  /**
   * No record from this offset up to the position was returned or passed by a seek. That range holds only transaction
   * markers, aborted records, skipped records and gaps.
   */
  skippedFrom = -1;
  /** Whether the application has received a record or has moved the position. */
  isTouched = false;
  fetchOffset = -1;
  /** The leader epoch of the record before the fetch offset; -1 if unknown. */
  fetchEpoch = -1;
  /** When set, the position must be looked up first. */
  reset: ResetPolicy | undefined;
  /** The group's committed offset was requested. Nothing is fetched before it arrives. */
  isAwaitingCommitted = false;
  /** The start offset if the group has no committed offset. If undefined, `auto.offset.reset` applies. */
  startWithoutOffset: number | undefined;
  /** While records from `startWithoutOffset` up to this offset are repeated, only a new commit among them applies. */
  repeatedUpTo: number | undefined;
  readonly progress: PartitionProgress<K, V, PartitionState<K, V>>;
  /** The last committed offset that is known; -1 when there is none. */
  committed = -1;
  committedMetadata: string | undefined;
  isPaused = false;
  isAssigned = true;
  /** The session that fetches the partition, from the moment it is added. */
  session: FetchSession<K, V> | undefined;
  readonly replica = new ReadReplica();
  /** The position is being looked up. */
  isInLookup = false;
  /** Incremented by every seek. The result of a lookup with an older generation is dropped. */
  generation = 0;
  readonly buffered: FetchedData<K, V>[] = [];
  highWatermark = -1;
  lastStableOffset = -1;
  logStartOffset = -1;
  /** The codec of the last compressed batch that was read. */
  compression: Compression = 'none';
  retryAtMs = 0;
  failedAttempts = 0;
  /** `fetchOffset` was out of range before, and the metadata has been refreshed since. */
  wasOutOfRange = false;
  /** The size of the buffered batches that have not been opened yet. */
  bufferedBytes = 0;
  #failure: KafkaError | undefined;
  /** Undefined once the partition has been revoked. */
  #activity: PartitionActivity<PartitionState<K, V>> | undefined;

  constructor(
    topic: string,
    partition: number,
    activity?: PartitionActivity<PartitionState<K, V>>,
    finishing = implicit,
  ) {
    this.progress = new PartitionProgress(this, finishing);
    this.topic = topic;
    this.partition = partition;
    this.#activity = activity;
  }

  /** Thrown by the next poll. */
  get failure(): KafkaError | undefined {
    return this.#failure;
  }

  set failure(failure: KafkaError | undefined) {
    this.#failure = failure;
    if (failure !== undefined) this.#activity?.readable.add(this);
  }

  /** Offset of the next record of the buffer. Valid only while `hasPosition`. */
  get position(): number {
    const first = this.decoded[0];
    return first === undefined ? this.readOffset : Number(first.offset);
  }

  /** The leader epoch at the position; -1 if unknown. */
  get positionEpoch(): number {
    return this.decoded[0]?.leaderEpoch ?? this.readEpoch;
  }

  /** Whether the position has moved over offsets that hold no record for the application. */
  get hasSkipped(): boolean {
    return this.hasPosition && this.position > this.skippedFrom;
  }

  /** Whether the position is known. */
  get hasPosition(): boolean {
    return this.reset === undefined && !this.isAwaitingCommitted;
  }

  /** `bytes` is negative when batches were decoded or discarded. */
  countBuffered(bytes: number): void {
    this.bufferedBytes += bytes;
    if (this.#activity !== undefined) this.#activity.bufferedBytes += bytes;
  }

  leaveSession(): void {
    this.session = undefined;
    this.#activity?.unfetched.add(this);
  }

  /** Number of records between `next` and the end of the readable records; undefined when it is unknown. */
  lag(isolationLevel: number): bigint | undefined {
    const end = isolationLevel === 1 ? this.lastStableOffset : this.highWatermark;
    if (end < 0 || !this.hasPosition) return undefined;
    return BigInt(Math.max(0, end - Number(this.progress.next.offset)));
  }

  /** Records up to `offset` were decoded or skipped. */
  advanceTo(offset: number, leaderEpoch: number): void {
    if (offset <= this.readOffset) return;
    this.readOffset = offset;
    this.readEpoch = leaderEpoch;
  }

  /** Called when the application has become responsible for committing the offsets before `offset`. */
  onTaken(offset: number): void {
    this.skippedFrom = Math.max(this.skippedFrom, offset);
    this.isTouched = true;
  }

  /** Takes back records that left the buffer but did not reach the application. The position returns to the first. */
  putBack(): void {
    const records = [...this.progress.open].flatMap((open) => open.removeWaiting());
    if (records.length === 0) return;
    this.decoded = [...records, ...this.decoded].sort((a, b) => Number(a.offset - b.offset));
    this.#activity?.readable.add(this);
  }

  /**
   * Fetches open records again, because the application may have changed them. `asksGroup` is for offsets that may have
   * been committed in a transaction, of which the consumer does not learn.
   */
  repeatFrom({ offset, leaderEpoch }: Mark, asksGroup = false): void {
    this.progress.discard();
    if (asksGroup) this.awaitCommitted(Number(offset), this.position);
    else this.seek(Number(offset), leaderEpoch);
  }

  /** Stops at the record that cannot be decoded. The records before it are still returned. */
  failAtReadOffset(failure: KafkaError): void {
    this.#forgetFetched();
    this.fetchOffset = this.readOffset;
    this.fetchEpoch = this.readEpoch;
    this.failure = failure;
  }

  /** Continues from `offset`. Buffered records and open fetches are discarded. */
  seek(offset: number, leaderEpoch = -1): void {
    this.#forget();
    this.isAwaitingCommitted = false;
    this.reset = undefined;
    this.readOffset = offset;
    this.readEpoch = leaderEpoch;
    this.fetchOffset = offset;
    this.fetchEpoch = leaderEpoch;
    this.skippedFrom = Math.max(this.skippedFrom, offset);
    this.progress.lastReceived = -1n;
    this.progress.forgetFrom(BigInt(offset));
    if (offset < (this.#activity?.pinned.get(this)?.offset ?? -1)) this.#activity?.pinned.delete(this);
  }

  /** Continues from the group's committed offset, or from this one if there is none. */
  awaitCommitted(startWithoutOffset: number | undefined, repeatedUpTo?: number): void {
    this.#forget();
    this.isAwaitingCommitted = true;
    this.startWithoutOffset = startWithoutOffset;
    this.repeatedUpTo = repeatedUpTo;
    this.reset = undefined;
  }

  /** Called when a fetch response arrives. */
  fetched(data: FetchedData<K, V>, nextOffset: number, leaderEpoch: number): void {
    this.buffered.push(data);
    this.countBuffered(data.remainingBytes);
    this.#activity?.readable.add(this);
    this.fetchOffset = nextOffset;
    this.fetchEpoch = leaderEpoch;
  }

  /** Called when the partition is revoked. Fetches and lookups in flight are ignored. */
  leave(): void {
    this.isAssigned = false;
    this.#forget();
    this.#activity?.delete(this);
    this.#activity = undefined;
  }

  /** Continues from the position that the policy determines, once it was looked up. */
  resetTo(policy: ResetPolicy): void {
    this.#forget();
    this.isAwaitingCommitted = false;
    this.reset = policy;
    this.readEpoch = -1;
    this.source = 'application';
  }

  /** Discards the committed and end offsets of a topic that no longer exists. */
  forgetProgress(): void {
    this.#activity?.pinned.delete(this);
    this.committed = -1;
    this.skippedFrom = -1;
    this.highWatermark = -1;
    this.lastStableOffset = -1;
    this.logStartOffset = -1;
  }

  /** Whether the application can have reached this offset only in the former topic. */
  isOfFormerTopic(offset: number): boolean {
    return offset <= (this.former?.delivered ?? -1) && !(this.hasPosition && offset <= this.position);
  }

  #forget(): void {
    this.generation++;
    this.decoded = [];
    this.#forgetFetched();
  }

  #forgetFetched(): void {
    this.isDecoding = false;
    this.session?.forget(this);
    this.isInLookup = false;
    this.buffered.length = 0;
    this.countBuffered(-this.bufferedBytes);
    this.failure = undefined;
    this.retryAtMs = 0;
    this.failedAttempts = 0;
    this.wasOutOfRange = false;
  }
}
