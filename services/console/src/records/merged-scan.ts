import type { Extent } from './extents.ts';
import type { LogRecord } from './message.ts';
import { PartitionReader, type ReadOptions } from './partition-reader.ts';

/** Where a scan starts in a partition. See `PartitionReader.position`. */
export interface ScanStart extends Extent {
  readonly offset: number;
}

type Placed = Pick<LogRecord, 'offset' | 'timestampMs'>;

export interface ScanOptions<Match> extends ReadOptions {
  readonly limit: number;
  /** Returns a copy of a record that matches. */
  select(record: LogRecord): Match | undefined | Promise<Match | undefined>;
}

export interface ScanResult<Match> {
  readonly records: readonly Match[];
  /** Where a scan in the same direction continues. */
  readonly offsets: ReadonlyMap<number, number>;
  /** The number of offsets that such a scan has to read. */
  readonly remaining: number;
}

/** One partition in a scan. */
interface Lane<Match> {
  readonly partition: number;
  readonly reader: PartitionReader;
  /** The matches that have not been returned yet. */
  readonly found: Match[];
  /** The number of matches at which a read stops. It grows in the partitions that fill the page. */
  wanted: number;
  hasMore: boolean;
}

/** Reads several partitions as one sequence in timestamp order, forward or backward, until `limit` records match. */
export async function scan<Match extends Placed>(
  starts: readonly ScanStart[],
  options: ScanOptions<Match>,
): Promise<ScanResult<Match>> {
  const { direction, limit, budget } = options;
  const lanes = starts.map((start): Lane<Match> => {
    const reader = new PartitionReader(start, start.offset, options);
    const hasMore = reader.remainingFrom(reader.position) > 0;
    return { partition: start.partition, reader, found: [], wanted: Math.ceil(limit / starts.length), hasMore };
  });
  const records: Match[] = [];
  const rank = ({ found }: Lane<Match>): number => (direction === 'newer' ? 1 : -1) * found[0]!.timestampMs;
  while (records.length < limit) {
    const dry = budget.isSpent ? [] : lanes.filter(({ found, hasMore }) => found.length === 0 && hasMore);
    for (const lane of dry) if (!budget.isSpent) await fill(lane, limit - records.length, options);
    if (dry.length > 0) continue;
    // When the budget is spent, the matches so far are returned. The cursor keeps the position of the rest.
    const ready = lanes.filter(({ found }) => found.length > 0);
    if (ready.length === 0) break;
    records.push(ready.reduce((best, lane) => (rank(lane) < rank(best) ? lane : best)).found.shift()!);
  }
  const positionOf = ({ found: [next], reader }: Lane<Match>): number =>
    next === undefined ? reader.position : next.offset + (direction === 'newer' ? 0 : 1);
  return {
    records,
    offsets: new Map(lanes.map((lane) => [lane.partition, positionOf(lane)])),
    remaining: lanes.reduce((sum, lane) => sum + lane.reader.remainingFrom(positionOf(lane)), 0),
  };
}

async function fill<Match>(lane: Lane<Match>, missing: number, { select }: ScanOptions<Match>): Promise<void> {
  const { reader, found } = lane;
  const keep = (match: Match | undefined): boolean =>
    match === undefined || found.push(match) < Math.min(lane.wanted, missing);
  const hasAdvanced = await reader.read((record) => {
    const match = select(record);
    return match instanceof Promise ? match.then(keep) : keep(match);
  });
  lane.hasMore = hasAdvanced && reader.remainingFrom(reader.position) > 0;
  if (found.length === lane.wanted) lane.wanted *= 2;
}
