import { apis, type Decoded, errorCodes } from '@naru/kafka-protocol';
import type { broker, RpcError } from '@naru/rpc';
import type { Timer } from '@naru/runtime';
import { errorFromCode } from '../errors-from-wire.ts';
import { partitionKey } from '../topic-partition.ts';
import { namesById, nested, versionsFor } from './by-topic.ts';
import type { Throttle } from './throttles.ts';
import { TranslatedStream } from './translated-stream.ts';

const sideWaitMs = 20;
/** Leaves room below the size limit of a response. */
const fetchBytesMax = 67_108_864;
/** While the client is throttled, a fetch returns no records after at most this time, so that it does not time out. */
const throttledWaitMsMax = 1_000;
/** Position of the format's version, in batches and in the message sets before Kafka 0.11. */
const magicAt = 16;

type Fetched = Decoded<typeof apis.fetch.response.fields>['topics'][number]['partitions'][number];
type Results = Map<broker.PartitionFetch, broker.PartitionFetched>;

/**
 * Keeps the SDK's fetch session in the client, and reads its partitions with Fetch requests.
 *
 * No partition can be added to a fetch that is waiting at the broker, so a busy partition would have to wait for the
 * idle partitions whenever it returns to the session. Short fetches on a second connection therefore read that
 * partition until the main fetch completes.
 */
export class FetchStream extends TranslatedStream<broker.FetchRequest, broker.FetchResponse> {
  /**
   * A partition that returned records moves to the end, so that all partitions are served in turn within `maxBytes`.
   */
  readonly #session = new Map<string, broker.PartitionFetch>();
  /** The request that is waiting for its response. */
  #wanted: broker.FetchRequest | undefined;
  #inMainFetch: ReadonlySet<broker.PartitionFetch> | undefined;
  #isSideFetchOpen = false;
  readonly #arrived: Results[] = [];
  #throttledWait: Timer | undefined;

  get throttle(): Throttle | undefined {
    return this.pool.throttles.of(apis.fetch);
  }

  send(request: broker.FetchRequest): boolean {
    for (const { topic, partition } of request.forgotten) this.#session.delete(partitionKey(topic, partition));
    for (const one of request.partitions) this.#session.set(partitionKey(one.topic, one.partition), one);
    if (request.wantData) this.#wanted = request;
    queueMicrotask(() => this.#advance());
    return true;
  }

  protected override close(error: RpcError | undefined): void {
    this.#throttledWait?.cancel();
    super.close(error);
  }

  #advance(): void {
    const terms = this.#wanted;
    if (terms === undefined || this.events === undefined) return;
    const { throttle } = this;
    if (this.#arrived.length > 0) this.#deliver();
    else if (throttle !== undefined) this.#waitOut(throttle);
    else if (!this.#isSideFetchOpen) this.#startFetch(terms);
  }

  #waitOut({ untilMs }: Throttle): void {
    const { runtime, requestTimeoutMs } = this.pool.settings;
    const waitMs = Math.min(Math.ceil(untilMs - runtime.clock.monotonicMs()), throttledWaitMsMax, requestTimeoutMs / 2);
    this.#throttledWait ??= runtime.timers.after(waitMs, () => {
      this.#throttledWait = undefined;
      if (this.#wanted !== undefined) this.#deliver();
    });
  }

  #startFetch(terms: broker.FetchRequest): void {
    const inMainFetch = this.#inMainFetch;
    const isMain = inMainFetch === undefined;
    const partitions = [...this.#session.values()].filter((one) => !inMainFetch?.has(one));
    if (isMain) this.#inMainFetch = new Set(partitions);
    else if (partitions.length > 0) this.#isSideFetchOpen = true;
    else return;
    const maxWaitMs = isMain ? terms.maxWaitMs : Math.min(terms.maxWaitMs, sideWaitMs);
    this.#fetch({ ...terms, maxWaitMs, partitions }).then(
      (results) => {
        if (isMain) this.#inMainFetch = undefined;
        else this.#isSideFetchOpen = false;
        this.#arrived.push(results);
        this.#advance();
      },
      (error: unknown) => this.fail(error),
    );
  }

  #deliver(): void {
    const partitions: broker.PartitionFetched[] = [];
    for (const [asked, result] of this.#arrived.splice(0).flatMap((results) => [...results])) {
      const key = partitionKey(asked.topic, asked.partition);
      // The consumer has left this position meanwhile.
      if (this.#session.get(key) !== asked) continue;
      const isDeclined = result.errorCode !== 0 || result.preferredReadReplica !== undefined;
      if (isDeclined || result.diverging !== undefined || result.records.length > 0) this.#session.delete(key);
      partitions.push(result);
    }
    this.#wanted = undefined;
    this.events?.onMessage({ partitions });
  }

  async #fetch({ maxWaitMs, minBytes, maxBytes, isolationLevel, partitions }: broker.FetchRequest): Promise<Results> {
    const { requestTimeoutMs } = this.pool.settings;
    const topics = nested(partitions, (one) => ({ ...one, partitionMaxBytes: one.maxBytes }));
    const request = {
      maxWaitMs,
      minBytes,
      maxBytes: Math.min(maxBytes, fetchBytesMax),
      isolationLevel,
      // The rack applies to the whole request, so it is omitted if one partition must be read from its leader.
      rackId: partitions.every((one) => one.clientRack) ? (partitions[0]?.clientRack ?? '') : '',
      topics: topics.map((topic) => ({ ...topic, topic: topic.name })),
    };
    const limits = { timeoutMs: maxWaitMs + requestTimeoutMs };
    const response = await this.pool.use(limits, (connection) =>
      connection.call(apis.fetch, request, versionsFor(topics)),
    );
    if (response.errorCode !== 0) throw errorFromCode(response.errorCode, '');
    const names = namesById(topics);
    const byKey = new Map(partitions.map((one) => [partitionKey(one.topic, one.partition), one]));
    const results: Results = new Map();
    for (const topic of response.topics) {
      const name = topic.topic || (names.get(topic.topicId) ?? '');
      for (const fetched of topic.partitions) {
        const asked = byKey.get(partitionKey(name, fetched.partition));
        if (asked !== undefined) results.set(asked, resultOf(asked, fetched));
      }
    }
    return results;
  }
}

function resultOf({ topic, partition, fetchOffset }: broker.PartitionFetch, fetched: Fetched): broker.PartitionFetched {
  const { highWatermark, logStartOffset, lastStableOffset, currentLeader, divergingEpoch, records } = fetched;
  const isOldFormat = (records?.[magicAt] ?? 2) < 2;
  return {
    topic,
    partition,
    fetchOffset,
    errorCode: isOldFormat ? errorCodes.UNSUPPORTED_FOR_MESSAGE_FORMAT : fetched.errorCode,
    errorMessage: isOldFormat
      ? `offset ${fetchOffset} of ${topic}-${partition} has a format from before Kafka 0.11`
      : '',
    highWatermark,
    logStartOffset,
    lastStableOffset,
    leaderId: currentLeader?.leaderId ?? -1,
    leaderEpoch: currentLeader?.leaderEpoch ?? -1,
    diverging: divergingEpoch !== null && divergingEpoch.endOffset >= 0 ? divergingEpoch : undefined,
    records: records === null || records.length === 0 ? [] : [records],
    abortedTransactions: [...(fetched.abortedTransactions ?? [])],
    preferredReadReplica: fetched.preferredReadReplica >= 0 ? fetched.preferredReadReplica : undefined,
  };
}
