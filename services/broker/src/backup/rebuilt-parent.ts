// Derives what a lost manifest or page has listed from the data objects in the store, which describe themselves.
import { forEachConcurrently } from '../log/concurrently.ts';
import { BackupObjectError, hashOf, type ObjectId, unlessUnusable } from './core/document.ts';
import { decodeFooter, type OpenTransaction } from './core/footer.ts';
import { entryKey, objectKey, parseObjectKey, partitionsFolder, roundPrefix } from './core/keys.ts';
import {
  type DataObject,
  type EpochStart,
  type Manifest,
  type Page,
  type PageContent,
  partitionKey,
  totalsOf,
} from './core/manifest.ts';
import { describeObject, replay } from './core/manifest-builder.ts';
import { leadingTo } from './core/object-check.ts';
import { unpack } from './core/pages.ts';
import type { PartitionJob } from './partition-job.ts';

/** A batch begins with its base offset, its length and its leader epoch. */
const headBytes = 16;
const footerBytesGuess = 4_096;

type Span = Pick<Page, 'baseOffset' | 'endOffset' | 'firstRound' | 'round'>;
type Found = DataObject & { readonly firstEpoch: number };

/** Loads the parent without the documents that have these keys. A page that cannot be rebuilt stays listed. */
export async function parentWithout(job: PartitionJob, id: ObjectId, lostKeys: readonly string[]): Promise<Manifest> {
  const { store, cut } = job;
  if (lostKeys.includes(objectKey(cut, id, 'manifest'))) return rebuildManifest(job, id);
  const parent = await store.loadManifest(cut, id);
  if (lostKeys.length === 0) return parent;
  const loadPage = (_: unknown, page: Page): Promise<PageContent | undefined> =>
    (lostKeys.includes(entryKey(cut, page)) ? rebuildPage(job, page) : store.loadPage(cut, page)).catch(unlessUnusable);
  const unpacked = await unpack({ loadPage }, parent, leadingTo(cut, lostKeys));
  return { ...unpacked, epochs: distinct(unpacked.epochs) };
}

async function rebuildPage(job: PartitionJob, page: Page): Promise<PageContent | undefined> {
  const objects = await findObjects(job, page, page.savedMs);
  const { sizeBytes, endOffset } = totalsOf(objects);
  return sizeBytes === page.sizeBytes && endOffset === page.endOffset ? contentOf(job, objects) : undefined;
}

async function rebuildManifest(job: PartitionJob, id: ObjectId): Promise<Manifest> {
  const { cut, log, terms } = job;
  const saved = await job.care?.loadSaved();
  const { startOffset = 0, endOffset: savedEnd = 0 } = saved ?? {};
  const span = { baseOffset: startOffset, endOffset: savedEnd, firstRound: 0, round: id.round };
  const objects = await findObjects(job, span, terms.timeMs);
  const { sizeBytes, endOffset } = totalsOf(objects);
  const isWhole = endOffset === savedEnd && sizeBytes === saved?.sizeBytes;
  // The log can replace the last objects. The size then proves nothing, so the store must have only one history.
  const isContinued = log.logStartOffset <= endOffset && endOffset < savedEnd && job.care?.hasOneHistory;
  if (isWhole || isContinued)
    return {
      topicId: cut.topicId,
      partition: cut.partition,
      startOffset,
      endOffset,
      ...(await contentOf(job, objects)),
    };
  const remedy = `put them back, or give up the records below offset ${log.logStartOffset} with kafka-delete-records.sh`;
  throw new BackupObjectError(
    'missing',
    objectKey(cut, id, 'manifest'),
    `objects that it names are lost too; ${remedy}`,
  );
}

/** The adjacent objects from the start of the span on. A round replaces only the end of a log, so the latest counts. */
async function findObjects(job: PartitionJob, span: Span, savedMs: number): Promise<Found[]> {
  const { store, cut } = job;
  const listed: { key: string; size: number; round: number }[] = [];
  const folder = `${partitionsFolder}${partitionKey(cut)}/`;
  for await (const { key, size } of store.listSizes(folder, roundPrefix(cut, span.firstRound))) {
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
  let chain: Found[] = [];
  for (const [index, object] of objects.sort(latestFirst).entries()) {
    const [neededEnd, next] = [chain.at(-1)?.baseOffset ?? span.endOffset, objects[index + 1]];
    if (object.endOffset > neededEnd) continue;
    // Of two uploads of the same offsets in one round, a witness has rejected one.
    if (next !== undefined && latestFirst(object, next) === 0) break;
    if (object.endOffset < neededEnd) chain = [];
    chain.push({ ...object, baseOffset: Math.max(object.baseOffset, span.baseOffset) });
    if (object.baseOffset <= span.baseOffset) return chain.reverse();
  }
  return [];
}

async function inspect(
  { store, step }: PartitionJob,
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
async function contentOf(job: PartitionJob, entries: readonly Found[]): Promise<PageContent & Pick<Manifest, 'open'>> {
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
