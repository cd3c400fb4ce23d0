import type { Admin, GroupOffset, TopicPartition } from '@naru/client';
import { partitionKey } from '../api/partition-key.ts';
import type { ClusterOptions, Patience } from './comparison.ts';
import type { Mark } from './partition-pair.ts';

interface GroupMark extends Mark, TopicPartition {
  /** The offset of the copy. It was read before that of the source, from which it derives. */
  readonly copied: bigint | undefined;
}

type Verdict = readonly [kind: 'difference' | 'remark', text: string];

/** Checks that each consumer group would continue in the copy with the same record as in the source. */
export class GroupComparison {
  readonly #source: Admin;
  readonly #target: Admin;
  readonly #options: ClusterOptions;
  readonly #byGroup = new Map<string, GroupMark[]>();
  readonly #byPartition = new Map<string, GroupMark[]>();

  constructor(source: Admin, target: Admin, options: ClusterOptions) {
    this.#source = source;
    this.#target = target;
    this.#options = options;
  }

  /** Reads the offsets in these topics, and returns the number of groups that have any. */
  async read(topics: ReadonlySet<string>): Promise<number> {
    const { isGroup, isExcludedGroup, findings } = this.#options;
    for (const { groupId, type } of await this.#source.listGroups()) {
      if (!isGroup(groupId)) continue;
      if (isExcludedGroup?.(groupId)) {
        findings.remark(`group ${groupId}: --exclude-groups or its default leaves the group out`);
        continue;
      }
      if (type.toLowerCase() === 'share') {
        const offsets = await this.#source.listShareGroupOffsets(groupId).settled();
        const advice = 'set its position in the copy, and name it in --exclude-groups';
        if (offsets.some(({ topic }) => topics.has(topic)))
          findings.omission(`group ${groupId} is a share group, whose progress is not copied; ${advice}`);
        continue;
      }
      const copiedOf = committed(await this.#target.listGroupOffsets(groupId), this.#options.prefix);
      const marks = (await this.#source.listGroupOffsets(groupId)).flatMap(({ topic, partition, offset }) =>
        offset !== undefined && topics.has(topic)
          ? [{ topic, partition, offset, copied: copiedOf({ topic, partition }) }]
          : [],
      );
      if (marks.length > 0) this.#byGroup.set(groupId, marks);
      for (const mark of marks) this.#byPartition.set(partitionKey(mark), [...this.marksIn(mark), mark]);
    }
    return this.#byGroup.size;
  }

  marksIn(partition: TopicPartition): GroupMark[] {
    return (this.#byPartition.get(partitionKey(partition)) ?? []).sort((a, b) => Number(a.offset - b.offset));
  }

  /** Must follow the comparison of the records, which places the marks. */
  async check(patience: Patience): Promise<void> {
    for (const [group, marks] of this.#byGroup) {
      let verdicts: Verdict[];
      do {
        const copiedOf = committed(await this.#target.listGroupOffsets(group), this.#options.prefix);
        const currentOf = committed(await this.#source.listGroupOffsets(group), '');
        verdicts = marks.flatMap((mark) => this.#judge(mark, copiedOf(mark), currentOf(mark) !== mark.offset));
      } while (verdicts.some(([kind]) => kind === 'difference') && (await patience.pause()));
      for (const [kind, text] of verdicts) this.#options.findings[kind](`group ${group}, ${text}`);
    }
  }

  #judge(mark: GroupMark, copiedNow: bigint | undefined, isActive: boolean): Verdict[] {
    const { topic, partition, offset, low, high, isExact } = mark;
    const { isMoved, allowsExtra } = this.#options;
    // The partition was reported as missing.
    if (low === undefined || high === undefined) return [];
    const subject = `${topic}-${partition}: offset ${offset} corresponds to ${high} in the copy`;
    if (copiedNow === undefined) return [['difference', `${subject}, where the group has no offset`]];
    const copied = isActive ? (mark.copied ?? low) : copiedNow;
    const text = `${subject}, where the group is at ${copied}`;
    const skip = `${text} and would skip records; unless it has moved, reset its offset in the copy to ${high}`;
    if (copied > high) return [isMoved ? ['remark', text] : ['difference', skip]];
    if (copied >= low || isActive) return [];
    return [[isExact && !allowsExtra ? 'difference' : 'remark', `${text} and would read records again`]];
  }
}

/** Returns a lookup of the offsets by the partitions of the source. */
export function committed(all: readonly GroupOffset[], prefix: string): (one: TopicPartition) => bigint | undefined {
  const offsets = new Map(all.map((one) => [partitionKey(one), one.offset]));
  return (one) => offsets.get(prefix + partitionKey(one));
}
