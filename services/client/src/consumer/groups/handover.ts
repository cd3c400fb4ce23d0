import type { InContext } from '../../async-context.ts';
import type { Cluster } from '../../cluster/cluster.ts';
import type { ConsumerConfig } from '../../config.ts';
import type { KafkaError } from '../../errors.ts';
import { errorFromRpc } from '../../errors-from-wire.ts';
import { returnedWork } from '../../rules/returned-work.ts';
import type { TopicPartition } from '../../topic-partition.ts';
import { keyOf } from './assignors/assignor.ts';
import type { GroupHost, GroupMembership, RebalanceListener } from './group-host.ts';
import type { PollGate } from './poll-gate.ts';
import type { ProcessedCommits } from './processed-commits.ts';

export interface HandoverParts {
  readonly host: GroupHost;
  readonly gate: PollGate;
  readonly commits: ProcessedCommits;
  readonly signal: AbortSignal;
  readonly membership: () => GroupMembership;
  readonly listener: () => RebalanceListener;
  readonly inListenerContext: InContext;
  /** Called when partitions were assigned and are waiting for their committed offsets. */
  readonly onAssigned: () => void;
  /** Called with an error that the listener has thrown. */
  readonly onFailure: (error: KafkaError) => void;
}

/**
 * Revokes and assigns partitions. Changes the assignment and calls the listener only while the application is in `poll`
 * (`PollGate`), so that no rebalance interrupts the processing of a record.
 */
export class Handover {
  /** Set from the call of the listener until its partitions are removed. */
  revocation: Promise<void> | undefined;
  readonly #cluster: Cluster;
  readonly #config: ConsumerConfig;
  readonly #parts: HandoverParts;
  /**
   * Partitions that are being revoked. Their records are not returned while the processed offsets are being committed.
   */
  #revoking: ReadonlySet<string> | undefined;

  constructor(cluster: Cluster, config: ConsumerConfig, parts: HandoverParts) {
    this.#cluster = cluster;
    this.#config = config;
    this.#parts = parts;
  }

  get isRevokingAny(): boolean {
    return this.#revoking !== undefined;
  }

  isRevoking(partition: TopicPartition): boolean {
    return this.#revoking?.has(keyOf(partition)) ?? false;
  }

  /**
   * Waits for the application to poll. Fails when the subscription has ended meanwhile. Afterwards, `isLost` is
   * current: a process that was frozen may receive an old response before the timer of its session fires (G1).
   */
  async enter(): Promise<void> {
    const { gate, signal, membership } = this.#parts;
    // The gate has one place, which may belong to the next subscription by now.
    signal.throwIfAborted();
    await gate.enter();
    if (!signal.aborted) return membership().checkSession();
    gate.leave();
    throw signal.reason;
  }

  leave(): void {
    this.#parts.gate.leave();
  }

  /**
   * Commits the processed offsets, calls the listener and removes the partitions. If the membership ends during the
   * commit, the partitions are lost, which the next round handles.
   */
  async revoke(partitions: readonly TopicPartition[]): Promise<void> {
    if (partitions.length === 0) return;
    const { host, commits, signal } = this.#parts;
    await this.enter();
    // Records returned from now on would not be included in the commit.
    this.#revoking = new Set(partitions.map(keyOf));
    this.leave();
    const limitMs = Math.min(this.#config['default.api.timeout.ms'], this.#config['max.poll.interval.ms']);
    await commits.beforeRevoke(partitions, this.#cluster.nowMs() + limitMs);
    if (signal.aborted) return;
    await this.enter();
    try {
      if (this.#parts.membership().isLost) return;
      this.revocation = Promise.resolve().then(async () => {
        await this.callListener('revoked', partitions);
        await commits.afterListener(partitions, this.#cluster.nowMs() + limitMs);
        host.replaceAssignment(without(host.assignment(), partitions), 'revoked');
      });
      await this.revocation;
    } finally {
      this.revocation = undefined;
      this.#revoking = undefined;
      this.leave();
    }
  }

  /**
   * Lets the listener commit before the generation changes. Without such a listener, a join does not wait for a poll.
   */
  async announceJoin(): Promise<void> {
    const { listener, inListenerContext } = this.#parts;
    if (listener().onJoining === undefined) return;
    await this.enter();
    try {
      if (!this.#parts.membership().isLost) await inListenerContext(() => listener().onJoining?.());
    } catch (cause) {
      this.#parts.onFailure(errorFromRpc(cause));
    } finally {
      this.leave();
    }
  }

  async removeLost(): Promise<void> {
    const { host } = this.#parts;
    await this.enter();
    try {
      this.#revoking = undefined;
      const owned = host.assignment();
      if (owned.length > 0) await this.callListener('lost', owned);
      host.replaceAssignment([], 'lost');
      this.#parts.membership().forgetLoss();
    } finally {
      this.leave();
    }
  }

  /**
   * `assigned` is called when the application is in `poll`. It returns undefined if there is no longer anything to
   * assign.
   */
  async assign(assigned: () => readonly TopicPartition[] | undefined): Promise<void> {
    const { host } = this.#parts;
    await this.enter();
    try {
      const partitions = this.#parts.membership().isLost ? undefined : assigned();
      if (partitions === undefined) return;
      const added = without(partitions, host.assignment());
      host.replaceAssignment(partitions, 'assigned');
      this.#parts.onAssigned();
      await this.callListener('assigned', added);
    } finally {
      this.leave();
    }
  }

  async callListener(what: 'assigned' | 'revoked' | 'lost', changed: readonly TopicPartition[]): Promise<void> {
    // The listener may change its argument.
    const partitions = changed.map((partition) => ({ ...partition }));
    const listener = this.#parts.listener();
    try {
      const result = await this.#parts.inListenerContext(() => {
        if (what === 'assigned') return listener.onPartitionsAssigned?.(partitions);
        if (what === 'lost' && listener.onPartitionsLost !== undefined) return listener.onPartitionsLost(partitions);
        return listener.onPartitionsRevoked?.(partitions);
      });
      await returnedWork(result, 'the rebalance listener');
    } catch (cause) {
      this.#parts.onFailure(errorFromRpc(cause));
    }
  }
}

export function without(partitions: readonly TopicPartition[], removed: readonly TopicPartition[]): TopicPartition[] {
  const keys = new Set(removed.map(keyOf));
  return partitions.filter((partition) => !keys.has(keyOf(partition)));
}
