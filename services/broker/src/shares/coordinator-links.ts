import { errorCodes } from '@naru/kafka-protocol';
import { peerMethods, RpcError, type shareState, type UnaryMethod } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import { offsetsTopic } from '../groups/coordinator/offsets-topic.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { noLeader } from '../metadata/partition-state.ts';
import type { PeerChannels } from '../replication/peer-channels.ts';
import { partitionOf } from '../state-topics/key-partition.ts';

export interface CoordinatorLinksOptions {
  readonly brokerId: number;
  readonly publisher: MetadataPublisher;
  readonly peers: PeerChannels;
  /** The group coordinator of this broker. */
  readonly local: {
    load(request: shareState.LoadShareStateRequest): Promise<shareState.LoadShareStateResponse>;
    write(request: shareState.WriteShareStateRequest): Promise<shareState.WriteShareStateResponse>;
  };
}

interface PendingWrite {
  readonly shard: number;
  readonly write: shareState.ShareStateWrite;
  readonly resolve: (errorCode: number) => void;
}

const callTimeoutMs = 6_000;
/** A load takes some kilobytes until it ends, and thousands of share partitions can open in one turn. */
const loadsPerShardMax = 64;
const warningIntervalMs = 10_000;

/** Sends single attempts to group coordinators on behalf of the share partitions that this broker leads. */
export class CoordinatorLinks {
  readonly #options: CoordinatorLinksOptions;
  readonly #pending: PendingWrite[] = [];
  readonly #loads: { running: Set<() => void>; waiting: Set<() => void> }[] = [];
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(options: CoordinatorLinksOptions) {
    this.#options = options;
  }

  /** Resolves with undefined if the coordinator cannot be reached. */
  load(request: shareState.LoadShareStateRequest): Promise<shareState.LoadShareStateResponse | undefined> {
    return this.#call(this.#shardOf(request.key), peerMethods.loadShareState, request, () =>
      this.#options.local.load(request),
    );
  }

  /** Returns false if the load must wait for its turn, at which `wake` is called. `endLoad` must follow either way. */
  beginLoad(key: shareState.SharePartitionKey, wake: () => void): boolean {
    const shard = this.#shardOf(key);
    this.#loads[shard] ??= { running: new Set(), waiting: new Set() };
    const { running, waiting } = this.#loads[shard];
    (running.has(wake) || running.size < loadsPerShardMax ? running : waiting).add(wake);
    return running.has(wake);
  }

  /** Searches all shards, because that of a group changes when `__consumer_offsets` is created. */
  endLoad(wake: () => void): void {
    for (const { running, waiting } of Object.values(this.#loads)) {
      waiting.delete(wake);
      const [next] = running.delete(wake) ? waiting : [];
      if (next === undefined) continue;
      waiting.delete(next);
      running.add(next);
      next();
    }
  }

  /** All share partitions of a coordinator fail together, and one of them tells the log. */
  mayWarn(nowMs: number): boolean {
    if (nowMs - this.#warnedMs < warningIntervalMs) return false;
    this.#warnedMs = nowMs;
    return true;
  }

  /** Simultaneous writes to one partition of the coordinator share a call. Resolves with an error code. */
  write(write: shareState.ShareStateWrite): Promise<number> {
    return new Promise((resolve) => {
      if (this.#pending.push({ shard: this.#shardOf(write.key), write, resolve }) > 1) return;
      queueMicrotask(() => {
        for (const [shard, writes] of groupBy(this.#pending.splice(0), (one) => one.shard))
          void this.#send(shard, writes);
      });
    });
  }

  async #send(shard: number, pending: readonly PendingWrite[]): Promise<void> {
    const request = { writes: pending.map(({ write }) => write) };
    const response = await this.#call(shard, peerMethods.writeShareState, request, () =>
      this.#options.local.write(request),
    );
    for (const [i, { resolve }] of pending.entries()) resolve(response?.errorCodes[i] ?? errorCodes.NETWORK_EXCEPTION);
  }

  #shardOf(key: shareState.SharePartitionKey | undefined): number {
    const count = this.#options.publisher.image.topics.get(offsetsTopic)?.partitions.length;
    return partitionOf(key?.groupId ?? '', count || 1);
  }

  async #call<Request, Response>(
    shard: number,
    method: UnaryMethod<Request, Response>,
    request: Request,
    callLocally: () => Promise<Response>,
  ): Promise<Response | undefined> {
    const { publisher, brokerId, peers } = this.#options;
    const leaderNow = (): number =>
      publisher.image.topics.get(offsetsTopic)?.partitions[shard]?.state?.leader ?? noLeader;
    const leader = leaderNow();
    const hasRole = (): boolean => leaderNow() === leader;
    try {
      return await (leader === brokerId ? callLocally() : peers.call(leader, method, request, callTimeoutMs, hasRole));
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      return undefined;
    }
  }
}
