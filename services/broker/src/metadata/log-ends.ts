import type { ZnodeFields } from './znode-fields.ts';

/** The end of a log. A record is identified by its leader epoch and its offset (L5). */
export interface LogEnd {
  /** Leader epoch of the last batch; -1 without batches. */
  readonly leaderEpoch: number;
  readonly endOffset: number;
}

/** By topic id and partition. A log that is not listed is empty, or does not exist. */
export type LogEnds = ReadonlyMap<string, ReadonlyMap<number, LogEnd>>;

export const emptyLogEnd: LogEnd = { leaderEpoch: -1, endOffset: 0 };

/**
 * Positive when `a` is more recent than `b`. A log whose records have all been deleted has no epoch, but its end is a
 * committed offset, so the offsets alone decide.
 */
export function compareLogEnds(a: LogEnd, b: LogEnd): number {
  const haveEpochs = a.leaderEpoch >= 0 && b.leaderEpoch >= 0;
  return (haveEpochs ? a.leaderEpoch - b.leaderEpoch : 0) || a.endOffset - b.endOffset;
}

/** For each topic id, one flat list of partition, leader epoch and end offset: a broker may have thousands of logs. */
export function encodeLogEnds(ends: LogEnds): Record<string, number[]> {
  return Object.fromEntries(
    [...ends].map(([topicId, partitions]) => [
      topicId,
      [...partitions].flatMap(([partition, { leaderEpoch, endOffset }]) => [partition, leaderEpoch, endOffset]),
    ]),
  );
}

export function decodeLogEnds(fields: ZnodeFields): LogEnds {
  return new Map(fields.names().map((topicId) => [topicId, decodeTopicEnds(fields, topicId)]));
}

function decodeTopicEnds(fields: ZnodeFields, topicId: string): Map<number, LogEnd> {
  const numbers = fields.integers(topicId, -1, Number.MAX_SAFE_INTEGER);
  if (numbers.length % 3 !== 0) fields.fail(`the log ends of ${topicId} are not triples`);
  const ends = new Map<number, LogEnd>();
  for (let i = 0; i < numbers.length; i += 3) {
    ends.set(numbers[i] as number, { leaderEpoch: numbers[i + 1] as number, endOffset: numbers[i + 2] as number });
  }
  return ends;
}
