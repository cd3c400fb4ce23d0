import type { CommittedOffset, TopicPartition } from '@naru/client';
import type { ChangelogPosition, TaskState } from '../stores/task-state.ts';
import type { SourceRecord } from '../tasks/record-queue.ts';

/** The metadata of the offsets that `kafka-streams-application-reset` commits. */
const resetMetadata = 'application reset';
/** A reader that is running may pause for this long, so that a very short `delete.retention.ms` cannot stall it. */
const pauseMs = 60_000;

/** A partition from which a store is restored. */
export interface ChangelogPartition extends TopicPartition {
  readonly store: string;
  /** True for an input topic of the task. The store must not advance beyond the topic's committed offset. */
  readonly isInput: boolean;
}

/** A changelog partition with its current bounds in the cluster. */
export interface ChangelogBounds extends ChangelogPartition {
  readonly clusterId: string;
  readonly topicId: string;
  readonly beginning: number;
  readonly end: number;
  /** The wall-clock time at which the bounds were requested. */
  readonly atMs: number;
  /** Compaction can remove a tombstone after this time. */
  readonly tombstoneMs: number;
}

export interface ReadChangelog extends ChangelogBounds {
  readonly start: number;
  position: number;
  completeAtMs: number;
  isAtMarker: boolean;
}

export interface RestorationParts {
  readonly taskId: string;
  readonly kind: 'active' | 'standby' | 'global';
  readonly state: TaskState;
  readonly partitions: readonly ChangelogPartition[];
  /** Fetches the committed offsets of the task's input. */
  readonly committed: () => Promise<readonly CommittedOffset[]>;
  /** Set for an active task that has a store without a changelog. */
  readonly hasUnloggedStores?: boolean;
  /** Applies a record. By default, the record is treated as a change of the store. */
  readonly apply?: (record: SourceRecord) => void;
}

/** The restoration of one task's stores from their changelogs. */
export class Restoration {
  readonly parts: RestorationParts;
  /** Undefined until the bounds of the changelogs are known. */
  changelogs: readonly ReadChangelog[] | undefined;
  committed: readonly CommittedOffset[] = [];
  #isSaved = true;

  constructor(parts: RestorationParts) {
    this.parts = parts;
  }

  /** Whether the stores contain everything that the changelogs held when the restoration started. */
  get isCaughtUp(): boolean {
    return this.changelogs?.every(({ position, end }) => position >= end) ?? false;
  }

  /**
   * Resumes from the positions of the stores. If the stores do not match a changelog, for example because the topic was
   * recreated or the cluster was restored, wipes them and returns that changelog. The same applies to a single store
   * that is so old that compaction may have removed tombstones after its position.
   */
  begin(bounds: readonly ChangelogBounds[]): ChangelogBounds | undefined {
    const { state } = this.parts;
    const misfit = bounds.find(({ store, partition, clusterId, topicId, beginning, end }) => {
      const kept = state.position(store, partition);
      if (kept === undefined) return false;
      const isSameLog = kept.topicId === topicId && (kept.clusterId ?? clusterId) === clusterId;
      return !isSameLog || nextChangeOf(kept) < beginning || kept.offset > end;
    });
    const outdated = bounds.filter(({ store, partition, end, atMs, tombstoneMs }) => {
      const kept = state.position(store, partition);
      return kept !== undefined && nextChangeOf(kept) < end && atMs - (kept.completeAtMs ?? 0) >= tombstoneMs;
    });
    if (misfit !== undefined || this.#isReset()) state.wipe();
    else if (outdated.length > 0) state.wipe(outdated.map(({ store }) => store));
    this.changelogs = bounds.map((changelog) => {
      const { store, partition, beginning, end, atMs } = changelog;
      const { offset = 0, completeAtMs = atMs, isAtMarker = false } = state.position(store, partition) ?? {};
      const start = Math.max(offset, beginning);
      return {
        ...changelog,
        start,
        position: start,
        completeAtMs: start >= end ? atMs : completeAtMs,
        isAtMarker: isAtMarker && start === offset,
      };
    });
    return misfit ?? outdated[0];
  }

  /**
   * Whether the offsets up to `next`, for which no record has arrived, may have held tombstones. A store that is being
   * filled from the beginning is exempt, because it would otherwise begin again forever.
   */
  mayMissTombstones(changelog: ReadChangelog, next: number, nowMs: number): boolean {
    const { position, isAtMarker, start, beginning, end, completeAtMs, tombstoneMs } = changelog;
    if (Math.min(next, changelog.isInput ? end : next) <= position + Number(isAtMarker)) return false;
    return (start > beginning || position >= end) && nowMs - completeAtMs >= Math.max(tombstoneMs, pauseMs);
  }

  apply(changelog: ReadChangelog, record: SourceRecord): void {
    const offset = Number(record.offset);
    if (offset < changelog.position || (changelog.isInput && offset >= changelog.end)) return;
    const { key, value, timestamp, headers } = record;
    if (this.parts.apply !== undefined) this.parts.apply(record);
    else if (key !== null) this.parts.state.restore(changelog.store, { key, value, timestamp, headers });
    this.advance(changelog, offset + 1);
  }

  /** Also called without records, because transaction markers and aborted records occupy offsets too. */
  advance(changelog: ReadChangelog, position: number): void {
    const reached = changelog.isInput ? Math.min(position, changelog.end) : position;
    if (reached <= changelog.position) return;
    changelog.position = reached;
    changelog.isAtMarker = false;
    if (reached >= changelog.end) changelog.completeAtMs = Math.max(changelog.completeAtMs, changelog.atMs);
    this.#isSaved = false;
  }

  /** A store without a changelog has no position that would reveal that its input is being processed again. */
  #isReset(): boolean {
    const { committed, parts } = this;
    if (parts.hasUnloggedStores !== true) return false;
    return (
      committed.every(({ offset }) => offset === undefined) || committed.some((one) => one.metadata === resetMetadata)
    );
  }

  /** Persists the state that has been restored so far. */
  save(): void {
    if (this.#isSaved) return;
    this.parts.state.commit(this.changelogs?.map(positionOf) ?? []);
    this.#isSaved = true;
  }
}

export function positionOf(changelog: ReadChangelog): ChangelogPosition {
  const { store, partition, clusterId, topicId, position, completeAtMs, isAtMarker } = changelog;
  return { store, partition, clusterId, topicId, offset: position, completeAtMs, isAtMarker };
}

/** The first offset that can hold a change that the store lacks. */
function nextChangeOf({ offset, isAtMarker }: Pick<ChangelogPosition, 'offset' | 'isAtMarker'>): number {
  return isAtMarker ? offset + 1 : offset;
}
