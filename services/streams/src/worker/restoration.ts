import type { CommittedOffset, TopicPartition } from '@naru/client';
import type { ChangelogPosition, TaskState } from '../stores/task-state.ts';
import type { SourceRecord } from '../tasks/record-queue.ts';

/** A partition from which a store is filled. */
export interface ChangelogPartition extends TopicPartition {
  readonly store: string;
  /** An input topic of the task. The store must not get ahead of its committed offset. */
  readonly isInput: boolean;
}

/** Such a partition as the cluster has it. */
export interface ChangelogBounds extends ChangelogPartition {
  readonly topicId: string;
  readonly beginning: number;
  readonly end: number;
}

export interface ReadChangelog extends ChangelogBounds {
  readonly start: number;
  position: number;
}

export interface RestorationParts {
  readonly taskId: string;
  readonly kind: 'active' | 'standby' | 'global';
  readonly state: TaskState;
  readonly partitions: readonly ChangelogPartition[];
  /** Fetches the offsets of the task's input. */
  readonly committed: () => Promise<readonly CommittedOffset[]>;
  /** Default: the record is a change of the store. */
  readonly apply?: (record: SourceRecord) => void;
}

/** The stores of one task, while they are filled from their changelogs. */
export class Restoration {
  readonly parts: RestorationParts;
  /** Undefined until their bounds are known. */
  changelogs: readonly ReadChangelog[] | undefined;
  committed: readonly CommittedOffset[] = [];
  #isSaved = true;

  constructor(parts: RestorationParts) {
    this.parts = parts;
  }

  /** The stores have everything that was in the changelogs at the beginning. */
  get isCaughtUp(): boolean {
    return this.changelogs?.every(({ position, end }) => position >= end) ?? false;
  }

  /**
   * Goes on where the stores are. Returns a changelog that they do not fit, for example one that was created again:
   * then they were emptied.
   */
  begin(bounds: readonly ChangelogBounds[]): ChangelogBounds | undefined {
    const { state } = this.parts;
    const misfit = bounds.find(({ store, partition, topicId, beginning, end }) => {
      const kept = state.position(store, partition);
      return kept !== undefined && (kept.topicId !== topicId || kept.offset < beginning || kept.offset > end);
    });
    if (misfit !== undefined) state.wipe();
    this.changelogs = bounds.map((changelog) => {
      const start = state.position(changelog.store, changelog.partition)?.offset ?? changelog.beginning;
      return { ...changelog, start, position: start };
    });
    return misfit;
  }

  apply(changelog: ReadChangelog, record: SourceRecord): void {
    const offset = Number(record.offset);
    if (offset < changelog.position || (changelog.isInput && offset >= changelog.end)) return;
    const { key, value, timestamp, headers } = record;
    if (this.parts.apply !== undefined) this.parts.apply(record);
    else if (key !== null) this.parts.state.restore(changelog.store, { key, value, timestamp, headers });
    this.advance(changelog, offset + 1);
  }

  /** Also called without records: markers and aborted records have offsets, too. */
  advance(changelog: ReadChangelog, position: number): void {
    const reached = changelog.isInput ? Math.min(position, changelog.end) : position;
    if (reached <= changelog.position) return;
    changelog.position = reached;
    this.#isSaved = false;
  }

  /** Writes what was restored so far. */
  save(): void {
    if (this.#isSaved) return;
    this.parts.state.commit(this.changelogs?.map(positionOf) ?? []);
    this.#isSaved = true;
  }
}

export function positionOf({ store, partition, topicId, position }: ReadChangelog): ChangelogPosition {
  return { store, partition, topicId, offset: position };
}
