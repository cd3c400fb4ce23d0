import { errorCodes } from '@naru/kafka-protocol';
import { peerMethods, RpcError, type shareState, type UnaryMethod } from '@naru/rpc';
import { groupBy, soon } from '@naru/runtime';
import { offsetsTopic } from '../groups/coordinator/offsets-topic.ts';
import { supports } from '../metadata/features.ts';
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
    load(request: shareState.LoadShareStatesRequest): Promise<shareState.LoadShareStatesResponse>;
    write(request: shareState.WriteShareStateRequest): Promise<shareState.WriteShareStateResponse>;
  };
}

interface Pending<Request, Result> {
  readonly shard: number;
  readonly request: Request;
  readonly resolve: (result: Result) => void;
}

type PendingLoad = Pending<shareState.LoadShareStateRequest, shareState.LoadShareStateResponse | undefined>;
type PendingWrite = Pending<shareState.ShareStateWrite, number>;

/** The loads for one partition of the coordinator. */
interface Line {
  readonly running: Set<() => void>;
  readonly waiting: Set<() => void>;
}

const callTimeoutMs = 6_000;
/** A load takes some kilobytes until it ends, and thousands of share partitions can open in one turn. */
const loadsPerShardMax = 64;
const warningIntervalMs = 10_000;

/**
 * Sends single attempts to group coordinators on behalf of the share partitions that this broker leads. Simultaneous
 * loads for one partition of the coordinator share a call, and so do writes.
 */
export class CoordinatorLinks {
  readonly #options: CoordinatorLinksOptions;
  readonly #addLoad = collector<PendingLoad>((shard, loads) => this.#sendLoads(shard, loads));
  readonly #addWrite = collector<PendingWrite>((shard, writes) => this.#sendWrites(shard, writes));
  readonly #lines: Line[] = [];
  /** A load stays in its line, although the shard of a group changes when `__consumer_offsets` is created. */
  readonly #lineOf = new Map<() => void, Line>();
  #warnedMs = Number.NEGATIVE_INFINITY;

  constructor(options: CoordinatorLinksOptions) {
    this.#options = options;
  }

  /** Resolves with undefined if the coordinator cannot be reached. */
  load(request: shareState.LoadShareStateRequest): Promise<shareState.LoadShareStateResponse | undefined> {
    return new Promise((resolve) => this.#addLoad({ shard: this.#shardOf(request.key), request, resolve }));
  }

  /** Returns false if the load must wait for its turn, at which `wake` is called. `endLoad` must follow either way. */
  beginLoad(key: shareState.SharePartitionKey, wake: () => void): boolean {
    let line = this.#lineOf.get(wake);
    if (line === undefined) {
      const shard = this.#shardOf(key);
      line = this.#lines[shard] ?? { running: new Set(), waiting: new Set() };
      this.#lines[shard] = line;
      this.#lineOf.set(wake, line);
      (line.running.size < loadsPerShardMax ? line.running : line.waiting).add(wake);
    }
    return line.running.has(wake);
  }

  endLoad(wake: () => void): void {
    const line = this.#lineOf.get(wake);
    this.#lineOf.delete(wake);
    line?.waiting.delete(wake);
    const [next] = line?.running.delete(wake) ? line.waiting : [];
    if (next === undefined) return;
    line?.waiting.delete(next);
    line?.running.add(next);
    next();
  }

  /** All share partitions of a coordinator fail together, and one of them tells the log. */
  mayWarn(nowMs: number): boolean {
    if (nowMs - this.#warnedMs < warningIntervalMs) return false;
    this.#warnedMs = nowMs;
    return true;
  }

  /** Resolves with an error code. */
  write(request: shareState.ShareStateWrite): Promise<number> {
    return new Promise((resolve) => this.#addWrite({ shard: this.#shardOf(request.key), request, resolve }));
  }

  async #sendLoads(shard: number, pending: readonly PendingLoad[]): Promise<void> {
    const { publisher, local, brokerId } = this.#options;
    const coordinator = publisher.image.brokers.get(this.#leaderOf(shard));
    if (coordinator !== undefined && coordinator.id !== brokerId && !supports(coordinator.features, 'shared_loads')) {
      for (const { request, resolve } of pending)
        void this.#call(shard, peerMethods.loadShareState, request).then(resolve);
      return;
    }
    const request = { loads: pending.map((one) => one.request) };
    const { results = [] } =
      (await this.#call(shard, peerMethods.loadShareStates, request, () => local.load(request))) ?? {};
    for (const [i, one] of pending.entries()) {
      if (i < results.length || results.length === 0) one.resolve(results[i]);
      else this.#addLoad(one);
    }
  }

  async #sendWrites(shard: number, pending: readonly PendingWrite[]): Promise<void> {
    const request = { writes: pending.map((one) => one.request) };
    const response = await this.#call(shard, peerMethods.writeShareState, request, () =>
      this.#options.local.write(request),
    );
    for (const [i, { resolve }] of pending.entries()) resolve(response?.errorCodes[i] ?? errorCodes.NETWORK_EXCEPTION);
  }

  #shardOf(key: shareState.SharePartitionKey | undefined): number {
    const count = this.#options.publisher.image.topics.get(offsetsTopic)?.partitions.length;
    return partitionOf(key?.groupId ?? '', count || 1);
  }

  #leaderOf(shard: number): number {
    return this.#options.publisher.image.topics.get(offsetsTopic)?.partitions[shard]?.state?.leader ?? noLeader;
  }

  async #call<Request, Response>(
    shard: number,
    method: UnaryMethod<Request, Response>,
    request: Request,
    callLocally?: () => Promise<Response>,
  ): Promise<Response | undefined> {
    const { brokerId, peers } = this.#options;
    const leader = this.#leaderOf(shard);
    const hasRole = (): boolean => this.#leaderOf(shard) === leader;
    try {
      if (callLocally !== undefined && leader === brokerId) return await callLocally();
      return await peers.call(leader, method, request, callTimeoutMs, hasRole);
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      return undefined;
    }
  }
}

/** Returns a function that collects items until the current event has been handled, and then sends them by shard. */
function collector<Item extends { readonly shard: number }>(
  send: (shard: number, items: readonly Item[]) => Promise<void>,
): (item: Item) => void {
  const items: Item[] = [];
  const flush = (): void => {
    for (const [shard, own] of groupBy(items.splice(0), (one) => one.shard)) void send(shard, own);
  };
  return (item) => {
    if (items.push(item) === 1) soon(flush);
  };
}
