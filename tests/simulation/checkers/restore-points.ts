import { isDeepStrictEqual } from 'node:util';
import {
  decodeDataObject,
  decodeManifest,
  decodePoint,
  type LoadedObject,
  type Manifest,
  objectKey,
  type SavedPartition,
  type WholePoint,
} from '@naru/broker/backup';
import { storedObjectsOf } from '../backup/stored-objects.ts';
import { churnTopic } from '../swarm/churn.ts';
import { require } from '../swarm/violation.ts';
import { type CommittedLog, type CommittedLogs, firstDifference, type KeptBatch, LogScan } from './committed-logs.ts';
import { compactedTopics } from './compaction.ts';

export interface CheckedPoint extends WholePoint {
  readonly name: string;
  /** The point and all objects that it names, by their keys in the store. */
  readonly objects: ReadonlyMap<string, Buffer>;
}

/** Compares a point with the committed logs: its content (B1, B2), and for a complete point its instant (B6). */
export function checkPoint(key: string, store: ReadonlyMap<string, Buffer>, logs: CommittedLogs): CheckedPoint {
  const [backupId, folder, name = ''] = key.split('/');
  const objects = new Map<string, Buffer>();
  const read = (relativeKey: string): Buffer => {
    const bytes = store.get(`${backupId}/${relativeKey}`);
    require(bytes !== undefined, 'B2', () => `the point ${name} needs ${relativeKey}, which is not in the store`);
    objects.set(`${backupId}/${relativeKey}`, bytes);
    return bytes;
  };
  const point = decodePoint(key, read(`${folder}/${name}`));
  for (const saved of point.partitions) {
    const log = logs.of(saved);
    const where = `${log.name} in the ${point.kind} point of round ${point.round}`;
    if (isMarkedForDeletion(point, saved.topic)) continue;
    require(saved.startOffset <= log.deletableBelow, 'B1', () =>
      `${where} starts at ${saved.startOffset}, but the records from ${log.deletableBelow} on are retained`);
    if (saved.manifest === undefined) continue;
    const manifest = decodeManifest(where, read(objectKey(saved, saved.manifest, 'manifest')));
    const entries = storedObjectsOf(manifest, read);
    const loaded = entries.map((each) => decodeDataObject(where, read(objectKey(saved, each, 'data')), each));
    require(manifest.startOffset <= saved.startOffset && manifest.endOffset === saved.endOffset, 'B2', () =>
      `${where} has other offsets than its manifest`);
    if (compactedTopics.has(log.topic)) checkCompacted(where, saved, loaded, log);
    else checkWhole(where, { ...manifest, entries }, loaded, log);
  }
  if (point.kind !== 'partial') checkInstant(point, logs);
  return { ...point, name, objects };
}

function isMarkedForDeletion({ tree }: WholePoint, topic: string): boolean {
  return tree.some(({ path }) => path === `/admin/delete_topics/${topic}`);
}

function checkWhole(where: string, manifest: Manifest, loaded: readonly LoadedObject[], log: CommittedLog): void {
  for (const [index, { baseOffset, endOffset }] of manifest.entries.entries()) {
    const { batches, footer } = loaded[index] as LoadedObject;
    const committed = log.batches.filter((batch) => batch.endOffset > baseOffset && batch.baseOffset < endOffset);
    require(Buffer.concat(committed.map(({ bytes }) => bytes)).equals(batches), 'B2', () =>
      `${where}: the object of [${baseOffset}, ${endOffset}) differs from the committed batches`);
    const aborts = log.scan.transactions
      .filter(
        ({ outcome, markerOffset }) => outcome === 'abort' && markerOffset >= baseOffset && markerOffset < endOffset,
      )
      .map(({ producerId, firstOffset, markerOffset }) => ({ producerId, firstOffset, markerOffset }))
      .sort((a, b) => a.markerOffset - b.markerOffset);
    require(isDeepStrictEqual(footer.aborts, aborts), 'B2', () =>
      `${where}: a footer lists the aborts ${JSON.stringify(footer.aborts)}, the log has ${JSON.stringify(aborts)}`);
  }
  const [listed, open] = [manifest.open, log.scan.openAt(manifest.endOffset)].map((transactions) =>
    transactions.map(({ firstOffset }) => firstOffset).join(),
  );
  require(listed === open, 'B2', () => `${where} lists open transactions at [${listed}], the log has [${open}]`);
}

function checkCompacted(
  where: string,
  saved: SavedPartition,
  loaded: readonly LoadedObject[],
  log: CommittedLog,
): void {
  const scan = new LogScan();
  for (const { batches } of loaded) scan.add(batches);
  const expected = log.scan.essenceAt(saved.endOffset).filter(({ offset }) => offset >= saved.startOffset);
  const difference = firstDifference(scan.essenceAt(saved.endOffset), expected);
  require(difference === undefined, 'B2', () => `${where}, up to ${saved.endOffset}: ${difference}`);
}

/** Row 102: no batch of the point was committed after a batch that it lacks. */
function checkInstant(point: WholePoint, logs: CommittedLogs): void {
  const ends = new Map(point.partitions.map((saved) => [logs.of(saved), saved.endOffset]));
  const isSaved = ({ log, endOffset }: KeptBatch): boolean => endOffset <= (ends.get(log) ?? 0);
  const mayBeDeleted = (log: CommittedLog): boolean =>
    log.topic === churnTopic && (isMarkedForDeletion(point, log.topic) || !ends.has(log));
  const last = logs.batches.findLast(isSaved);
  const missing = logs.batches.find((batch) => !isSaved(batch) && !mayBeDeleted(batch.log));
  if (last === undefined || missing === undefined) return;
  require(last.event <= missing.event, 'B6', () =>
    `the point of round ${point.round} has ${last.log.name}@${last.baseOffset}, but not the earlier ${missing.log.name}@${missing.baseOffset}`);
}
