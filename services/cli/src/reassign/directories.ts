import { setTimeout as delay } from 'node:timers/promises';
import { type Admin, ReplicaNotAvailableError, type TopicPartition } from '@naru/client';
import { CommandError } from '../command.ts';
import { partitionName } from '../partitions.ts';
import type { Placement } from './reassignment-file.ts';

/** A replica for which `log_dirs` of the reassignment file names a directory. */
export interface DirectoryMove extends TopicPartition {
  readonly brokerId: number;
  readonly path: string;
}

interface LocatedMove extends DirectoryMove {
  /** The working directories of the broker; undefined if it is not running. */
  readonly known: readonly string[] | undefined;
  readonly current: string | undefined;
  /** The directory to which the replica is being copied. */
  readonly future: string | undefined;
}

const retryMs = 100;

export function directoryMoves(wanted: readonly Placement[]): readonly DirectoryMove[] {
  return wanted.flatMap(({ topic, partition, replicas, directories = [] }) =>
    directories.flatMap((path, i) =>
      path === 'any' ? [] : { topic, partition, brokerId: replicas[i] as number, path: path.replace(/(?<=.)\/$/, '') },
    ),
  );
}

export async function locate(admin: Admin, moves: readonly DirectoryMove[]): Promise<readonly LocatedMove[]> {
  if (moves.length === 0) return [];
  const described = await admin.describeLogDirs();
  const [current, future] = [new Map<string, string>(), new Map<string, string>()];
  for (const [brokerId, directories] of described) {
    for (const { path, replicas } of directories) {
      for (const replica of replicas) (replica.isFuture ? future : current).set(nameOf({ ...replica, brokerId }), path);
    }
  }
  return moves.map((move) => ({
    ...move,
    known: described.get(move.brokerId)?.flatMap(({ path, error }) => (error === undefined ? path : [])),
    current: current.get(nameOf(move)),
    future: future.get(nameOf(move)),
  }));
}

/**
 * Checks all directories before anything changes, and returns the moves that are needed. The assignment that Kafka's
 * tool prints for a rollback names the current directories, which also works with brokers that cannot move replicas.
 */
export async function neededMoves(admin: Admin, wanted: readonly Placement[]): Promise<readonly LocatedMove[]> {
  const located = await locate(admin, directoryMoves(wanted));
  for (const move of located) {
    const { known, brokerId, path } = move;
    if (known?.includes(path)) continue;
    const problem = known === undefined ? 'is not running' : `has no directory '${path}'`;
    const allowed = (known ?? []).map((each) => `'${each}' or `).join('');
    throw new CommandError(
      `broker ${brokerId} ${problem}: "log_dirs" of ${partitionName(move)} can be ${allowed}"any"`,
    );
  }
  return located.filter(({ known, current, future, path }) => known?.length !== 1 && (future ?? current) !== path);
}

/** Adds `log_dirs`. A replica without an entry in `paths` may be in any directory. */
export function withDirectories(placements: readonly Placement[], paths: readonly DirectoryMove[]): Placement[] {
  const byName = new Map(paths.map((move) => [nameOf(move), move.path]));
  return placements.map((placement) => {
    return {
      ...placement,
      directories: placement.replicas.map((brokerId) => byName.get(nameOf({ ...placement, brokerId })) ?? 'any'),
    };
  });
}

/** Returns the moves whose replica does not exist yet. Their brokers create it in the requested directory. */
export async function requestMoves(admin: Admin, moves: readonly DirectoryMove[]): Promise<readonly DirectoryMove[]> {
  if (moves.length === 0) return [];
  const results = await admin.alterReplicaLogDirs(moves).settled();
  const failed = results.filter(({ error }) => error !== undefined && !(error instanceof ReplicaNotAvailableError));
  if (failed.length === 0) return moves.filter((_, index) => results[index]?.error !== undefined);
  const lines = failed.map((result) => `${nameOf(result)}: ${result.error?.message}`);
  throw new CommandError(`Error moving replica(s) between log directories:\n${lines.join('\n')}`);
}

/** Repeats the requests until the reassignment has created all replicas. */
export async function startMoves(admin: Admin, moves: readonly DirectoryMove[], timeoutMs: number): Promise<void> {
  const deadlineMs = performance.now() + timeoutMs;
  for (let left = await requestMoves(admin, moves); left.length > 0; left = await requestMoves(admin, left)) {
    if (performance.now() > deadlineMs) {
      const names = left.map(nameOf).join(',');
      throw new CommandError(`The replicas ${names} do not exist yet; repeat the command with --additional`);
    }
    await delay(retryMs);
  }
  for (const move of moves) {
    const replica = `replica ${partitionName(move)} with broker ${move.brokerId}`;
    process.stdout.write(`Successfully started moving log directory to ${move.path} for ${replica}\n`);
  }
}

/** `--verify`. Returns whether all of these moves have ended. */
export async function verifyMoves(admin: Admin, wanted: readonly Placement[]): Promise<boolean> {
  const located = await locate(admin, directoryMoves(wanted));
  for (const move of located) process.stdout.write(`Reassignment of replica ${nameOf(move)} ${statusOf(move)}.\n`);
  return located.every(({ future }) => future === undefined);
}

function statusOf({ current, future, path }: LocatedMove): string {
  if (future !== undefined) return future === path ? 'is still in progress' : `goes to ${future} rather than ${path}`;
  if (current === undefined) return 'cannot be verified, because no working log directory has the replica';
  return current === path ? 'completed successfully' : `is not active, and it is in ${current} rather than ${path}`;
}

/** `--cancel`: a move to the current directory ends the copy. Returns whether any move was active. */
export async function cancelMoves(admin: Admin, wanted: readonly Placement[]): Promise<boolean> {
  const back = (await locate(admin, directoryMoves(wanted))).flatMap(({ current, future, ...move }) =>
    current === undefined || future === undefined ? [] : { ...move, path: current },
  );
  if (back.length === 0) return false;
  await requestMoves(admin, back);
  process.stdout.write(`Successfully cancelled log directory moves for: ${back.map(nameOf).join(',')}\n`);
  return true;
}

/** `t-0-1`: Kafka's name for the replica of `t-0` on broker 1. */
export function nameOf(replica: Omit<DirectoryMove, 'path'>): string {
  return `${partitionName(replica)}-${replica.brokerId}`;
}
