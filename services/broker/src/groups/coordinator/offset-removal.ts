import type { Logger } from '@naru/observability';
import { type Clock, groupBy, Slots, type Steps } from '@naru/runtime';
import { awaitsResume } from '../../metadata/backup-state.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import type { WriteOutcome } from '../../state-topics/write-queue.ts';
import type { GroupRecord } from '../records/group-record.ts';
import type { GroupCoordinatorSettings } from './coordinator-settings.ts';
import type { GroupShard } from './group-shard.ts';
import type { IdleGroups } from './idle-groups.ts';
import { expired } from './offset-expiry.ts';
import type { OffsetRecord } from './pending-transactional-offsets.ts';

interface OffsetRemovalOptions {
  readonly settings: GroupCoordinatorSettings;
  readonly publisher: MetadataPublisher;
  readonly clock: Clock;
  readonly agreedMs?: () => number;
  readonly logger: Logger;
}

/** `pending` has the group's offsets that may still take effect. */
type Tombstones = (group: string, pending: readonly OffsetRecord[]) => readonly GroupRecord[];

const groupsPerStep = 50;
/** A step ends after the group with which it has this many tombstones. */
const recordsPerStep = 200;
const unreplicatedStepsMax = 8;

/** Removes expired offsets and those of deleted topics, in steps that wait for their replication. */
export class OffsetRemoval {
  readonly #options: OffsetRemovalOptions;
  readonly #slots = new Slots(unreplicatedStepsMax);
  /** The deleted topics that may still have offsets in a shard, with the groups that `removeNow` has cleared. */
  readonly #deleted = new WeakMap<GroupShard, Map<string, Set<string>>>();
  readonly #removing = new WeakSet<GroupShard>();

  constructor(options: OffsetRemovalOptions) {
    this.#options = options;
  }

  /** The time by which offsets expire, or 0 while none may. */
  get expiryMs(): number {
    const { agreedMs, clock, publisher } = this.#options;
    return awaitsResume(publisher.image.backup, publisher.image.clusterId) ? 0 : (agreedMs?.() ?? clock.wallMs());
  }

  /** Also resumes a removal for deleted topics whose write has failed. */
  async expire(shard: GroupShard, idle: IdleGroups): Promise<void> {
    const { offsetsRetentionMs: retentionMs, keepsOffsets } = this.#options.settings;
    const common = { committed: shard.committed, retentionMs, nowWallMs: this.expiryMs };
    void this.#removeDeleted(shard);
    await this.#walk(shard, 'removed expired offsets', (groupId, pending) => {
      const isRemoved = pending.length === 0 && idle.takeSurplus(shard, groupId);
      const group = shard.find(groupId);
      const tombstones = expired({ ...common, groupId, group, pending, keepsOffsets: keepsOffsets && !isRemoved });
      if (tombstones.some(({ kind }) => kind !== 'offset')) shard.endGroup(groupId);
      return tombstones;
    });
  }

  /** Resumes what the previous coordinator has left. A topic that is merely missing keeps its offsets (row 58). */
  *onActive(shard: GroupShard): Steps {
    const { publisher } = this.#options;
    const used = new Set<string>();
    for (const group of shard.committed.groupsWithOffsets) {
      for (const topic of shard.committed.offsetsOf(group).keys()) used.add(topic);
      yield;
    }
    const { deletedTopicIds, topics } = publisher.image;
    const names = Array.from(deletedTopicIds.values(), ({ name }) => name);
    this.topicsDeleted(
      shard,
      names.filter((name) => used.has(name) && !topics.has(name)),
    );
  }

  topicsDeleted(shard: GroupShard, topics: readonly string[]): void {
    const deleted = this.#deleted.get(shard) ?? new Map<string, Set<string>>();
    for (const topic of topics) this.#deleted.set(shard, deleted.set(topic, new Set()));
    void this.#removeDeleted(shard);
  }

  /**
   * A topic can be created again before the walk has reached a group, so this precedes each commit and fetch. Returns
   * undefined if the group has no offsets under the name of a deleted topic.
   */
  removeNow(shard: GroupShard, group: string): Promise<WriteOutcome> | undefined {
    const deleted = this.#deleted.get(shard);
    if (deleted === undefined || deleted.size === 0) return undefined;
    const records = this.#ofDeletedTopics(
      shard,
      group,
      shard.pendingOffsets().filter((one) => one.group === group),
    );
    const markCleared = (): void => {
      for (const cleared of deleted.values()) cleared.add(group);
    };
    if (records.length === 0) {
      markCleared();
      if (![...shard.committed.offsetsOf(group).keys()].some((topic) => deleted.has(topic))) return undefined;
    }
    return new Promise((resolve) => shard.write(records, resolve, markCleared));
  }

  async #removeDeleted(shard: GroupShard): Promise<void> {
    const deleted = this.#deleted.get(shard);
    if (deleted === undefined || this.#removing.has(shard)) return;
    this.#removing.add(shard);
    const tombstones: Tombstones = (group, pending) => this.#ofDeletedTopics(shard, group, pending);
    while (deleted.size > 0) {
      const covered = [...deleted];
      if (!(await this.#walk(shard, 'removed offsets of deleted topics', tombstones))) break;
      // The tombstones of `removeNow` must have taken effect too.
      if ((await new Promise((resolve) => shard.write([], resolve))) !== 'committed') break;
      for (const [topic, cleared] of covered) if (deleted.get(topic) === cleared) deleted.delete(topic);
    }
    this.#removing.delete(shard);
  }

  #ofDeletedTopics(shard: GroupShard, group: string, pending: readonly OffsetRecord[]): GroupRecord[] {
    const isOutdated = (topic: string): boolean => this.#deleted.get(shard)?.get(topic)?.has(group) === false;
    const records: GroupRecord[] = pending
      .filter(({ topic }) => isOutdated(topic))
      .map((one) => ({ ...one, value: null }));
    for (const [topic, partitions] of shard.committed.offsetsOf(group)) {
      if (!isOutdated(topic)) continue;
      for (const partition of partitions.keys()) records.push({ kind: 'offset', group, topic, partition, value: null });
    }
    return records;
  }

  /** Returns whether the tombstones of all groups are replicated. */
  async #walk(shard: GroupShard, message: string, tombstonesOf: Tombstones): Promise<boolean> {
    const groups = groupsOf(shard);
    let [records, isDone] = [0, false];
    let written: WriteOutcome | Promise<WriteOutcome> = 'committed';
    // Tombstones are appended in the step that has chosen them, so that no commit comes in between.
    function* untilWrite(): Steps {
      const own: GroupRecord[] = [];
      for (; ; yield) {
        const pending = groupBy(shard.pendingOffsets(), ({ group }) => group);
        for (let left = groupsPerStep; left > 0 && own.length < recordsPerStep && !isDone; left--) {
          const { done, value: group } = groups.next();
          if (done) isDone = true;
          else for (const record of tombstonesOf(group, pending.get(group) ?? [])) own.push(record);
        }
        if (own.length > 0 || isDone) break;
      }
      records += own.length;
      if (own.length > 0) written = new Promise((resolve) => shard.write(own, resolve));
    }
    let outcome: WriteOutcome = 'committed';
    while (!isDone && outcome === 'committed' && shard.isActive) {
      outcome = await this.#slots.run(() => shard.work(untilWrite()).then(() => written));
    }
    if (records > 0) this.#options.logger.info({ partition: shard.partition.index, records, outcome }, message);
    return isDone && outcome === 'committed';
  }
}

function* groupsOf(shard: GroupShard): Generator<string, void> {
  const { groupIds, groupsWithOffsets } = shard.committed;
  yield* new Set([...groupIds, ...groupsWithOffsets, ...shard.pendingOffsets().map(({ group }) => group)]);
}
