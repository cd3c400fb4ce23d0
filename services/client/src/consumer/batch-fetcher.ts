import { type broker, brokerMethods, type RpcChannel } from '@naru/rpc';
import { afterPeerTimeout, releaseBytes, retainBytes } from '@naru/runtime';
import type { Cluster } from '../cluster/cluster.ts';
import { DisconnectError, TimeoutError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type { TopicPartition } from '../topic-partition.ts';

export interface BatchRequest extends TopicPartition {
  /** An offset that is already readable. */
  readonly offset: number;
  readonly maxBytes: number;
  readonly isReadCommitted: boolean;
  /** On the monotonic clock. The default follows from `default.api.timeout.ms`. */
  readonly deadlineMs?: number;
}

export interface FetchedBatches {
  readonly records: readonly Uint8Array[];
  readonly abortedTransactions: readonly { readonly producerId: number; readonly firstOffset: number }[];
}

/**
 * Reads batches from their leader, for tools that inspect a log. Unlike a consumer, it returns markers and aborted
 * batches, does not read ahead, and reuses its buffers.
 */
export class BatchFetcher {
  readonly #cluster: Cluster;

  /** @internal Created by `Client`. */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** The bytes are valid until `use` has finished. */
  async read<Result>(request: BatchRequest, use: (fetched: FetchedBatches) => Promise<Result>): Promise<Result> {
    const { topic, partition } = request;
    const { calls, config, metadata } = this.#cluster;
    const deadlineMs = request.deadlineMs ?? this.#cluster.nowMs() + config['default.api.timeout.ms'];
    await metadata.topic(topic, deadlineMs);
    const fetched = await calls.exchange(
      'Fetch',
      (image) => image.brokers.get(metadata.partition(topic, partition)?.leaderId ?? -1),
      (channel, { timeoutMs = config['request.timeout.ms'], signal }) =>
        this.#fetch(channel, request, timeoutMs, signal),
      {
        deadlineMs,
        check: ({ errorCode, errorMessage }) =>
          errorCode === 0 ? undefined : errorFromCode(errorCode, errorMessage, { topic, partition }),
      },
    );
    try {
      return await use(fetched);
    } finally {
      for (const bytes of fetched.records) releaseBytes(bytes);
    }
  }

  close(): Promise<void> {
    return this.#cluster.close();
  }

  #fetch(
    channel: RpcChannel,
    request: BatchRequest,
    timeoutMs: number,
    signal?: AbortSignal,
  ): Promise<broker.PartitionFetched> {
    const { topic, partition, offset: fetchOffset, maxBytes } = request;
    const topicId = this.#cluster.metadata.image.topics.get(topic)?.topicId ?? '';
    return new Promise((resolve, reject) => {
      const stream = channel.open(brokerMethods.fetch);
      const timer = afterPeerTimeout(this.#cluster.runtime.timers, timeoutMs, () => {
        reject(new TimeoutError(`${topic}-${partition} returned no records at offset ${fetchOffset}`));
        stream.fail();
      });
      signal?.addEventListener('abort', () => stream.fail(), { once: true });
      stream.handle({
        borrowsMessages: true,
        onMessage: ({ partitions: [fetched] }) => {
          for (const bytes of fetched?.records ?? []) retainBytes(bytes);
          if (fetched !== undefined) resolve(fetched);
          stream.end();
        },
        onClose: (error) => {
          timer.cancel();
          reject(error ?? new DisconnectError(`the fetch of ${topic}-${partition} ended without records`));
        },
      });
      stream.send({
        wantData: true,
        maxWaitMs: Math.ceil(timeoutMs),
        minBytes: 1,
        maxBytes,
        isolationLevel: request.isReadCommitted ? 1 : 0,
        forgotten: [],
        partitions: [
          { topic, topicId, partition, fetchOffset, currentLeaderEpoch: -1, lastFetchedEpoch: -1, maxBytes },
        ],
      });
    });
  }
}
