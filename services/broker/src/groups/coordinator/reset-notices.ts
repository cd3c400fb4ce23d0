import { RpcError } from '@naru/rpc';
import { Alarm, type Clock, type Timers } from '@naru/runtime';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import type { ShardLookup } from './shard-lookup.ts';
import type { ShareLeaderAccess } from './share-progress.ts';

interface ResetNoticesOptions extends ShareLeaderAccess {
  readonly shardFor: (groupId: string) => ShardLookup;
  readonly publisher: MetadataPublisher;
  readonly clock: Clock;
  readonly timers: Timers;
}

const retryMs = 1_000;
const groupsPerCallMax = 500;

/**
 * Tells all brokers to check the state of share groups that may have been reset (Q7). A session can outlive its member,
 * and an idle share partition makes no call that would reveal the reset.
 */
export class ResetNotices {
  readonly #options: ResetNoticesOptions;
  /** The groups of which each broker has yet to be told. */
  readonly #untold = new Map<number, Set<string>>();
  readonly #called = new Set<number>();
  readonly #alarm: Alarm;

  constructor(options: ResetNoticesOptions) {
    this.#options = options;
    this.#alarm = new Alarm(options.clock, options.timers, () => {
      for (const [brokerId, groups] of this.#untold) if (!this.#called.has(brokerId)) void this.#tell(brokerId, groups);
    });
  }

  add(groupId: string): void {
    for (const brokerId of this.#options.publisher.image.brokers.keys())
      this.#untold.set(brokerId, (this.#untold.get(brokerId) ?? new Set<string>()).add(groupId));
    this.#alarm.by(0);
  }

  close(): void {
    this.#alarm.close();
  }

  /** Continues until the broker has responded or left the cluster. The next coordinator of a group tells it again. */
  async #tell(brokerId: number, groups: Set<string>): Promise<void> {
    const { describeShares, publisher, shardFor, clock } = this.#options;
    const taken = [...groups].slice(0, groupsPerCallMax);
    for (const groupId of taken) groups.delete(groupId);
    const checkedGroups = publisher.image.brokers.has(brokerId) ? taken.filter((id) => shardFor(id).ok) : [];
    let isTold = checkedGroups.length === 0;
    this.#called.add(brokerId);
    try {
      isTold ||= (await describeShares(brokerId, { keys: [], loads: false, checkedGroups })) !== undefined;
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
    }
    this.#called.delete(brokerId);
    if (!isTold) for (const groupId of checkedGroups) groups.add(groupId);
    if (groups.size === 0) this.#untold.delete(brokerId);
    else this.#alarm.by(isTold ? 0 : clock.monotonicMs() + retryMs);
  }
}
