import {
  type ConditionName,
  Conditions,
  type ConditionsOptions,
  conditionTableOf,
  Distribution,
  slowSyncs,
} from '@naru/observability';
import { recoveryQuorum } from '@naru/raft';
import type { coordinator as wire } from '@naru/rpc';
import { type Clock, type Disk, type Heap, heapShares, type StoreFactory } from '@naru/runtime';
import type { ReplicatedLog, UnreachablePeer } from './quorum/state-machine.ts';
import type { VoterCheck } from './voter-check.ts';

/** Enough space for a few snapshots and log files. */
const lowBytes = 67_108_864;
/** Milliseconds after which an unfinished sync means that the disk hangs. */
const syncMsMax = 3_000;

/** Monitors the components of a coordinator for its conditions. */
export class CoordinatorHealth {
  readonly conditions: Conditions<ConditionName<'coordinator'>>;
  readonly #clock: Clock;
  /** The duration of synced writes, in milliseconds. */
  readonly syncMs = new Distribution();
  /** Start times of unfinished synced batches, by the monotonic clock, oldest first. */
  readonly #syncs = new Set<number>();
  #memory: (() => Partial<wire.NodeHealth>) | undefined;

  constructor(options: ConditionsOptions & { readonly clock: Clock }) {
    this.conditions = new Conditions(conditionTableOf('coordinator'), options);
    this.conditions.inspect('disk-slow', slowSyncs(this.syncMs, options.clock));
    this.#clock = options.clock;
  }

  readonly describe = (): wire.NodeHealth => ({
    conditions: this.conditions.report(),
    timeMs: Math.round(this.#clock.wallMs()),
    ...this.#memory?.(),
  });

  /** Returns the function that explains why there is no leader. `waitMsMax` is `recovery.wait.max.ms`. */
  watchQuorum(log: ReplicatedLog, voters: VoterCheck, waitMsMax: number): () => string | undefined {
    const trouble = (): string | undefined => withoutLeader(log, voters, waitMsMax);
    this.conditions.watch('no-leader', { trouble });
    this.conditions.watch('coordinator-slow', { trouble: () => log.slowness });
    this.conditions.watch('log-damaged', {
      trouble: () =>
        log.status().standing === 'damaged'
          ? 'the files of this coordinator were damaged and have been moved aside; waiting for a copy from the leader'
          : undefined,
      over: () => 'the log of this coordinator is repaired',
    });
    this.conditions.watch('peers-unreachable', {
      trouble: () => {
        const unreachable = log.status().leader === 0 ? [] : log.unreachablePeers();
        return unreachable.length === 0 ? undefined : `cannot reach ${peersText(unreachable)}`;
      },
    });
    return trouble;
  }

  watchDisk(disk: Disk, directory: string): void {
    let freeBytes = Number.POSITIVE_INFINITY;
    const update = (bytes: number): void => {
      freeBytes = bytes;
    };
    this.conditions.watch('disk-low', {
      trouble: () => {
        disk.freeBytes(directory).then(update, () => {});
        if (freeBytes >= lowBytes) return undefined;
        return `the disk is nearly full: ${directory} has ${freeBytes} bytes free; on a full disk, the coordinator works only while its reserve lasts`;
      },
      over: () => `the disk has free space again: ${directory} has ${freeBytes} bytes free`,
    });
    this.conditions.watch('disk-hangs', {
      trouble: () => {
        const [oldestMs = Number.POSITIVE_INFINITY] = this.#syncs;
        const waitedMs = this.#clock.monotonicMs() - oldestMs;
        if (waitedMs < syncMsMax) return undefined;
        return `the disk of ${directory} does not respond: a sync started ${Math.round(waitedMs / 1_000)} s ago`;
      },
    });
  }

  /** The tree must be the same on all nodes, so the brokers refuse new metadata when they see `memory-full`. */
  watchMemory(heap: Heap, snapshotBytes: () => number): void {
    const { resident } = heap;
    // A node holds a whole snapshot beside its tree when it starts, and when it sends or receives one. Half as much
    // again is for the messages and the garbage of a transfer.
    let reservedBytes = 0;
    heap.onCollected(() => {
      reservedBytes = 1.5 * snapshotBytes();
    });
    this.#memory =
      resident &&
      (() => ({
        memoryNeededBytes: Math.ceil(resident.neededBytes + reservedBytes),
        memoryLimitBytes: resident.limitBytes,
      }));
    const ofHeap = (): number => heap.liveBytes / heap.limitBytes;
    const ofProcess = (): number => (resident ? (resident.neededBytes + reservedBytes) / resident.limitBytes : 0);
    const trouble = (shareMin: number, shareMax: number) => (): string | undefined => {
      heap.refresh(Math.max(ofHeap(), ofProcess()));
      const share = Math.max(ofHeap(), ofProcess());
      if (share < shareMin || share >= shareMax) return undefined;
      const whole =
        share === ofHeap()
          ? `a heap of ${Math.round(heap.limitBytes / 1_048_576)} MiB`
          : `the memory: ${resident?.describe()}, and ${Math.ceil(reservedBytes / 1_048_576)} MiB for a snapshot`;
      return `the metadata of partitions, ACLs, users and settings fills ${Math.round(100 * share)} % of ${whole}`;
    };
    const full = trouble(heapShares.tight, Number.POSITIVE_INFINITY);
    const over = (): string | undefined => full() && 'the memory is now full';
    this.conditions.watch('memory-filling', { trouble: trouble(heapShares.filling, heapShares.tight), over });
    this.conditions.watch('memory-full', { trouble: full });
  }

  /** Wraps the stores to measure how long a sync takes. */
  timed(stores: StoreFactory): StoreFactory {
    return {
      open: async (path) => {
        const store = await stores.open(path);
        return {
          get: (key) => store.get(key),
          batch: (operations, options) => this.#time(store.batch(operations, options)),
          entries: (range) => store.entries(range),
          close: () => store.close(),
        };
      },
    };
  }

  #time(batch: Promise<void>): Promise<void> {
    const startMs = this.#clock.monotonicMs();
    this.#syncs.add(startMs);
    const done = (): void => {
      this.#syncs.delete(startMs);
      this.syncMs.observe(this.#clock.monotonicMs() - startMs);
    };
    batch.then(done, done);
    return batch;
  }
}

function withoutLeader(log: ReplicatedLog, check: VoterCheck, waitMsMax: number): string | undefined {
  const { leader, members, nodeId, standing } = log.status();
  if (leader !== 0) return undefined;
  const { witness, replacedPeers: [replaced] = [] } = log.duplicates ?? {};
  if (witness !== undefined) {
    return (
      `another process is coordinator ${nodeId}, according to coordinator ${witness}: stop this one; ` +
      'if this is the right one, stop the other, and make its address in members point here'
    );
  }
  const voters = members.filter(({ voter }) => voter);
  if (!voters.some(({ id }) => id === nodeId)) {
    return 'waiting to be added to the quorum: run naru coordinator add with its file, or stop it if it was removed';
  }
  const unreachable = log.unreachablePeers();
  const majority = Math.floor(voters.length / 2) + 1;
  const running = voters.filter(({ id }) => !unreachable.some((peer) => peer.id === id)).length;
  const needed = recoveryQuorum(voters.length);
  const override = "run 'naru coordinator elect --config FILE', which loses changes that no running coordinator holds";
  if (replaced !== undefined) {
    const { id, address } = replaced;
    return (
      `the coordinators have no leader, and brokers wait: coordinator ${id} at ${address} was replaced by another ` +
      `process; stop the old one and correct that address or, if the replacement is lost, ${override}`
    );
  }
  if (running >= majority && check.objection !== undefined) return check.objection;
  if (running >= majority && running < needed) {
    const end = `the wait ends after ${waitMsMax} ms, unless a broker has seen a change that the majority lacks; `;
    return (
      `the coordinators have no leader, and brokers wait: cannot reach ${peersText(unreachable)}; ` +
      `after a restart ${needed} of ${voters.length} must run, because a restarted coordinator may have lost changes; ` +
      `${waitMsMax < 0 ? '' : end}start the missing coordinator or, if it is lost, ${override}`
    );
  }
  if (running >= needed && standing === 'damaged') {
    return (
      'the coordinators have no leader, and brokers wait: an election is in progress; ' +
      `if several coordinators are damaged, restore their files or ${override}`
    );
  }
  const cause = unreachable.length === 0 ? 'an election is in progress' : `cannot reach ${peersText(unreachable)}`;
  return `the coordinators have no leader, and brokers wait: ${cause}; ${majority} of ${voters.length} must run`;
}

function peersText(peers: readonly UnreachablePeer[]): string {
  return peers.map(({ id, address, reason }) => `coordinator ${id} at ${address} (${reason})`).join(', ');
}
