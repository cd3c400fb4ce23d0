import { durationText } from '@naru/runtime/units';
import type { BackupStore } from '../backup-core/backup-store.ts';
import { unlessUnusable } from '../backup-core/document.ts';
import type { ListedPoint } from '../backup-core/keys.ts';
import { ancestryOf, planExpiry } from '../backup-core/lineage.ts';
import { type BackupState, decodeBackupState } from '../metadata/backup-state.ts';
import { paths } from '../metadata/znode-paths.ts';
import type { BackupContext } from './backup-context.ts';
import { BackupRefusal } from './settings.ts';

/** Expiry keeps the partitions of every held point in memory. */
const heldMax = 32;

/**
 * The names of the points that may have the only copy of another cluster's records when this one takes over the store.
 * For each other history, they are its last readable point, its last complete one, and those that it has held itself.
 */
export async function pointsToHold(
  store: BackupStore,
  points: readonly ListedPoint[],
  isOwn: (point: ListedPoint) => boolean,
): Promise<string[]> {
  const held: string[] = [];
  for (const last of lastPointsOf(points).filter((point) => !isOwn(point))) {
    const heldBefore = held.length;
    for (const { name, kind } of ancestryOf(points, last.name)) {
      if (kind === 'partial' && held.length > heldBefore) continue;
      let state: Uint8Array | undefined;
      const loading = store.loadPoint(name, ({ path, data }) => {
        if (path === paths.backup) state = data;
      });
      if ((await loading.catch(unlessUnusable)) === undefined) continue;
      held.push(name, ...((state && decodeBackupState(paths.backup, state).held) ?? []));
      if (kind !== 'partial') break;
    }
  }
  return held;
}

/** The end of each history. */
export function lastPointsOf(points: readonly ListedPoint[]): ListedPoint[] {
  const parents = new Set(points.map(({ parentHash }) => parentHash));
  return points.filter(({ hash }) => !parents.has(hash));
}

/** The held points with those of a round. `points` must have the committed point. Throws `BackupRefusal`. */
export function heldWith(round: number, points: readonly ListedPoint[], state: BackupState): string[] {
  // A running expiry has made its plan without this request.
  const { strays, expired } = planExpiry(points, state);
  const leaving = new Set([...strays, ...expired.map(({ point }) => point)]);
  const names = points.filter((point) => point.round === round && !leaving.has(point)).map(({ name }) => name);
  const held = [...new Set([...(state.held ?? []), ...names])].sort();
  if (names.length > 0 && held.length <= heldMax) return held;
  const problem =
    names.length === 0
      ? `The point ${round} does not exist or has expired. 'naru backup list' shows the points.`
      : `At most ${heldMax} points can be held. 'naru backup give-up' lets one expire with the records that only it has.`;
  throw new BackupRefusal('INVALID_REQUEST', problem);
}

/** Throws `BackupRefusal` if the cluster that has written a point may still be running. */
export function checkSilence(
  { timeMs }: ListedPoint,
  { intervalMs }: BackupState,
  { runtime }: BackupContext,
  alternative: string,
): void {
  const waitMs = timeMs + 2 * intervalMs - runtime.clock.wallMs();
  if (waitMs <= 0) return;
  const cause = `Another cluster has written a point at ${new Date(timeMs).toISOString()}, and may still be running.`;
  const fix = `Stop it and try again in ${durationText(waitMs)}, or ${alternative}.`;
  throw new BackupRefusal('INVALID_REQUEST', `${cause} ${fix}`);
}
