import { apis, type Decoded } from '@naru/kafka-protocol';
import { ackTypes, type groups, type RpcError, type shares } from '@naru/rpc';
import type { Timer } from '@naru/runtime';
import { partitionKey } from '../topic-partition.ts';
import { nested } from './by-topic.ts';
import { withMessage } from './calls/translation.ts';
import type { KafkaConnection } from './connection.ts';
import type { Throttle } from './throttles.ts';
import { TranslatedStream } from './translated-stream.ts';

/**
 * A waiting fetch delays the acknowledgements behind it, and no request waits for records without acquiring them. The
 * stream therefore polls at this interval.
 */
const pollMs = 100;
/** Kafka serves one fetch of a partition at a time, so a fetch that cannot wait would often return nothing. */
const waitMsMin = 5;
const kafkaTypes: Readonly<Record<number, number>> = {
  [ackTypes.return]: ackTypes.release,
  [ackTypes.deadLettered]: ackTypes.reject,
};

type Response = Decoded<typeof apis.shareFetch.response.fields> | Decoded<typeof apis.shareAcknowledge.response.fields>;

/** Implements a share session with ShareFetch and ShareAcknowledge requests, one at a time on one connection. */
export class ShareStream extends TranslatedStream<shares.ShareFetchRequest, shares.ShareFetchResponse> {
  /** The partitions that the next fetch adds to the session or removes from it. */
  readonly #changes = new Map<string, { topic: ''; topicId: string; partition: number; isAdded: boolean }>();
  #start: shares.ShareSessionStart | undefined;
  #connection: KafkaConnection | undefined;
  #epoch = 0;
  #lastCall: Promise<void> = Promise.resolve();
  /** A demand for no records. */
  #watch: { readonly requestId: number; readonly timer: Timer } | undefined;

  get throttle(): Throttle | undefined {
    return this.pool.throttles.of(apis.shareFetch);
  }

  send({ start, requestId, added, forgotten, acknowledgements, demand }: shares.ShareFetchRequest): boolean {
    this.#start ??= start;
    this.#change(forgotten, false);
    this.#change(added, true);
    if (acknowledgements.length > 0) this.#enqueue((to) => this.#acknowledge(to, requestId, acknowledgements));
    if (demand === undefined) return true;
    this.#endWatch();
    if (demand.maxRecords > 0) this.#enqueue((to) => this.#fetch(to, requestId, demand));
    else {
      const timer = this.pool.settings.runtime.timers.after(Math.min(pollMs, demand.maxWaitMs), () => this.#endWatch());
      this.#watch = { requestId, timer };
    }
    return true;
  }

  override end(): void {
    this.#enqueue(async (connection) => {
      const request = { ...this.#start, shareSessionEpoch: -1, topics: [] };
      if (this.#epoch > 0) await connection.call(apis.shareAcknowledge, request);
      super.end();
    });
  }

  protected override close(error: RpcError | undefined): void {
    this.#watch?.timer.cancel();
    super.close(error);
  }

  #change(topics: readonly Omit<groups.MemberPartitions, 'topic'>[], isAdded: boolean): void {
    for (const { topicId, partitions } of topics) {
      for (const partition of partitions) {
        this.#changes.set(partitionKey(topicId, partition), { topic: '', topicId, partition, isAdded });
      }
    }
  }

  #endWatch(): void {
    if (this.#watch === undefined) return;
    const { requestId, timer } = this.#watch;
    const empty = { errorCode: 0, errorMessage: '', partitions: [], lockDurationMs: 0 };
    this.#watch = undefined;
    timer.cancel();
    queueMicrotask(() => this.events?.onMessage({ ...empty, requestId, isDelivery: true, hasMore: true }));
  }

  #enqueue(call: (connection: KafkaConnection) => Promise<void>): void {
    const run = async (): Promise<void> => {
      if (this.#connection === undefined) {
        this.#connection = await this.pool.take();
        this.#connection.onReceived = (bytes) => {
          this.receivedBytes += bytes;
        };
        void this.#connection.ended.then((reason) => this.fail(reason));
      }
      await this.pool.authenticateIfDue(this.#connection);
      await call(this.#connection);
    };
    this.#lastCall = this.#lastCall.then(run).catch((error: unknown) => this.fail(error));
  }

  #nextInSession(): { readonly shareSessionEpoch: number } {
    const shareSessionEpoch = this.#epoch;
    this.#epoch = (shareSessionEpoch % 0x7fffffff) + 1;
    return { ...this.#start, shareSessionEpoch };
  }

  async #acknowledge(to: KafkaConnection, id: number, all: shares.SharePartitionAcknowledgements[]): Promise<void> {
    const named = all.map((one) => ({ ...one, topic: '' }));
    const topics = nested(named, ({ partition, ranges }) => ({
      partitionIndex: partition,
      batches: ranges.map((range) => ({
        ...range,
        acknowledgeTypes: [kafkaTypes[range.type] ?? range.type],
        hasLetters: range.type === ackTypes.deadLettered,
      })),
    }));
    const isRenewAck = all.some(({ ranges }) => ranges.some(({ type }) => type === ackTypes.renew));
    this.#respond(id, false, await to.call(apis.shareAcknowledge, { ...this.#nextInSession(), isRenewAck, topics }));
  }

  async #fetch(to: KafkaConnection, id: number, demand: shares.ShareDemand): Promise<void> {
    const added = [...this.#changes.values()].filter(({ isAdded }) => isAdded);
    const forgotten = [...this.#changes.values()].filter(({ isAdded }) => !isAdded && this.#epoch > 0);
    this.#changes.clear();
    const request = {
      ...this.#nextInSession(),
      ...demand,
      maxWaitMs: Math.max(waitMsMin, Math.min(pollMs, demand.maxWaitMs)),
      minBytes: 1,
      batchSize: demand.maxRecords,
      shareAcquireMode: 1,
      topics: nested(added, ({ partition }) => ({ partitionIndex: partition, batches: [] })),
      forgottenTopics: nested(forgotten, ({ partition }) => partition),
    };
    this.#respond(id, true, await to.call(apis.shareFetch, request, { min: 2 }));
  }

  #respond(requestId: number, isDelivery: boolean, response: Response): void {
    const partitions = response.responses.flatMap(({ topicId, partitions: results }) =>
      results.map((one) => {
        const { partitionIndex: partition, records, acquiredRecords } = { records: null, acquiredRecords: [], ...one };
        if (isDelivery && one.errorCode !== 0) this.#change([{ topicId, partitions: [partition] }], false);
        const acquired = acquiredRecords.map((range) => ({ ...range, isSuspect: false, isExhausted: false }));
        const content = { acquired, records: records ? [records] : [] };
        return { ...withMessage(one), ...one.currentLeader, topicId, partition, ...content };
      }),
    );
    const hasMore = partitions.some(({ acquired }) => acquired.length > 0);
    const lockDurationMs = response.acquisitionLockTimeoutMs;
    this.events?.onMessage({ ...withMessage(response), requestId, isDelivery, partitions, lockDurationMs, hasMore });
  }
}
