import { isDeepStrictEqual } from 'node:util';
import { batchesOf } from '@naru/record';
import type { backupRound } from '@naru/rpc';
import { hashOf } from '../backup-core/document.ts';
import { wholeCopy } from '../backup-core/extension.ts';
import type { Abort } from '../backup-core/footer.ts';
import { type DataObject, encodeManifest } from '../backup-core/manifest.ts';
import { ManifestBuilder } from '../backup-core/manifest-builder.ts';
import { between, objectsOf, type PackedManifest } from '../backup-core/pages.ts';
import { forEachConcurrently } from '../log/concurrently.ts';
import type { CompactedCopy, Comparison } from './compacted-digest.ts';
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
import { summaryOf } from './upload.ts';

/** `haveSameValues`, within the broker's limit on memory. */
export type CompareCopies = (
  own: CompactedCopy,
  stored: CompactedCopy,
  comparison: Omit<Comparison, 'workers'>,
) => Promise<boolean>;

export class ReplicasDiffer extends Error {
  override readonly name = 'ReplicasDiffer';

  constructor() {
    super('its records differ from those that another replica has uploaded');
  }
}

interface Derived extends CompactedCopy, PackedManifest {
  readonly hash: string;
  readonly recordsCount: number;
}

/** Throws unless the store has the records of this replica, which must lead to the same manifest. */
export async function witness(
  job: PartitionJob,
  upload: backupRound.Upload,
  compare: CompareCopies,
): Promise<backupRound.Upload> {
  const { store, cut, log } = job;
  if (upload.manifest === undefined) throw new Error('the upload has no manifest');
  const stored = await store.loadManifest(cut, upload.manifest);
  const source = await expectedSource(job, upload, Math.min(stored.endOffset, cut.endOffset));
  const own = await derive(job, source);
  const added = (): AsyncIterable<DataObject> => objectsOf(store, stored, between(source.base.endOffset));
  const confirm = async (derived: Derived): Promise<backupRound.Upload> => {
    await forEachConcurrently(derived.added, async ({ page }) => {
      await job.step('fetch', page.documentBytes);
      await store.loadPage(cut, page);
    });
    return { ...upload, ...summaryOf(stored) };
  };
  if (own.hash === upload.manifest.hash) {
    // The store has verified each body against its checksum, so the footer proves the whole object.
    for await (const object of added()) {
      await job.step('fetch', object.footerBytes);
      await store.loadFooter(cut, object);
    }
    return confirm(own);
  }
  if (!upload.isCompacted && !wasCleaned(log)) throw new ReplicasDiffer();

  // Replicas compact their logs independently, so only their latest values must agree.
  const countsTombstones = source.fromOffset > cut.startOffset;
  if (stored.endOffset !== cut.endOffset || (countsTombstones && log.removedBelow > source.fromOffset)) {
    throw new Error('the compacted log must be copied whole');
  }
  const read = async function* (): AsyncGenerator<Uint8Array> {
    for await (const object of added()) {
      await job.step('fetch', object.sizeBytes);
      const { batches, footer } = await store.loadObject(cut, object);
      for (const { position, sizeBytes } of footer.blocks) {
        await job.step(undefined, sizeBytes);
        yield batches.subarray(position, position + sizeBytes);
      }
    }
  };
  const copy = await derive(job, { ...source, read });
  if (copy.hash !== upload.manifest.hash || !isDeepStrictEqual(own.manifest.open, stored.open))
    throw new ReplicasDiffer();
  const stableOffset = stored.open[0]?.firstOffset ?? stored.endOffset;
  const keysMax = Math.max(own.recordsCount, copy.recordsCount);
  const comparison = { startOffset: cut.startOffset, stableOffset, countsTombstones, keysMax };
  if (!(await compare(own, copy, comparison))) throw new ReplicasDiffer();
  return confirm(copy);
}

async function expectedSource(job: PartitionJob, upload: backupRound.Upload, endOffset: number): Promise<Source> {
  if (upload.isWhole || job.parent === undefined) return sourceOf(job, wholeCopy(job.cut), endOffset);
  const parent = await parentWithout(job, job.parent, upload.lostKeys);
  return sourceAfter(job, parent, await keptEndOf(job, parent), endOffset);
}

async function derive(job: PartitionJob, { base, read }: Source): Promise<Derived> {
  const builder = new ManifestBuilder(base, job.terms);
  const aborts: (readonly Abort[])[] = [];
  let recordsCount = 0;
  for await (const chunk of read()) {
    for (const { header, bytes } of batchesOf(chunk)) {
      builder.add(header, bytes);
      recordsCount += header.recordsCount;
      if (builder.isFull) aborts.push(builder.seal().aborts);
    }
  }
  if (builder.pendingBytes > 0) aborts.push(builder.seal().aborts);
  const { manifest, added } = await packed(job, builder.manifest);
  return { manifest, added, hash: hashOf(encodeManifest(manifest)), recordsCount, aborts: aborts.flat(), read };
}
