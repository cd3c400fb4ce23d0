import type { TopicPartition } from '@naru/client';
import { shellWord } from '../../api/shell-word.ts';
import { manual, type Problem } from './problems.ts';

const namedMax = 5;

const kinds = {
  ahead: 'groups are ahead of their translated offsets in the target, and may skip records there',
  moved: 'groups run in the target beyond their translated offsets, which is right if they have moved for good',
  refused: 'groups have members in the target, so their translated offsets cannot be committed yet',
  expired: 'the copies have deleted records that groups may not have read in the source',
} as const;

export type GroupProblemKind = keyof typeof kinds;

/** Returns the command after which the mirror commits the translated offsets of the partitions again. */
export function deletionCommand(group: string, partitions: readonly TopicPartition[]): string {
  const topics = [...new Set(partitions.map(({ topic }) => topic))].map((name) => {
    const numbers = partitions.filter(({ topic }) => topic === name).map(({ partition }) => partition);
    return `--topic ${name}:${numbers.join(',')}`;
  });
  const tool = 'kafka-consumer-groups.sh --bootstrap-server "$TARGET" --delete-offsets';
  return [tool, '--group', shellWord(group), ...topics].join(' ');
}

/** The text has no offsets, because a warning is stored again, and its dismissal ends, whenever it changes. */
export function groupProblem(kind: GroupProblemKind, group: string, partitions: readonly TopicPartition[]): Problem {
  const sorted = partitions.toSorted(
    (a, b) => (a.topic < b.topic ? -1 : +(a.topic > b.topic)) || a.partition - b.partition,
  );
  const names = sorted.slice(0, namedMax).map(({ topic, partition }) => `${topic}-${partition}`);
  const place = `${group} in ${names.join(', ')}${sorted.length > namedMax ? ' and other partitions' : ''}`;
  const steps = {
    ahead: [
      manual(
        'if a group has moved for good, add it to groups.exclude; otherwise stop its members in the target, and run its command with the address of the target',
      ),
      { kind: 'command', text: deletionCommand(group, sorted) } as const,
    ],
    moved: [],
    refused: [manual('stop the members in the target until `naru verify --before-move GROUP` passes')],
    expired: [manual('let the groups catch up in the source before they move')],
  }[kind];
  return { kind, headline: kinds[kind], place, steps };
}

export function shareGroupProblem(group: string): Problem {
  const steps = [manual('set its offsets with kafka-share-groups.sh, and add it to groups.exclude')];
  return { kind: 'share', headline: 'the progress of a share group is not copied', place: group, steps };
}
