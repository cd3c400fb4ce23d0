import type { TopicPartition } from '../../topic-partition.ts';
import type { Admin } from '../admin.ts';

/** The offsets of a partition that a change removes or passes over: from `first` up to, but without, `before`. */
export interface Span extends TopicPartition {
  readonly first: number;
  readonly before: number;
  /** The high watermark. */
  readonly end: number;
}

/** A count must not hold up its change for long, least of all during an outage. */
export const quickly = { timeoutMs: 5_000 } as const;

export function keyOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}

export function lengthOf(spans: readonly Span[]): number {
  return spans.reduce((sum, { first, before }) => sum + Math.max(0, before - first), 0);
}

/** Offsets also count transaction markers, aborted records and the gaps of compaction. */
export function upTo(count: number, noun: string): string {
  return `up to ${counted(count, noun)}`;
}

export function counted(count: number, noun: string): string {
  return `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;
}

export interface Extents {
  readonly spans: readonly Span[];
  /** A sentence for each topic or partition that is missing from the spans. */
  readonly unknown: readonly string[];
}

/** Returns the whole logs of these topics. It does not fail, because the user may lack the permission to count. */
export async function extentsOf(admin: Admin, topics: readonly string[]): Promise<Extents> {
  const names = [...new Set(topics)];
  const unknown = (some: readonly string[]): string[] => some.map((name) => `Could not count the records of ${name}.`);
  if (names.length === 0) return { spans: [], unknown: [] };
  try {
    const missing: string[] = [];
    const led: TopicPartition[] = [];
    for (const described of await admin.describeTopics(names, quickly).settled()) {
      if ('error' in described) missing.push(described.name);
      for (const { partition, leader } of 'error' in described ? [] : described.partitions) {
        if (leader === undefined) missing.push(keyOf({ topic: described.name, partition }));
        else led.push({ topic: described.name, partition });
      }
    }
    const [firsts, ends] = await Promise.all([offsetsAt(admin, led, 'earliest'), offsetsAt(admin, led, 'latest')]);
    const spans = led.map((place, i) => ({ ...place, first: firsts[i] ?? 0, before: ends[i] ?? 0, end: ends[i] ?? 0 }));
    return { spans, unknown: unknown(missing) };
  } catch {
    return { spans: [], unknown: unknown(names) };
  }
}

export async function offsetsAt(
  admin: Admin,
  places: readonly TopicPartition[],
  spec: 'earliest' | 'latest' | { readonly timestamp: number },
): Promise<(number | undefined)[]> {
  const queries = places.map(({ topic, partition }) => ({ topic, partition, spec }));
  const found = queries.length === 0 ? [] : await admin.listOffsets(queries, quickly);
  return found.map(({ offset }) => (offset === undefined ? undefined : Number(offset)));
}

/** Ends each span at the offset of its target, and omits the spans without one. */
export function cutAt(
  spans: readonly Span[],
  targets: readonly (TopicPartition & { readonly offset: bigint | number })[],
): Span[] {
  const offsets = new Map(targets.map((target) => [keyOf(target), Number(target.offset)]));
  return spans.flatMap((span) => {
    const offset = offsets.get(keyOf(span));
    return offset === undefined ? [] : { ...span, before: Math.min(offset, span.end) };
  });
}
