import type { Logger } from '@naru/observability';
import { type Runtime, sleep } from '@naru/runtime';
import { forEachConcurrently } from '../../log/concurrently.ts';
import { budgetOf, type SpaceBudget } from '../../log/directories/space-budget.ts';
import { isCompacted, localRetentionOf, unlimited } from '../../log/log-config.ts';
import { StorageError } from '../../log/log-errors.ts';
import { impairmentsOfReplica, isFailed } from '../../metadata/impairments.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { replicaKey } from '../../metadata/znode-codecs.ts';
import type { Partition } from '../partition.ts';
import type { RemovalGate } from '../removal/removal-gate.ts';
import { wholeSegmentsEnd } from '../removal/tier-gate.ts';
import type { SavedLogs } from './saved-logs.ts';
import { bytesBetween } from './tiering-rules.ts';

export interface LocalRetentionOptions {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly image: () => MetadataImage;
  /** The replicas of the topics that depend on the store. Undefined if the cluster has no such topic. */
  readonly partitions: () => readonly Partition[] | undefined;
  readonly saved: SavedLogs;
  readonly gate: Pick<RemovalGate, 'start' | 'tier'>;
  readonly isSuspended: () => boolean;
  /** Never rejects. */
  readonly requestRound: () => Promise<void>;
  readonly logger: Logger;
}

const intervalMsMin = 250;
const intervalMsPerLog = 2;
const segmentAgeMsMin = 1_000;
/** Every round leaves a point, so records that are merely overdue cause one only this often. */
const overdueIntervalMs = 30_000;
const failedRoundPauseMs = 5_000;
/** A round starts when the unsaved records reach this share of the free space. The rest is for writes meanwhile. */
const unsavedShare = 1 / 4;

/** What a pass has found out about the records that wait for a round. */
interface Backlog {
  readonly bytes: Map<SpaceBudget, number>;
  readonly checksOverdue: boolean;
  isOverdue: boolean;
}

/**
 * Frees the disks of the saved records of tiered topics, when they exceed `local.retention.*` or space is short, and
 * requests a round when unsaved records are in the way. A wrong clock or default can lose nothing here, so it needs no
 * witnesses.
 */
export class LocalRetention {
  readonly #options: LocalRetentionOptions;
  readonly #stopping = new AbortController();
  #isRunning = false;
  #round: { readonly ended: number | undefined; readonly seenMs: number } = { ended: undefined, seenMs: 0 };
  #overdueCheckedMs = 0;

  constructor(options: LocalRetentionOptions) {
    this.#options = options;
  }

  /** Runs until no topic depends on the store. */
  async run(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    const { partitions, runtime } = this.#options;
    const { signal } = this.#stopping;
    for (let all = partitions(); all !== undefined && !signal.aborted; all = partitions()) {
      await this.#pass(all);
      await sleep(runtime.timers, Math.max(intervalMsMin, intervalMsPerLog * all.length), signal).catch(() => {});
    }
    this.#isRunning = false;
  }

  stop(): void {
    this.#stopping.abort();
  }

  async #pass(partitions: readonly Partition[]): Promise<void> {
    const { image, runtime, logger, requestRound } = this.#options;
    const { backup } = image();
    const nowMs = runtime.clock.monotonicMs();
    if (backup?.endedRound !== this.#round.ended) this.#round = { ended: backup?.endedRound, seenMs: nowMs };
    const checksOverdue = nowMs - Math.max(this.#round.seenMs, this.#overdueCheckedMs) >= overdueIntervalMs;
    if (checksOverdue) this.#overdueCheckedMs = nowMs;
    const backlog: Backlog = { bytes: new Map(), checksOverdue, isOverdue: false };
    await forEachConcurrently(partitions, (partition) =>
      this.#apply(partition, backlog).catch((err: unknown) => {
        if (!(err instanceof StorageError)) throw err;
        // The log and the reader of the store report their failures, and the next pass tries again.
        logger.debug({ ...partition.replica.label, err }, 'could not apply the local retention');
      }),
    );
    if (backup === undefined || backup !== image().backup || this.#stopping.signal.aborted) return;
    if (Math.max(backup.round, backup.requestedRound) > backup.endedRound) return;
    if (backup.failures > 0 && nowMs - this.#round.seenMs < failedRoundPauseMs) return;
    const isPressing = [...backlog.bytes].some(
      ([disk, bytes]) => bytes > unsavedShare * Math.max(0, disk.freeBytes - disk.minFreeBytes),
    );
    if (isPressing || backlog.isOverdue) await requestRound();
  }

  async #apply(partition: Partition, backlog: Backlog): Promise<void> {
    const { saved, gate, isSuspended } = this.#options;
    const { log } = partition;
    if (log.state.kind !== 'open' || this.#stopping.signal.aborted) return;
    if (!log.config['remote.storage.enable']) {
      if (partition.isLeader && saved.startOf(log).isTiered) await gate.tier.disable(log);
      return;
    }
    const { startOffset = 0, endOffset: savedEnd = 0 } = (await saved.summaryOf(log)) ?? {};
    // Recovered metadata may lack deletions that the backup has already applied.
    if (partition.isLeader && partition.retained.isRemote(startOffset - 1))
      await gate.start.deleteBefore(log, startOffset, 'retention');
    if (isCompacted(log.config)) return;
    const budget = budgetOf(log.disk, log.directory);
    const isShort = budget?.isShort || this.#hasImpairedReplica(partition);
    // After a restore or an unclean election, the local start itself is not recorded yet.
    let wanted = saved.startOf(log).isTiered ? log.logStartOffset : 0;
    if (!log.config['remote.log.copy.disable'] && !isSuspended()) {
      this.#rollIfDue(partition, isShort);
      wanted = Math.max(wanted, await this.#dueEnd(partition, savedEnd, isShort));
      if (budget !== undefined)
        backlog.bytes.set(budget, (backlog.bytes.get(budget) ?? 0) + unsavedBytes(partition, savedEnd));
      if (backlog.checksOverdue && (await this.#dueEnd(partition, log.logEndOffset, isShort)) > savedEnd)
        backlog.isOverdue = true;
    }
    if (wanted > (saved.stateOf(log)?.deletedBelow ?? 0)) await gate.tier.record(log, wanted, isShort);
    await gate.tier.remove(log, isShort);
  }

  /** A full follower that has left the ISR cannot record a removal, so the other replicas do that for it. */
  #hasImpairedReplica({ topic, topicId, index }: Partition): boolean {
    const { topics, brokers } = this.#options.image();
    const { replicas = [] } = topics.get(topic)?.partitions[index] ?? {};
    const key = replicaKey(topicId, index);
    return replicas.some((id) => isFailed(impairmentsOfReplica(brokers.get(id)?.impairments, key)?.disk));
  }

  /** A segment that keeps growing is never saved as a whole. While older ones wait, a roll would gain nothing. */
  #rollIfDue({ log }: Partition, isShort: boolean): void {
    const ageMs = isShort ? 0 : localRetentionOf(log.config)['retention.ms'];
    if (log.segmentsCount > 1 || ageMs === unlimited) return;
    log.lifecycle.rollWhenOld(this.#options.runtime.clock.wallMs(), Math.max(ageMs, segmentAgeMsMin));
  }

  /** The end of the committed records below `limit` that should leave the disk, or 0. */
  async #dueEnd({ log, highWatermark }: Partition, limit: number, isShort: boolean): Promise<number> {
    const committed = Math.min(limit, highWatermark);
    // The segments of the replica that needs the space may end anywhere.
    let end = isShort ? committed : wholeSegmentsEnd(log, committed);
    if (end > log.logStartOffset && !isShort)
      end = await log.lifecycle.expiredEnd(this.#options.runtime.clock.wallMs(), end, localRetentionOf(log.config));
    return end > log.logStartOffset ? end : 0;
  }
}

function unsavedBytes({ log, highWatermark }: Partition, savedEnd: number): number {
  let bytes = 0;
  for (const { baseOffset, nextOffset: endOffset, sizeBytes } of log.segments)
    bytes += bytesBetween({ baseOffset, endOffset, sizeBytes }, savedEnd, highWatermark);
  return bytes;
}
