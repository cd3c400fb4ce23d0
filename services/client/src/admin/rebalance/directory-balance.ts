import type { TopicPartition } from '../../topic-partition.ts';
import type { LogDirDescription } from '../log-results.ts';
import { lowest, roomOf, sumOf } from './placement.ts';
import { listed, nameOf } from './plan-summary.ts';
import type { PlannedDirectory, PlannedDirectoryMove, RebalancePlan } from './rebalance-results.ts';

/** A broker refuses a move that leaves less free space. */
const reserveBytes = 16 * 2 ** 20;
const tolerance = 0.05;

interface Replica extends TopicPartition {
  readonly sizeBytes: number;
  /** Undefined if it comes from another broker. */
  readonly from: string | undefined;
}

interface Directory extends Omit<PlannedDirectory, 'bytesAfter'> {
  /** The size of its disk, or 1 if a size is unknown. */
  readonly weight: number;
  readonly replicas: Set<Replica>;
  bytes: number;
  /** Departing replicas add no room, because they may leave last. */
  room: number;
}

/** Adds the moves after which the directories of each broker hold bytes in proportion to the sizes of their disks. */
export function withDirectoryMoves(
  plan: RebalancePlan,
  described: ReadonlyMap<number, readonly LogDirDescription[]>,
  topics: ReadonlySet<string> | undefined,
): RebalancePlan {
  const warnings = [...plan.warnings];
  const all = [...described].flatMap(([id, own]) => {
    const directories = directoriesOf(id, own, plan, topics);
    const open = directories.filter(({ isCordoned }) => !isCordoned);
    const arriving = plan.moves.filter(({ from, to }) => to.includes(id) && !from.includes(id));
    const cordoned = directories.filter(({ isCordoned }) => isCordoned);
    const homeless = [
      ...arriving.map((move) => ({ replica: { ...move, from: undefined }, source: undefined })),
      ...cordoned.flatMap((source) => Array.from(source.replicas, (replica) => ({ replica, source }))),
    ];
    for (const { replica, source } of homeless.sort((a, b) => b.replica.sizeBytes - a.replica.sizeBytes)) {
      const { sizeBytes } = replica;
      const fitting = open.filter(({ room }) => room >= sizeBytes);
      const target = lowest(fitting, ({ bytes, weight, replicas }) => [
        sizeBytes && (bytes + sizeBytes) / weight,
        replicas.size,
      ]);
      if (target !== undefined) shift(replica, source, target);
    }
    while (improve(open));
    for (const { path, replicas } of cordoned.filter((each) => each.replicas.size > 0)) {
      const names = listed('partition', Array.from(replicas, nameOf));
      warnings.push(
        `The cordoned directory ${path} of broker ${id} keeps ${names}, because no other directory has room.`,
      );
    }
    for (const { path } of own.filter(({ error }) => error !== undefined)) {
      warnings.push(`The directory ${path} of broker ${id} is offline.`);
    }
    return directories.length > 1 ? directories : [];
  });
  const directories = all.map(({ brokerId, path, isCordoned, bytesBefore, bytes }) => {
    return { brokerId, path, isCordoned, bytesBefore, bytesAfter: bytes };
  });
  return { ...plan, warnings, directories, directoryMoves: all.flatMap(movesTo) };
}

/** The working directories without the replicas that leave the broker. An unfinished move counts as complete. */
function directoriesOf(
  brokerId: number,
  described: readonly LogDirDescription[],
  { moves }: RebalancePlan,
  topics: ReadonlySet<string> | undefined,
): Directory[] {
  const working = described.filter(({ error }) => error === undefined);
  const leaving = new Set(moves.filter(({ to }) => !to.includes(brokerId)).map(nameOf));
  const counted = working.flatMap(({ path, replicas }) =>
    replicas.filter(({ topic }) => topics?.has(topic) ?? true).map((replica) => ({ ...replica, from: path })),
  );
  const futures = new Map(counted.filter(({ isFuture }) => isFuture).map((replica) => [nameOf(replica), replica.from]));
  const current = counted
    .filter(({ isFuture }) => !isFuture)
    .map((replica) => ({ ...replica, from: futures.get(nameOf(replica)) ?? replica.from }));
  const hasSizes = working.every(({ totalBytes }) => totalBytes !== undefined);
  return working.map(({ path, isCordoned = false, totalBytes = 0, usableBytes = Infinity }) => {
    const own = current.filter(({ from }) => from === path);
    const replicas = new Set(own.filter((replica) => !leaving.has(nameOf(replica))));
    return {
      brokerId,
      path,
      isCordoned,
      replicas,
      weight: hasSizes ? totalBytes : 1,
      bytesBefore: sumOf(own, ({ sizeBytes }) => sizeBytes),
      bytes: sumOf(replicas, ({ sizeBytes }) => sizeBytes),
      room: Math.min(roomOf({ totalBytes, usableBytes }), usableBytes - reserveBytes),
    };
  });
}

/** Makes one move, and returns false if there is none. Each move lowers the sum of the squared excesses. */
function improve(open: readonly Directory[]): boolean {
  const mean = sumOf(open, ({ bytes }) => bytes) / sumOf(open, ({ weight }) => weight);
  const excess = ({ bytes, weight }: Directory): number => bytes - mean * weight;
  const slack = ({ weight }: Directory): number => tolerance * mean * weight;
  const sorted = [...open].sort((a, b) => excess(b) - excess(a));
  for (const source of sorted) {
    for (const target of [...sorted].reverse()) {
      if (excess(source) <= slack(source) && -excess(target) <= slack(target)) continue;
      const gap = excess(source) - excess(target);
      // A replica that is nearly as large as the gap would only reverse it.
      const useful = [...source.replicas].filter(
        ({ sizeBytes }) => sizeBytes > 0 && sizeBytes < 0.9 * gap && sizeBytes <= target.room,
      );
      const best = lowest(useful, ({ sizeBytes }) => [Math.abs(gap / 2 - sizeBytes)]);
      if (best === undefined) continue;
      shift(best, source, target);
      return true;
    }
  }
  return false;
}

function shift(replica: Replica, source: Directory | undefined, target: Directory): void {
  if (source?.replicas.delete(replica)) source.bytes -= replica.sizeBytes;
  target.replicas.add(replica);
  target.bytes += replica.sizeBytes;
  target.room -= replica.sizeBytes;
}

function movesTo({ brokerId, path, replicas }: Directory): PlannedDirectoryMove[] {
  const moved = [...replicas].filter(({ from }) => from !== path);
  return moved.map(({ topic, partition, sizeBytes, from }) => ({ topic, partition, brokerId, from, path, sizeBytes }));
}
