import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { backup } from '@naru/rpc';
import type { BackupSettings } from '../backup-core/transitions.ts';
import { type BackupState, isExcluded } from '../metadata/backup-state.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import { dependsOnStore } from '../metadata/tiered-topics.ts';

const weekMs = 7 * 86_400_000;
const defaultIntervalMs = 300_000;
const defaultObjectBytes = 8 * 1024 * 1024;
/** Every round lists the points. */
const retainedPointsMax = 100_000;
const exclusionsMax = 1_000;
const urlLengthMax = 2_000;
/** Without these topics, a restore could not finish transactions or continue groups. */
const requiredTopics = ['__consumer_offsets', '__transaction_state', '__naru_schedules'];

/** A request about the backup is rejected. The message names the cause and the fix. */
export class BackupRefusal extends Error {
  override readonly name = 'BackupRefusal';
  readonly code: KafkaErrorName;

  constructor(code: KafkaErrorName, message: string) {
    super(message);
    this.code = code;
  }
}

/** The settings after a request. Throws `BackupRefusal`. */
export function settingsAfter(
  request: backup.EnableBackupRequest,
  current: BackupState | undefined,
  image: MetadataImage,
): BackupSettings {
  const url = request.url || current?.url;
  if (url === undefined) throw invalid('The cluster has no backup yet, so the URL of a store is required.');
  checkUrlLength(url);
  const intervalMs = inRange(
    'interval in ms',
    request.intervalMs || (current?.intervalMs ?? defaultIntervalMs),
    100,
    weekMs,
  );
  const coveredBeforeMs = current ? (current.coveredMs ?? current.retainedPoints * current.intervalMs) : weekMs;
  const coveredMs = request.retainedPoints * intervalMs || coveredBeforeMs;
  // A shorter interval alone must not expire the history earlier, and a longer one must not expire any point.
  const covering = Math.min(retainedPointsMax, Math.ceil(coveredMs / intervalMs));
  const points = request.retainedPoints || Math.max(current?.retainedPoints ?? 0, covering);
  const objectBytes = request.objectBytes || (current?.objectBytes ?? defaultObjectBytes);
  const keepsExclusions = request.excludedTopics.length === 0 && !request.replacesExclusions;
  const excluded = keepsExclusions ? (current?.excluded ?? []) : request.excludedTopics;
  checkExclusions(excluded, image);
  return {
    url,
    intervalMs,
    retainedPoints: inRange('number of retained points', points, 1, retainedPointsMax),
    coveredMs,
    objectBytes: inRange('object size in bytes', objectBytes, 256, 8 * defaultObjectBytes),
    excluded,
  };
}

export function checkUrlLength(url: string): void {
  inRange('length of the URL', url.length, 1, urlLengthMax);
}

/** Throws `BackupRefusal` if a topic that the change affects depends on the store. */
export function checkNotTiered(
  image: MetadataImage,
  change: string,
  affects = (_topic: string): boolean => true,
): void {
  if (![...image.topics.values()].some((topic) => affects(topic.name) && dependsOnStore(topic))) return;
  const cause = `The backup cannot ${change}, because it holds the only copy of records of tiered topics.`;
  const fix = "'naru backup move URL' takes them to another store. Disabling tiered storage would discard them.";
  throw invalid(`${cause} ${fix}`);
}

export function changedMeanwhile(): BackupRefusal {
  return new BackupRefusal('INVALID_REQUEST', 'Another request has just changed the backup. Check its status.');
}

function checkExclusions(excluded: readonly string[], image: MetadataImage): void {
  inRange('number of exclusions', excluded.length, 0, exclusionsMax);
  const malformed = excluded.find((entry) => !/^[\w.-]{1,249}\*?$/.test(entry));
  if (malformed !== undefined) {
    throw invalid(`The exclusion '${malformed.slice(0, 250)}' is neither a topic name nor a prefix followed by '*'.`);
  }
  const required = requiredTopics.find((topic) => isExcluded({ excluded }, topic));
  if (required !== undefined) throw invalid(`The topic ${required} cannot be excluded, because a restore needs it.`);
  checkNotTiered(image, 'exclude these topics', (topic) => isExcluded({ excluded }, topic));
}

function inRange(what: string, value: number, min: number, max: number): number {
  if (value < min || value > max) throw invalid(`The ${what} must be from ${min} to ${max}, but is ${value}.`);
  return value;
}

function invalid(message: string): BackupRefusal {
  return new BackupRefusal('INVALID_CONFIG', message);
}
