// Derives what a lost point has named from an earlier point and from the manifests in the store.

import type { BackupStore } from '../backup-core/backup-store.ts';
import { BackupObjectError, type ObjectId, unlessUnusable } from '../backup-core/document.ts';
import {
  kindOf,
  type ListedPoint,
  parseObjectKey,
  parsePointName,
  partitionFolder,
  pointsFolder,
  roundPrefix,
} from '../backup-core/keys.ts';
import { type PartitionId, partitionKey, savedBytesOf } from '../backup-core/manifest.ts';
import type { SavedPartition } from '../backup-core/point.ts';
import { asLoss, loadPartitions, newPartitions, type Partitions } from '../backup-core/point-partitions.ts';
import { forEachConcurrently } from '../log/concurrently.ts';
import type { BackupState } from '../metadata/backup-state.ts';
import { logStartOf } from '../metadata/log-start.ts';
import { type MetadataImage, topicById } from '../metadata/metadata-image.ts';
import { dependsOnStore } from '../metadata/tiered-topics.ts';

/** No object has this hash, so the manifest counts as lost, and is rebuilt from the data objects. */
const unknownHash = '0'.repeat(32);
const triedManifestsMax = 8;

/** What the next point continues. */
export interface Parent {
  readonly header: ListedPoint | undefined;
  readonly partitions: Partitions;
}

export interface Evidence {
  readonly store: BackupStore;
  readonly state: BackupState;
  readonly image: MetadataImage;
}

type Named = PartitionId & { readonly topic: string };

/** Whether the manifest was lost together with its point, so that its end and its size are unknown too. */
export function isUnknown(manifest: ObjectId | undefined): boolean {
  return manifest?.hash === unknownHash;
}

/**
 * Stands in for the committed point. An earlier version of a partition will do if the replicas have the rest, so only
 * tiered partitions need their latest manifests. Throws `BackupObjectError` if the store has no trace of the backup.
 */
export async function rebuildPoint(evidence: Evidence): Promise<Parent> {
  const { store, state, image } = evidence;
  const { round = 0, parentHash } = parsePointName(state.point ?? '') ?? {};
  if ((await store.list('').next()).done && (await store.readMarker().catch(asLoss)) instanceof Error) {
    const remedy = "check the store, and put the objects back or run 'naru backup resume'";
    throw new BackupObjectError('missing', `${store.id}/${pointsFolder}${state.point}`, `so are all others; ${remedy}`);
  }
  const earlier = (await store.listPoints()).filter((point) => point.round < round).reverse();
  const own = earlier.filter(({ hash }) => state.written.includes(hash));
  const basis = await firstReadable(store, [...earlier.filter(({ hash }) => hash === parentHash), ...own]);
  const partitions = newPartitions(basis.partitions);
  const tiered = [...image.topics.values()]
    .filter(dependsOnStore)
    .flatMap((topic) => topic.partitions.map((_, partition) => ({ topic: topic.name, topicId: topic.id, partition })));
  await forEachConcurrently(tiered, async (id) => {
    const rounds = { after: basis.header?.round ?? 0, last: round };
    const saved = await latestVersion(evidence, id, rounds, partitions.get(partitionKey(id)));
    if (saved !== undefined) partitions.set(partitionKey(id), saved);
  });
  return { header: basis.header, partitions };
}

/** Looks again for the unknown manifests of a partial point, because an operator may have put objects back. */
export async function withReturned(evidence: Evidence, partitions: Partitions): Promise<Partitions> {
  const { store, state } = evidence;
  const unknown = partitions.filter(({ manifest }) => isUnknown(manifest));
  const last = unknown[0]?.manifest?.round;
  if (last === undefined) return partitions;
  const listed = await store.listPoints(last - 1);
  const own = listed.filter(({ round, name }) => round === last && !state.held?.includes(name));
  const [returned, result] = [(await firstReadable(store, own)).partitions, newPartitions(partitions)];
  await forEachConcurrently(unknown, async (saved) => {
    const [key, rounds] = [partitionKey(saved), { after: 0, last: saved.manifest?.round ?? last }];
    const exact = rounds.last === last ? returned.get(key) : undefined;
    result.set(key, exact ?? (await latestVersion(evidence, saved, rounds)) ?? saved);
  });
  return result;
}

async function firstReadable(store: BackupStore, points: readonly ListedPoint[]): Promise<Parent> {
  for (const header of points) {
    const loaded = await loadPartitions(store, header.name).catch(asLoss);
    if (!(loaded instanceof Error)) return { header, partitions: loaded.partitions };
  }
  return { header: undefined, partitions: newPartitions() };
}

/** B1: the result has every retained record that may have left the disks. */
async function latestVersion(
  { store, state, image }: Evidence,
  id: Named,
  { after, last }: { readonly after: number; readonly last: number },
  earlier?: SavedPartition,
): Promise<SavedPartition | undefined> {
  const recorded = topicById(image, id.topicId)?.partitions[id.partition]?.state;
  const { retained, local } = logStartOf(recorded);
  const neededEnd = Math.max(local, recorded?.tieredEnd?.offset ?? 0);
  const suffices = (saved: SavedPartition | undefined): boolean =>
    neededEnd === retained || (saved !== undefined && saved.startOffset <= retained && saved.endOffset >= neededEnd);
  // The rounds of other histories precede the current term, which begins with a new manifest for every partition.
  const { held = [], checkRound = 0 } = state;
  const first = 1 + Math.max(after, held.length > 0 && checkRound < last ? checkRound : 0);
  const versions = (await versionsBetween(store, id, first, last)).filter(suffices).sort(latestFirst);
  // Of two uploads of the same offsets in one round, a witness has rejected one.
  const latest = versions.find((one) => versions.every((other) => other === one || latestFirst(one, other) !== 0));
  // The manifest may be one that no witness has confirmed, so the next round repeats the records that are still local.
  if (latest !== undefined) return { ...latest, witnessedEnd: local < latest.endOffset ? local : undefined };
  if (suffices(earlier)) return earlier;
  const range = { startOffset: retained, endOffset: neededEnd, witnessedEnd: local };
  return { ...id, ...range, lastEpoch: -1, sizeBytes: 0, manifest: { round: last, hash: unknownHash }, isBehind: true };
}

function latestFirst(a: SavedPartition, b: SavedPartition): number {
  return (b.manifest?.round ?? 0) - (a.manifest?.round ?? 0) || b.endOffset - a.endOffset;
}

async function versionsBetween(store: BackupStore, id: Named, first: number, last: number): Promise<SavedPartition[]> {
  const listed: ObjectId[] = [];
  for await (const key of store.list(partitionFolder(id), roundPrefix(id, first))) {
    const object = parseObjectKey(key);
    if (object === undefined || kindOf(key) !== 'manifest') continue;
    if (object.round > last) break;
    if (listed.push({ round: object.round, hash: object.hash }) > triedManifestsMax) listed.shift();
  }
  const versions: SavedPartition[] = [];
  for (const manifest of listed) {
    const content = await store.loadManifest(id, manifest).catch(unlessUnusable);
    if (content === undefined) continue;
    const { startOffset, endOffset, epochs } = content;
    const totals = { lastEpoch: epochs.at(-1)?.epoch ?? -1, sizeBytes: savedBytesOf(content) };
    versions.push({ ...id, startOffset, endOffset, ...totals, manifest, isBehind: true });
  }
  return versions;
}
