import { apis, type Decoded, errorCodes } from '@naru/kafka-protocol';
import type { broker, RpcError } from '@naru/rpc';
import type { Timer } from '@naru/runtime';
import { errorFromCode } from '../errors-from-wire.ts';
import { partitionKey } from '../topic-partition.ts';
import { namesById, nested, versionsFor } from './by-topic.ts';
import { type FetchPlan, IncrementalFetch, type Positions, withoutSession } from './incremental-fetch.ts';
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
  #inMainFetch: Positions | undefined;
  readonly #incremental = new IncrementalFetch();
  /** The offsets that the main fetch last reported for each of its partitions. */
  readonly #reported = new Map<string, Fetched>();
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
    const positions = new Map(this.#session);
    for (const [key, one] of inMainFetch ?? []) if (positions.get(key) === one) positions.delete(key);
    if (isMain) this.#inMainFetch = positions;
    else if (positions.size > 0) this.#isSideFetchOpen = true;
    else return;
    const maxWaitMs = isMain ? terms.maxWaitMs : Math.min(terms.maxWaitMs, sideWaitMs);
    this.#fetch({ ...terms, maxWaitMs }, positions, isMain).then(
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

  async #fetch(terms: broker.FetchRequest, positions: Positions, isMain: boolean): Promise<Results> {
    const { maxWaitMs, minBytes, maxBytes, isolationLevel } = terms;
    const { requestTimeoutMs } = this.pool.settings;
    const plan = isMain ? this.#incremental.plan(positions) : withoutSession(positions);
    const partitions = [...positions.values()];
    // The version and the topic names of the response also depend on the partitions that are not listed.
    const allTopics = nested(partitions, () => undefined);
    const topics = nested(plan.listed, ({ partition, currentLeaderEpoch, fetchOffset, lastFetchedEpoch, maxBytes }) => {
      return { partition, currentLeaderEpoch, fetchOffset, lastFetchedEpoch, partitionMaxBytes: maxBytes };
    });
    const request = {
      sessionId: plan.sessionId,
      sessionEpoch: plan.sessionEpoch,
      forgottenTopics: nested(plan.forgotten, (one) => one.partition).map((topic) => ({ ...topic, topic: topic.name })),
      maxWaitMs,
      minBytes,
      maxBytes: Math.min(maxBytes, fetchBytesMax),
      isolationLevel,
      // The rack applies to the whole request, so it is omitted if one partition must be read from its leader.
      rackId: partitions.every((one) => one.clientRack) ? (partitions[0]?.clientRack ?? '') : '',
      topics: topics.map((topic) => ({ ...topic, topic: topic.name })),
    };
    let receivedBytes = 0;
    const limits = { timeoutMs: maxWaitMs + requestTimeoutMs, receivedBytes: () => receivedBytes };
    const response = await this.pool.use(limits, (connection) => {
      connection.onReceived = (bytes) => {
        receivedBytes += bytes;
        this.receivedBytes += bytes;
      };
      return connection.call(apis.fetch, request, versionsFor(allTopics));
    });
    if (isMain) this.#incremental.onResponse(response);
    const results: Results = new Map();
    // The broker has lost the session, so the next fetch lists all partitions.
    if (response.errorCode !== 0 && plan.sessionEpoch > 0) return results;
    if (response.errorCode !== 0) throw errorFromCode(response.errorCode, '');
    if (plan.sessionEpoch === 0) this.#reported.clear();
    const names = namesById(allTopics);
    for (const topic of response.topics) {
      const name = topic.topic || (names.get(topic.topicId) ?? '');
      for (const fetched of topic.partitions) {
        const key = partitionKey(name, fetched.partition);
        const asked = positions.get(key);
        if (asked === undefined) continue;
        results.set(asked, resultOf(asked, fetched));
        if (plan.sessionEpoch >= 0) this.#reported.set(key, { ...fetched, records: null });
      }
    }
    if (plan.sessionEpoch > 0) this.#addUnchanged(plan, results);
    return results;
  }

  /** The broker omits a partition whose offsets have not changed, but one that was assigned again needs them. */
  #addUnchanged({ listed, forgotten }: FetchPlan, results: Results): void {
    for (const { topic, partition } of forgotten) this.#reported.delete(partitionKey(topic, partition));
    for (const asked of listed) {
      const last = results.has(asked) ? undefined : this.#reported.get(partitionKey(asked.topic, asked.partition));
      if (last?.errorCode !== 0) continue;
      results.set(asked, resultOf(asked, { ...last, divergingEpoch: null, preferredReadReplica: -1 }));
    }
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
