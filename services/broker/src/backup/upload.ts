import { batchesOf } from '@naru/record';
import type { backupRound } from '@naru/rpc';
import { releaseBytes, takeBytes } from '@naru/runtime';
import { BackupObjectError, hashOf } from '../backup-core/document.ts';
import { wholeCopy } from '../backup-core/extension.ts';
import { objectKey, relativeKey } from '../backup-core/keys.ts';
import { encodeManifest, type Manifest, savedBytesOf } from '../backup-core/manifest.ts';
import { blockBytesOf, ManifestBuilder } from '../backup-core/manifest-builder.ts';
import { type Check, damageOf, leadingTo } from '../backup-core/object-check.ts';
import { between } from '../backup-core/pages.ts';
import { forEachConcurrently } from '../log/concurrently.ts';
import type { SavedCheck } from '../metadata/backup-state.ts';
import {
  keptEndOf,
  type PartitionJob,
  packed,
  type Source,
  sourceAfter,
  sourceOf,
  wasCleaned,
} from './partition-job.ts';
import { parentWithout } from './rebuilt-parent.ts';

/** Uploads the batches up to the cut and their manifest. Once `isLate`, it may stop early to save its progress. */
export async function upload(job: PartitionJob, check: SavedCheck, isLate: () => boolean): Promise<backupRound.Upload> {
  const { log, cut, terms } = job;
  const { removedBelow } = log;
  const extended = await extendedSource(job, check);
  const source = extended ?? (await sourceOf(job, wholeCopy(cut), cut.endOffset));
  // A part of a compacted log cannot be compared, and a part of a second copy would save less than the parent.
  const lostKeys = extended?.lostKeys ?? [];
  const onlyAppends = extended !== undefined && job.redoFrom === undefined && lostKeys.length === 0;
  const mayStop = !wasCleaned(log) && (onlyAppends || job.parent === undefined);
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
  const basis = { isWhole: extended === undefined, keptEnd: source.fromOffset, lostKeys };
  return { manifest: id, ...summaryOf(manifest), ...basis, isCompacted: wasCleaned(log) };
}

export function summaryOf(manifest: Manifest): Pick<backupRound.Upload, 'endOffset' | 'lastEpoch' | 'sizeBytes'> {
  const { endOffset, epochs } = manifest;
  return { endOffset, lastEpoch: epochs.at(-1)?.epoch ?? -1, sizeBytes: savedBytesOf(manifest) };
}

/** Returns undefined if the log must be copied whole. */
async function extendedSource(
  job: PartitionJob,
  check: SavedCheck,
): Promise<(Source & { lostKeys: string[] }) | undefined> {
  const { log, cut, parent: id } = job;
  if (id === undefined) return undefined;
  const hasAllRecords = log.logStartOffset <= cut.startOffset;
  const unusable = await unusableKeys(job, check, hasAllRecords);
  // An unusable object whose records only the store had stays listed, so that an operator can put it back.
  while (unusable.length === 0 || !hasAllRecords) {
    const lostKeys = unusable.filter((key) => !key.endsWith('.data'));
    try {
      const parent = await parentWithout(job, id, lostKeys);
      const keptEnd = await keptEndOf(job, parent);
      if (hasAllRecords && wasCleaned(log) && needsNewCopy(job, parent, keptEnd)) return undefined;
      return { ...(await sourceAfter(job, parent, keptEnd, cut.endOffset)), lostKeys };
    } catch (error) {
      if (!(error instanceof BackupObjectError) || unusable.includes(relativeKey(error.key))) throw error;
      unusable.push(relativeKey(error.key));
    }
  }
  job.logger.error({ topic: log.topic, partition: log.partition, unusable }, 'saving the whole partition again');
  return undefined;
}

/** The copy of a compacted log continues as a follower would, under the same condition (row 69). */
function needsNewCopy({ log, terms }: PartitionJob, parent: Manifest, fromOffset: number): boolean {
  const hasMissedRemovals = log.removedBelow > fromOffset;
  // The copy may lack values that only the truncated records had replaced.
  const hasDiverged = fromOffset < parent.endOffset;
  return hasMissedRemovals || hasDiverged || savedBytesOf(parent) > 2 * log.sizeBytes + blockBytesOf(terms);
}

/** Checks and repairs the listed objects of the parent, and after `resume` all that have local records. */
async function unusableKeys(job: PartitionJob, check: SavedCheck, needsOnlyFirst: boolean): Promise<string[]> {
  const { log, cut, care } = job;
  if (care === undefined || (check === 'none' && care.listedKeys.length === 0)) return [];
  const [isListed, isLocal] = [leadingTo(cut, care.listedKeys), between(log.logStartOffset, cut.endOffset)];
  const scope: Check = {
    store: job.store,
    pace: (bytes) => job.step('fetch', bytes),
    isWanted: (entry) => isListed(entry) || (check !== 'none' && isLocal(entry)),
    content: check === 'footers' ? [0, 0] : undefined,
    repair: care.repair,
  };
  const keys: string[] = [];
  for await (const { key } of damageOf({ ...cut, topic: log.topic, manifest: job.parent }, scope)) {
    keys.push(key);
    if (needsOnlyFirst) break;
    care.suspect(key);
  }
  return keys;
}

async function writeObjects(job: PartitionJob, source: Source, shouldStop: () => boolean): Promise<Manifest> {
  const builder = new ManifestBuilder(source.base, job.terms);
  const buffer = new ObjectBuffer(job.terms.objectBytes);
  const write = async (): Promise<void> => {
    const { object, footer } = builder.seal();
    await job.step('copy', footer.length);
    // Concurrent uploads fill their objects at the same moment, and would otherwise write them in a burst.
    await job.step(undefined, object.sizeBytes);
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
