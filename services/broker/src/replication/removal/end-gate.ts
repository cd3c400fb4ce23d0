import { assert } from '@naru/runtime';
import { quarantineSegments } from '../../log/files/quarantined-segments.ts';
import type { LogName } from '../../log/log-manager-options.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { replicaKey, type TruncationRefusals } from '../../metadata/znode-codecs.ts';
import type { FollowedLeader } from '../core/partition-state-machine.ts';
import { permittedStart } from '../core/removal-rules.ts';
import { judgeTruncation, type TruncationRequest } from '../core/truncation-rule.ts';
import type { GateContext, GateOptions } from './gate-context.ts';
import type { TierGate } from './tier-gate.ts';

interface Refusal {
  readonly identity: LogName;
  readonly stateVersion: number;
}

/**
 * Applies `judgeTruncation` to all replicas of this broker, and records their refusals to truncate. A refusal is valid
 * for one version of the partition state. The follower continues to fetch, and the decision is made again for each
 * response.
 */
export class EndGate {
  readonly #context: GateContext;
  readonly #options: GateOptions;
  readonly #tier: TierGate;
  readonly #refusals = new Map<string, Refusal>();

  constructor(context: GateContext, tier: TierGate) {
    this.#tier = tier;
    this.#context = context;
    this.#options = context.options;
  }

  /** The refusals to publish in the broker's registration, where the controller reads them. */
  get refusals(): TruncationRefusals {
    return new Map([...this.#refusals].map(([key, { stateVersion }]) => [key, stateVersion]));
  }

  /** The replicas that refuse to follow their leader. */
  get refusing(): readonly LogName[] {
    return [...this.#refusals.values()].map(({ identity }) => identity);
  }

  /** Removes the records that the leader lacks. Returns false if the replica refuses. Throws `StorageError`. */
  async truncate(log: PartitionLog, followed: FollowedLeader, request: TruncationRequest): Promise<boolean> {
    if (!(await this.#permits(log, followed, request))) return false;
    if (request.to < log.logEndOffset)
      this.#context.announce(log, request.to, log.logEndOffset, 'the log diverges from that of the leader');
    await log.lifecycle.truncateTo(this.#context.permit, request.to);
    return true;
  }

  /** Like `truncate`, but also removes the records below `request.to`, where the log then starts. */
  async restart(log: PartitionLog, followed: FollowedLeader, request: TruncationRequest): Promise<boolean> {
    if (!(await this.#permits(log, followed, request))) return false;
    const end = Math.min(request.to, log.logEndOffset);
    const { isTiered, retained } = this.#context.recordedStart(log);
    const saved = isTiered && log.logStartOffset < end ? await this.#tier.dispensableEnd(log) : undefined;
    // The next response of the leader leads here again.
    if (saved?.isPending) return false;
    const dispensable = saved?.offset ?? retained;
    const recorded = Math.max(log.logStartOffset, permittedStart(end, dispensable));
    if (recorded < end) await this.#quarantine(log, recorded, followed);
    const reason = `the log of the leader starts at ${request.to}`;
    const permit = this.#context.announce(log, log.logStartOffset, log.logEndOffset, reason);
    await log.lifecycle.truncateFullyAndStartAt(permit, request.to);
    return true;
  }

  /** Empties an elected log that does not continue the remote records. See `requiredRestart`. Throws `StorageError`. */
  async restartAsLeader(log: PartitionLog, elected: FollowedLeader, offset: number): Promise<boolean> {
    const from = Math.max(log.logStartOffset, (await this.#tier.dispensableEnd(log)).offset);
    if (from < log.logEndOffset) await this.#quarantine(log, from, elected);
    const reason = `the elected log does not continue the records in the object store, which end at ${offset}`;
    const permit = this.#context.announce(log, log.logStartOffset, log.logEndOffset, reason);
    await log.lifecycle.truncateFullyAndStartAt(permit, offset);
    return true;
  }

  async #quarantine(log: PartitionLog, from: number, followed: FollowedLeader): Promise<void> {
    const { topic, partition, logEndOffset: to } = log;
    const path = await quarantineSegments(this.#options.runtime, log, from).catch((error: unknown) => {
      const reason = 'the leader lacks them, and their quarantine failed; check the disk and its free space';
      this.#context.withheld.set(log, { reason });
      throw error;
    });
    this.#context.withheld.delete(log);
    this.#options.logger.error(
      { topic, partition, ...followed, from, to, path },
      'quarantined records that the leader lacks and that may have been committed',
    );
  }

  async #permits(log: PartitionLog, followed: FollowedLeader, request: TruncationRequest): Promise<boolean> {
    const { brokerId, logger } = this.#options;
    const { state, stateVersion = -1 } = this.#context.partitionOf(log) ?? {};
    // The metadata already names another leader, and the replica is about to follow that leader.
    if (state?.leaderEpoch !== followed.leaderEpoch) return false;
    if (log.logStartOffset === log.logEndOffset && request.isSuperseded) return true;
    const isMember = [...state.isr, ...state.elr].some((member) => member.brokerId === brokerId);
    const verdict = judgeTruncation(request, {
      // A batch from a later epoch than that of the leader shows that the metadata has lost an election.
      uncleanEpoch: request.lastEpoch > state.leaderEpoch ? Number.POSITIVE_INFINITY : (state.uncleanEpoch ?? -1),
      uncomparedEpoch: state.uncomparedEpoch,
      abandonedEpochs: state.abandonedEpochs,
      isUnconfirmed: state.isUnconfirmed === true && isMember,
    });
    const { topic, topicId, partition } = log;
    const key = replicaKey(topicId, partition);
    const fields = { topic, partition, ...followed, ...request };
    if (verdict === 'refuse') {
      if (this.#refusals.get(key)?.stateVersion === stateVersion) return false;
      logger.warn(fields, 'refused to truncate records that may be committed; the controller will replace the leader');
      this.#refusals.set(key, { identity: { topic, topicId, partition }, stateVersion });
      this.#options.onRefusalsChanged();
      return false;
    }
    const isCommitted = request.to < Math.min(request.highWatermark, request.logEndOffset);
    assert(verdict === 'quarantine' || !isCommitted, 'committed records are truncated only after a quarantine');
    if (this.#refusals.delete(key)) this.#options.onRefusalsChanged();
    if (verdict === 'quarantine') await this.#quarantine(log, request.to, followed);
    return true;
  }

  /** Withdraws the refusals of earlier partition states. */
  metadataChanged(): void {
    const sizeBefore = this.#refusals.size;
    for (const [key, { identity, stateVersion }] of this.#refusals) {
      if (this.#context.partitionOf(identity)?.stateVersion !== stateVersion) this.#refusals.delete(key);
    }
    if (this.#refusals.size < sizeBefore) this.#options.onRefusalsChanged();
  }
}
