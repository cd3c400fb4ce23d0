import { setTimeout as delay } from 'node:timers/promises';
import { type Admin, type CurrentMoves, isRebalancing, KafkaError, type PlannedDirectoryMove } from '@naru/client';
import { CommandError } from '../command.ts';
import { listed } from '../doctor/finding.ts';
import { partitionNames } from '../partitions.ts';
import { locate, nameOf, requestMoves } from './directories.ts';
import { print, withDisplay } from './progress-display.ts';
import { bytesText } from './rebalance-text.ts';
import { clearThrottles } from './throttle.ts';

// The controller's rebalance includes neither moves between data directories nor the reassignments of other tools.

const intervalMs = 500;

export function betweenDirectories({ copies }: CurrentMoves): (PlannedDirectoryMove & { readonly from: string })[] {
  return copies.flatMap(({ topic, partition, brokerId, directories, totalBytes }) =>
    directories === undefined
      ? []
      : { topic, partition, brokerId, from: directories.from, path: directories.to, sizeBytes: totalBytes },
  );
}

/** Waits for moves between directories. A broker may abandon a move, so the location of each replica is checked. */
export async function followDirectories(
  admin: Admin,
  moves: readonly PlannedDirectoryMove[],
  waits: boolean,
): Promise<number> {
  if (moves.length === 0) return 0;
  const detached = 'The moves between directories continue on the brokers. Repeat the command to follow them.';
  if (!waits) return print(detached);
  return withDisplay(detached, async (display, signal) => {
    for (; ; await delay(intervalMs, undefined, { signal })) {
      try {
        const { copies, obstacles } = await admin.rebalancer.currentMoves({ signal });
        const active = new Map(copies.filter(({ directories }) => directories).map((copy) => [nameOf(copy), copy]));
        const located = await locate(admin, moves);
        const shown = { bytesDone: 0, bytesTotal: 0, movesDone: 0, movesSkipped: 0, movesTotal: moves.length };
        for (const [i, move] of moves.entries()) {
          const isDone = located[i]?.current === move.path;
          const { copiedBytes = 0, totalBytes = move.sizeBytes } = active.get(nameOf(move)) ?? {};
          shown.movesDone += Number(isDone);
          shown.bytesDone += isDone ? totalBytes : copiedBytes;
          shown.bytesTotal += totalBytes;
        }
        const offline = new Set(
          located.flatMap(({ known, brokerId }) => (known ? [] : `Broker ${brokerId} is offline.`)),
        );
        display.show({ ...shown, state: 'running', remainingMs: undefined, obstacles: [...offline, ...obstacles] });
        if (offline.size > 0 || located.some(({ future }) => future !== undefined)) continue;
        display.clear();
        const failed = located.filter(({ current, path }) => current !== path).map(nameOf);
        if (failed.length === 0)
          return print(`The moves between directories are complete: ${bytesText(shown.bytesDone)} moved.`);
        throw new CommandError(
          `These replicas have not reached their directories: ${listed(failed)}. See the logs of their brokers, and repeat the command.`,
        );
      } catch (error) {
        if (!(error instanceof KafkaError && error.retriable)) throw error;
        display.warn([`The progress is unknown: ${error.message}`]);
      }
    }
  });
}

/** A move to the current directory ends a copy. Returns whether there was one. */
export async function cancelDirectories(admin: Admin, current: CurrentMoves): Promise<boolean> {
  const back = betweenDirectories(current).map((move) => ({ ...move, path: move.from }));
  await requestMoves(admin, back);
  if (back.length > 0) print(`Cancelled the moves between directories of ${listed(back.map(nameOf))}.`);
  return back.length > 0;
}

/** `--cancel-all`. */
export async function cancelAll(admin: Admin): Promise<number> {
  const { rebalancer } = admin;
  const progress = await rebalancer.progress();
  const own = progress !== undefined && isRebalancing(progress) ? await rebalancer.cancel() : undefined;
  if (own !== undefined) print(`The ${own.description} is being cancelled.`);
  const current = await rebalancer.currentMoves();
  const hasCancelled = (await cancelDirectories(admin, current)) || own !== undefined;
  const others = current.moves.filter(
    (move) => !own?.active.some(({ topic, partition }) => topic === move.topic && partition === move.partition),
  );
  if (others.length === 0) return hasCancelled ? 0 : print('No replica is being moved.');
  await admin
    .alterPartitionReassignments(others.map(({ topic, partition }) => ({ topic, partition, replicas: null })))
    .orThrow();
  print(`Cancelled the reassignment of ${partitionNames(others, ', ')}.`);
  await clearThrottles(admin, [...new Set(others.map(({ topic }) => topic))]);
  return 0;
}
