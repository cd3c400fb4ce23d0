// Derives what a lost manifest or page has listed from the data objects in the store, which describe themselves.

import { BackupObjectError, hashOf, type ObjectId, unlessUnusable } from '../backup-core/document.ts';
import { decodeFooter, type OpenTransaction } from '../backup-core/footer.ts';
import {
  entryKey,
  objectKey,
  padded,
  parseObjectKey,
  partitionFolder,
  pointsFolder,
  roundPrefix,
} from '../backup-core/keys.ts';
import {
  type DataObject,
  type EpochStart,
  type Manifest,
  type Page,
  type PageContent,
  type PartitionId,
  totalsOf,
} from '../backup-core/manifest.ts';
import { describeObject, replay } from '../backup-core/manifest-builder.ts';
import { leadingTo } from '../backup-core/object-check.ts';
import { unpack } from '../backup-core/pages.ts';
import type { SavedPartition } from '../backup-core/point.ts';
import { forEachConcurrently } from '../log/concurrently.ts';
import type { LostDocuments } from '../replication/tiering/saved-logs.ts';
import type { ParentCare, PartitionJob } from './partition-job.ts';
import { isUnknown } from './rebuilt-point.ts';

/** A batch begins with its base offset, its length and its leader epoch. */
const headBytes = 16;
const footerBytesGuess = 4_096;

/** The part of a job that a reader can also supply. */
interface Rebuild extends Pick<PartitionJob, 'store' | 'log' | 'step'> {
  readonly cut: PartitionId & { readonly startOffset: number };
  readonly terms: { readonly timeMs: number };
  readonly care?: Pick<ParentCare, 'loadSaved' | 'hasOneHistory'>;
}

type Span = Pick<Page, 'baseOffset' | 'endOffset' | 'firstRound' | 'round'>;
type Found = DataObject & { readonly firstEpoch: number };

/** Loads the parent without the documents that have these keys. A page that cannot be rebuilt stays listed. */
export async function parentWithout(job: Rebuild, id: ObjectId, lostKeys: readonly string[]): Promise<Manifest> {
  const { store, cut } = job;
  if (lostKeys.includes(objectKey(cut, id, 'manifest'))) return rebuildManifest(job, id);
  const parent = await store.loadManifest(cut, id);
  if (lostKeys.length === 0) return parent;
  const loadPage = (_: unknown, page: Page): Promise<PageContent | undefined> =>
    (lostKeys.includes(entryKey(cut, page)) ? rebuildPage(job, page) : store.loadPage(cut, page)).catch(unlessUnusable);
  const unpacked = await unpack({ loadPage }, parent, leadingTo(cut, lostKeys));
  return { ...unpacked, epochs: distinct(unpacked.epochs) };
}

/** Like `parentWithout`, for readers. If data objects are lost too, each run of intact ones gets a manifest. */
export async function partsWithout(
  access: Pick<Rebuild, 'store' | 'step' | 'terms'>,
  lost: LostDocuments,
): Promise<Manifest[]> {
  const { log, saved, keys, hasOneHistory, mayHaveDiverged } = lost;
  if (saved.manifest === undefined) return [];
  const job = { ...access, log, cut: saved, care: { loadSaved: async () => saved, hasOneHistory } };
  const rebuilding = parentWithout(job, saved.manifest, keys);
  if (!hasOneHistory || mayHaveDiverged) return [await rebuilding];
  const whole = await rebuilding.catch(unlessUnusable);
  if (whole?.entries.every((entry) => !keys.includes(entryKey(log, entry)))) return [whole];
  const span = spanOf(saved.manifest, saved.startOffset, saved);
  const parts: Manifest[] = [];
  for (const run of await findRuns(job, span, job.terms.timeMs)) parts.push(await manifestOf(job, run));
  return parts;
}

function spanOf(id: ObjectId, baseOffset: number, saved: SavedPartition | undefined): Span {
  const endOffset = isUnknown(id) ? Number.POSITIVE_INFINITY : (saved?.endOffset ?? 0);
  return { baseOffset, endOffset, firstRound: 0, round: id.round };
}

async function manifestOf(job: Rebuild, objects: readonly Found[]): Promise<Manifest> {
  const [{ topicId, partition }, { baseOffset, endOffset }] = [job.cut, totalsOf(objects)];
  return { topicId, partition, startOffset: baseOffset, endOffset, ...(await contentOf(job, objects)) };
}

async function rebuildPage(job: Rebuild, page: Page): Promise<PageContent | undefined> {
  const [objects = []] = await findRuns(job, page, page.savedMs);
  const { sizeBytes, endOffset } = totalsOf(objects);
  return sizeBytes === page.sizeBytes && endOffset === page.endOffset ? contentOf(job, objects) : undefined;
}

async function rebuildManifest(job: Rebuild, id: ObjectId): Promise<Manifest> {
  const { cut, log, terms } = job;
  const saved = await job.care?.loadSaved();
  // The size proves the objects only together with the deleted ones. In a single history, those may be lost.
  const hasOneHistory = job.care?.hasOneHistory ?? false;
  const startOffset = hasOneHistory ? cut.startOffset : (saved?.startOffset ?? 0);
  const span = spanOf(id, startOffset, saved);
  const runs = await findRuns(job, span, terms.timeMs);
  const objects = runs.find((run) => totalsOf(run).endOffset >= Math.min(log.logStartOffset, span.endOffset)) ?? [];
  const { sizeBytes, baseOffset, endOffset } = totalsOf(objects);
  const isWhole = endOffset === span.endOffset && sizeBytes === saved?.sizeBytes;
  // The log can replace the last objects. The size then proves nothing, so the store must have only one history.
  const isPart = endOffset < span.endOffset || startOffset !== saved?.startOffset || baseOffset > startOffset;
  const isContinued = hasOneHistory && isPart && objects.length > 0 && log.logStartOffset <= endOffset;
  if (baseOffset === startOffset && (isWhole || isContinued)) return manifestOf(job, objects);
  const intactFrom = isContinued ? Math.min(baseOffset, log.logStartOffset) : log.logStartOffset;
  const remedy = `put the objects back, or give up the records below offset ${intactFrom} with kafka-delete-records.sh`;
  const [key, cause] = isUnknown(id)
    ? [`${pointsFolder}${padded(id.round)}-*`, 'the other objects cannot replace it']
    : [objectKey(cut, id, 'manifest'), 'objects that it names are lost too'];
  throw new BackupObjectError('missing', key, `${cause}; ${remedy}`);
}

/** The runs of adjacent objects in a span, in order. A round replaces only the end of a log, so the latest counts. */
async function findRuns(job: Rebuild, span: Span, savedMs: number): Promise<Found[][]> {
  const { store, cut } = job;
  const listed: { key: string; size: number; round: number }[] = [];
  for await (const { key, size } of store.listSizes(partitionFolder(cut), roundPrefix(cut, span.firstRound))) {
    const round = parseObjectKey(key)?.round ?? -1;
    if (round > span.round) break;
    if (round >= 0 && key.endsWith('.data') && size > headBytes) listed.push({ key, size, round });
  }
  const objects: Found[] = [];
  await forEachConcurrently(listed, async ({ key, size, round }) => {
    const found = await inspect(job, key, size, { round, savedMs }).catch(unlessUnusable);
    if (found !== undefined && found.endOffset > span.baseOffset) objects.push(found);
  });
  const latestFirst = (a: Found, b: Found): number => b.round - a.round || b.endOffset - a.endOffset;
  const runs: Found[][] = [];
  for (const [index, object] of objects.sort(latestFirst).entries()) {
    const [neededEnd, next] = [runs.at(-1)?.at(-1)?.baseOffset ?? span.endOffset, objects[index + 1]];
    if (object.endOffset > neededEnd) continue;
    // Of two uploads of the same offsets in one round, a witness has rejected one.
    if (next !== undefined && latestFirst(object, next) === 0) break;
    if (object.endOffset < neededEnd || runs.length === 0) runs.push([]);
    runs.at(-1)?.push({ ...object, baseOffset: Math.max(object.baseOffset, span.baseOffset) });
    if (object.baseOffset <= span.baseOffset) break;
  }
  return runs.reverse().map((run) => run.reverse());
}

async function inspect(
  { store, step }: Rebuild,
  key: string,
  size: number,
  origin: Pick<DataObject, 'round' | 'savedMs'>,
): Promise<Found | undefined> {
  for (const length of [Math.min(size, footerBytesGuess), size]) {
    await step('fetch', length);
    const tail = await store.read(key, { start: size - length, length });
    const bytes = tail.subarray(tail.lastIndexOf('{"format":'));
    if (!key.includes(hashOf(bytes))) continue;
    const head = await store.read(key, { start: 0, length: headBytes });
    const object = describeObject(decodeFooter(key, bytes), bytes, {
      ...origin,
      baseOffset: Number(head.readBigInt64BE()),
    });
    return { ...object, firstEpoch: head.readInt32BE(12) };
  }
  return undefined;
}

/** Downloads only the objects in which a leader epoch may begin. The last one also has the open transactions. */
async function contentOf(job: Rebuild, entries: readonly Found[]): Promise<PageContent & Pick<Manifest, 'open'>> {
  const epochs: EpochStart[] = [];
  let open: readonly OpenTransaction[] = [];
  for (const [index, object] of entries.entries()) {
    epochs.push({ epoch: object.firstEpoch, startOffset: object.baseOffset });
    if (entries[index + 1]?.firstEpoch === object.firstEpoch) continue;
    await job.step('fetch', object.sizeBytes);
    const { batches, footer } = await job.store.loadObject(job.cut, object);
    const replayed = replay(batches, footer.openBefore);
    epochs.push(...replayed.epochs);
    open = replayed.open;
  }
  return { entries, epochs: distinct(epochs), open };
}

function distinct(epochs: readonly EpochStart[]): EpochStart[] {
  const sorted = epochs.toSorted((a, b) => a.epoch - b.epoch || a.startOffset - b.startOffset);
  return sorted.filter(({ epoch }, index) => epoch > (sorted[index - 1]?.epoch ?? -1));
}
