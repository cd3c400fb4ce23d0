import type { LeaderConfirmation } from '../replication/leader-confirmation.ts';
import type { Partition } from '../replication/partition.ts';

interface Shard {
  readonly partition: Partition;
  readonly leaderEpoch: number;
  readonly isActive: boolean;
}

interface ActiveShards {
  readonly active: readonly Shard[];
  find(key: string): { readonly ok: true; readonly shard: Shard } | { readonly ok: false };
}

/**
 * - confirmed: no shard that the response may come from had a successor when the request arrived.
 * - replaced: one of them may have had a successor.
 * - elsewhere: this broker has no shard for a key, so that part of the response comes from its metadata.
 */
export type Verdict = 'confirmed' | 'replaced' | 'elsewhere';

export interface ConfirmationOptions<Response> {
  /**
   * Selects frequent responses without a write. They are confirmed only while the broker may miss elections, because
   * the cluster notifies any other broker of its successor.
   */
  readonly isFrequent?: ((response: Response) => boolean) | undefined;
}

interface Start {
  readonly shard: Shard;
  readonly logEndOffset: number;
}

/** For a longer list, it is cheaper to confirm all shards than to look up each key. */
const keysMax = 100;

/**
 * Keeps a replaced coordinator of any kind from responding with its outdated state (row 65). Every request to a
 * coordinator passes through here. A write costs nothing extra: the leadership is proven once the followers have
 * replicated a record that was appended after the request arrived.
 */
export class ShardConfirmation {
  readonly #shards: ActiveShards;
  readonly #leaders: LeaderConfirmation;

  constructor(shards: ActiveShards, leaders: LeaderConfirmation) {
    this.#shards = shards;
    this.#leaders = leaders;
  }

  /** Runs a request for these groups, transactional ids or topics, and lets `conclude` decide on its response. */
  async run<Response>(
    keys: readonly string[],
    respond: () => Response | Promise<Response>,
    conclude: (verdict: Verdict, response: Response) => Response | Promise<Response>,
    { isFrequent }: ConfirmationOptions<Response> = {},
  ): Promise<Response> {
    const starts = this.#startsOf(keys);
    const response = await respond();
    if (isFrequent?.(response) && !this.#leaders.mayMissElections) return response;
    const hasAll = ({ length }: readonly Start[]): boolean => keys.length <= keysMax && length === keys.length;
    const isComplete = hasAll(starts);
    if (isComplete && starts.every(hasReplicated)) return response;
    // A shard may have been loaded while the request waited.
    const ends = isComplete ? [] : this.#startsOf(keys);
    const unproven = new Set([...starts, ...ends].flatMap((start) => (hasReplicated(start) ? [] : [start.shard])));
    const results = await Promise.all(Array.from(unproven, (shard) => this.confirm(shard)));
    if (results.includes(false)) return conclude('replaced', response);
    return conclude(isComplete || hasAll(ends) ? 'confirmed' : 'elsewhere', response);
  }

  /** For requests of other brokers, which find the coordinator in their own metadata. */
  runOrRefuse<Response>(
    key: string,
    respond: () => Response | Promise<Response>,
    notCoordinator: NoInfer<Response>,
    options?: ConfirmationOptions<Response>,
  ): Promise<Response> {
    return this.run(
      [key],
      respond,
      (verdict, response) => (verdict === 'replaced' ? notCoordinator : response),
      options,
    );
  }

  #startsOf(keys: readonly string[]): Start[] {
    if (keys.length > keysMax) return this.#shards.active.map(startOf);
    const starts: Start[] = [];
    for (const key of keys) {
      const found = this.#shards.find(key);
      if (found.ok) starts.push(startOf(found.shard));
    }
    return starts;
  }

  /** For a response that names the shards which it covers. */
  async confirm({ partition, leaderEpoch }: Shard): Promise<boolean> {
    return partition.leaderEpoch === leaderEpoch && this.#leaders.confirm(partition);
  }
}

function startOf(shard: Shard): Start {
  return { shard, logEndOffset: shard.partition.log.logEndOffset };
}

function hasReplicated({ shard, logEndOffset }: Start): boolean {
  return shard.isActive && shard.partition.highWatermark > logEndOffset;
}
