import { batchesOf } from '@naru/record';
import type { backupRound } from '@naru/rpc';
import { releaseBytes, takeBytes } from '@naru/runtime';
import { forEachConcurrently } from '../log/concurrently.ts';
import type { SavedCheck } from '../metadata/backup-state.ts';
import { BackupObjectError, hashOf } from './core/document.ts';
import { commonEnd, extensionOf, wholeCopy } from './core/extension.ts';
import { objectKey } from './core/keys.ts';
import { encodeManifest, type Manifest, savedBytesOf } from './core/manifest.ts';
import { blockBytesOf, ManifestBuilder } from './core/manifest-builder.ts';
import { objectsOf } from './core/pages.ts';
import { type PartitionJob, packed, type Source, sourceOf, wasCleaned } from './partition-job.ts';

/** Uploads the batches up to the cut and their manifest. Once `isLate`, it may stop early to save its progress. */
export async function upload(job: PartitionJob, check: SavedCheck, isLate: () => boolean): Promise<backupRound.Upload> {
  const { log, cut, terms } = job;
  const { removedBelow } = log;
  const extended = await extendedSource(job, check);
  const source = extended ?? (await sourceOf(job, wholeCopy(cut), cut.endOffset));
  // A part of a compacted log cannot be compared, and a part of a second copy would save less than the parent.
  const mayStop = !wasCleaned(log) && (extended !== undefined || job.parent === undefined);
  const { manifest, added } = await packed(job, await writeObjects(job, source, () => mayStop && isLate()));
  if (log.removedBelow !== removedBelow) throw new Error('tombstones or markers were removed during the upload');
  await forEachConcurrently(added, async ({ page, bytes }) => {
    await job.step('copy', bytes.length);
    await job.store.put(objectKey(cut, page, 'page'), bytes);
  });
  const bytes = encodeManifest(manifest);
  const id = { round: terms.round, hash: hashOf(bytes) };
  await job.step('copy', bytes.length);
  await job.store.put(objectKey(cut, id, 'manifest'), bytes);
  return { manifest: id, ...summaryOf(manifest), isWhole: extended === undefined, isCompacted: wasCleaned(log) };
}

export function summaryOf(manifest: Manifest): Pick<backupRound.Upload, 'endOffset' | 'lastEpoch' | 'sizeBytes'> {
  const { endOffset, epochs } = manifest;
  return { endOffset, lastEpoch: epochs.at(-1)?.epoch ?? -1, sizeBytes: savedBytesOf(manifest) };
}

/** Returns undefined if the log must be copied whole. */
async function extendedSource(job: PartitionJob, check: SavedCheck): Promise<Source | undefined> {
  const { log, cut, terms } = job;
  if (job.parent === undefined) return undefined;
  const hasAllRecords = log.logStartOffset <= cut.startOffset;
  try {
    const parent = await job.store.loadManifest(cut, job.parent);
    const fromOffset = await commonEnd(job.store, parent, cut, log.logStartOffset, log.leaderEpochs.entries);
    if (hasAllRecords && wasCleaned(log) && needsNewCopy(job, parent, fromOffset)) return undefined;
    const extension = await extensionOf(job.store, parent, cut, fromOffset, terms);
    // Damage to records that only the store has cannot be repaired, and must not stop the backup of new records.
    if (hasAllRecords && check !== 'none') await checkObjects(job, extension.base, check);
    return await sourceOf(job, extension, cut.endOffset);
  } catch (error) {
    if (!(error instanceof BackupObjectError) || !hasAllRecords) throw error;
    job.logger.error({ topic: log.topic, partition: log.partition, err: error }, 'saving the whole partition again');
    return undefined;
  }
}

/** The copy of a compacted log continues as a follower would, under the same condition (row 69). */
function needsNewCopy({ log, terms }: PartitionJob, parent: Manifest, fromOffset: number): boolean {
  const hasMissedRemovals = log.removedBelow > fromOffset;
  // The copy may lack values that only the truncated records had replaced.
  const hasDiverged = fromOffset < parent.endOffset;
  return hasMissedRemovals || hasDiverged || savedBytesOf(parent) > 2 * log.sizeBytes + blockBytesOf(terms);
}

async function checkObjects({ store, step }: PartitionJob, manifest: Manifest, check: SavedCheck): Promise<void> {
  for await (const object of objectsOf(store, manifest)) {
    await step('fetch', object.footerBytes + (check === 'records' ? object.sizeBytes : 0));
    await (check === 'records' ? store.loadObject(manifest, object) : store.loadFooter(manifest, object));
  }
}

async function writeObjects(job: PartitionJob, source: Source, shouldStop: () => boolean): Promise<Manifest> {
  const builder = new ManifestBuilder(source.base, job.terms);
  const buffer = new ObjectBuffer(job.terms.objectBytes);
  const write = async (): Promise<void> => {
    const { object, footer } = builder.seal();
    await job.step('copy', footer.length);
    await job.store.put(objectKey(job.cut, object, 'data'), buffer.write(object.sizeBytes, footer));
  };
  reading: for await (const chunk of source.read()) {
    await job.step('copy', chunk.length);
    for (const { header, bytes } of batchesOf(chunk)) {
      buffer.write(builder.pendingBytes, bytes);
      builder.add(header, bytes);
      if (!builder.isFull) continue;
      await write();
      if (shouldStop()) break reading;
    }
  }
  if (builder.pendingBytes > 0) await write();
  // After a failure the store may still read the buffer, so it is then left to the garbage collector.
  buffer.release();
  return builder.manifest;
}

/** The memory of one upload, which all its objects reuse. Most uploads are small, so it starts small. */
class ObjectBuffer {
  readonly #fullBytes: number;
  #bytes: Buffer;

  constructor(objectBytes: number) {
    this.#fullBytes = Math.ceil(1.25 * objectBytes);
    this.#bytes = takeBytes(Math.ceil(objectBytes / 32));
  }

  /** Returns the content up to the end of `part`. */
  write(position: number, part: Uint8Array): Uint8Array {
    const end = position + part.length;
    if (end > this.#bytes.length) {
      const grown = takeBytes(Math.max(end, this.#fullBytes));
      grown.set(this.#bytes.subarray(0, position));
      this.release();
      this.#bytes = grown;
    }
    this.#bytes.set(part, position);
    return this.#bytes.subarray(0, end);
  }

  release(): void {
    releaseBytes(this.#bytes);
  }
}
