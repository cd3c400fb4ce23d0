import type { backup } from '@naru/rpc';
import { durationText } from '@naru/runtime/units';
import { kindOf, parseObjectKey, parsePointName } from '../backup-core/keys.ts';
import { suspensionOf } from '../backup-core/ownership.ts';
import type { BackupState } from '../metadata/backup-state.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import { slowBrokers } from '../metadata/slow-brokers.ts';
import { isUnknown } from './rebuilt-point.ts';
import { retryMsMin } from './timing.ts';

/** With a very short interval, a single election would otherwise make the backup overdue. */
const overdueMsMin = 10_000;

export function statusOf(image: MetadataImage, nowMs: number, state = image.backup): backup.BackupStatus | undefined {
  if (state === undefined) return undefined;
  const { url, intervalMs, retainedPoints, round, endedRound, requestedRound } = state;
  return {
    ...activityOf(image, state),
    url,
    backupId: state.id,
    intervalMs,
    retainedPoints,
    excludedTopics: [...state.excluded],
    runnerId: runnerOf(image, state.runnerId),
    round,
    endedRound,
    requestedRound,
    lastPoint: describePoint(state.point),
    lastComplete: describePoint(state.complete?.name),
    ageMs: ageOf(state, nowMs),
  };
}

export function activityOf(
  { clusterId = '' }: MetadataImage,
  state: BackupState,
): { readonly state: 'disabled' | 'suspended' | 'active'; readonly problem: string } {
  if (!state.isEnabled) return { state: 'disabled', problem: '' };
  // The runner compares the generations, and records a suspension if they differ.
  const suspension = suspensionOf(state, { clusterId, generation: state.generation });
  if (suspension !== undefined) return { state: 'suspended', problem: suspension };
  return { state: 'active', problem: state.problem ?? damageText(state) ?? '' };
}

/** The registered broker with this id or the next one, in a circle. A slow runner would prolong every hold. */
export function runnerOf({ brokers }: MetadataImage, fromId: number): number {
  const prompt = [...brokers.keys()].filter((id) => !slowBrokers(brokers).has(id));
  const ids = (prompt.length > 0 ? prompt : [...brokers.keys()]).sort((a, b) => a - b);
  return ids.find((id) => id >= fromId) ?? ids[0] ?? fromId;
}

export function ageOf(state: BackupState, nowMs: number): number {
  return elapsedMs(state, state.complete?.timeMs ?? state.enabledMs, nowMs);
}

/** A time in the future is from a clock that was ahead. The waits between the failed rounds then measure the time. */
function elapsedMs({ failures, intervalMs }: BackupState, sinceMs: number, nowMs: number): number {
  if (sinceMs <= nowMs) return Math.floor(nowMs) - sinceMs;
  let waitedMs = 0;
  for (let failure = 1; failure < failures; failure++) {
    const waitMs = retryMsMin * 2 ** failure;
    if (waitMs >= intervalMs) return waitedMs + (failures - failure) * intervalMs;
    waitedMs += waitMs;
  }
  return waitedMs;
}

/** The text of the condition `backup-overdue`. It omits the cause, which can name topics. */
export function overdueText(image: MetadataImage, nowMs: () => number): string | undefined {
  const state = image.backup;
  if (!state?.isEnabled || activityOf(image, state).state === 'suspended') return undefined;
  const ageMs = ageOf(state, nowMs());
  const enabledForMs = elapsedMs(state, state.enabledMs, nowMs());
  if (Math.min(ageMs, enabledForMs) <= Math.max(2 * state.intervalMs, overdueMsMin)) return undefined;
  return `the backup has had no complete restore point for ${durationText(ageMs)}; 'naru backup status' shows the cause`;
}

/** The text of the condition `backup-suspended`. */
export function suspendedText(image: MetadataImage): string | undefined {
  const activity = image.backup && activityOf(image, image.backup);
  if (activity?.state !== 'suspended') return undefined;
  const remedy = "if no other cluster uses it, run 'naru backup resume', and otherwise 'naru backup move'";
  return `the backup is suspended, because ${activity.problem}; ${remedy}`;
}

/** The text of the condition `backup-damaged`. Like a `partitionProblem`, it names one topic, at its start. */
export function damageText(state: BackupState | undefined): string | undefined {
  const [first, ...others] = state?.damage ?? [];
  if (first === undefined || !state?.isEnabled) return undefined;
  const { topic, partition, fromOffset, endOffset, key, code } = first;
  const more = others.length > 0 ? `, and at least ${others.length} more cannot be used` : '';
  const remedy = code === 'archived' ? 'retrieve it from the archive' : 'put back an intact version';
  if (kindOf(key) === 'point') {
    const cure = `'naru backup now' replaces it or names the obstacle, or you can ${remedy}`;
    return `the latest restore point, ${state.id}/${key}, is ${code}${more}; ${cure}`;
  }
  if (isUnknown(parseObjectKey(key))) {
    const cause = 'its manifest was lost together with a restore point';
    return `partition ${topic}-${partition} is not saved: ${cause}; 'naru backup now' rebuilds it or names the obstacle`;
  }
  return (
    `partition ${topic}-${partition} is not saved at offsets ${fromOffset} to ${endOffset - 1}: ` +
    `the object ${state.id}/${key} is ${code}${more}; unless the next round replaces it, ${remedy}, ` +
    `or discard all records below offset ${endOffset} with kafka-delete-records.sh ` +
    '(only below the earliest local offset, if that is lower)'
  );
}

function describePoint(name = ''): backup.BackupPoint | undefined {
  const point = parsePointName(name);
  return point && { name, round: point.round, timeMs: point.timeMs, kind: point.kind };
}
