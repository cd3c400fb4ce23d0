import type { Logger } from '@naru/observability';
import { batchesOf } from '@naru/record';
import type { backupRound } from '@naru/rpc';
import { releaseAll } from '@naru/runtime';
import type { BackupStore } from '../backup-core/backup-store.ts';
import { BackupObjectError, type ObjectId } from '../backup-core/document.ts';
import { commonEnd, type Extension, extensionOf } from '../backup-core/extension.ts';
import type { DataObject, Manifest } from '../backup-core/manifest.ts';
import type { BuildTerms } from '../backup-core/manifest-builder.ts';
import { type PackedManifest, pack } from '../backup-core/pages.ts';
import type { SavedPartition } from '../backup-core/point.ts';
import type { PartitionLog } from '../log/partition-log.ts';

/** Small enough that one step does not delay the requests of clients. */
const readBytes = 256 * 1024;

/** The work of one replica on one partition in a round. */
export interface PartitionJob {
  readonly log: PartitionLog;
  readonly store: BackupStore;
  readonly cut: backupRound.PartitionCut;
  readonly parent: ObjectId | undefined;
  readonly terms: BuildTerms;
  /** The partition has records that exist only in the store. */
  readonly isTiered: boolean;
  /** See `SavePartitionRequest`. */
  readonly redoFrom?: number | undefined;
  /** Without it, the job neither checks nor repairs the objects of the parent. */
  readonly care?: ParentCare;
  readonly logger: Logger;
  /**
   * Counts progress, and applies the rate limit of a direction. All bytes but those of `copy`, which are only
   * collected, also wait for the `Pace`. Throws if the round has ended.
   */
  readonly step: (direction?: 'copy' | 'fetch', bytes?: number) => Promise<void>;
}

export interface ParentCare {
  /** See `keysToReplace`. */
  readonly listedKeys: readonly string[];
  /** No other cluster has objects in the backup. */
  readonly hasOneHistory: boolean;
  /** The partition in the committed point. */
  loadSaved(): Promise<SavedPartition | undefined>;
  repair(manifest: Manifest, object: DataObject): Promise<boolean>;
  suspect(key: string): void;
}

/** What a new manifest consists of. */
export interface Source {
  readonly base: Manifest;
  /** The batches from this offset on come from the log. */
  readonly fromOffset: number;
  /** Yields the batches that follow `base`. Each chunk is valid until the next one is requested. */
  readonly read: () => AsyncIterable<Uint8Array>;
}

/** Whether a cleaner has changed this log, or the log from which it was copied. */
export function wasCleaned(log: PartitionLog): boolean {
  return log.wasCompacted;
}

/** The offset up to which the new manifest keeps the records of the parent. */
export async function keptEndOf({ store, cut, log, redoFrom }: PartitionJob, parent: Manifest): Promise<number> {
  const end = await commonEnd(store, parent, cut, log.logStartOffset, log.leaderEpochs.entries);
  return Math.min(end, Math.max(redoFrom ?? end, log.logStartOffset));
}

/** Continues the parent. If its last object is unusable, that one stays as it is, however small. */
export async function sourceAfter(
  job: PartitionJob,
  parent: Manifest,
  keptEnd: number,
  endOffset: number,
): Promise<Source> {
  const { store, cut, terms } = job;
  const extension = await extensionOf(store, parent, cut, keptEnd, terms);
  return sourceOf(job, extension, endOffset).catch(async (error: unknown) => {
    if (!(error instanceof BackupObjectError) || !job.isTiered) throw error;
    job.care?.suspect(error.key);
    return sourceOf(job, await extensionOf(store, parent, { ...cut, endOffset: keptEnd }, keptEnd, terms), endOffset);
  });
}

export async function sourceOf(job: PartitionJob, extension: Extension, endOffset: number): Promise<Source> {
  const { base, reopened, fromOffset } = extension;
  const loaded = reopened && (await job.store.loadObject(base, reopened));
  return {
    base: loaded && base.entries.length > 0 ? { ...base, open: loaded.footer.openBefore } : base,
    fromOffset,
    read: async function* () {
      if (loaded !== undefined) yield batchesBetween(loaded.batches, base.endOffset, fromOffset);
      yield* readLog(job, firstReadOffset(job, fromOffset), endOffset);
    },
  };
}

/** An unusable page must not stop the backup of new records, so the manifest then grows until the page is back. */
export function packed({ store, terms, log, logger, care }: PartitionJob, manifest: Manifest): Promise<PackedManifest> {
  return pack(store, manifest, terms).catch((err: unknown) => {
    if (!(err instanceof BackupObjectError)) throw err;
    logger.error({ topic: log.topic, partition: log.partition, err }, 'saved records depend on an unusable page');
    care?.suspect(err.key);
    return { manifest, added: [] };
  });
}

function batchesBetween(batches: Uint8Array, startOffset: number, endOffset: number): Uint8Array {
  const positionOf = (offset: number): number => {
    for (const { header, position } of batchesOf(batches)) if (header.lastOffset >= offset) return position;
    return batches.length;
  };
  return batches.subarray(positionOf(startOffset), positionOf(endOffset));
}

/**
 * If a tiered partition has lost records before they were saved, its manifest continues after them, because a new
 * manifest would also lose the remote records. A witness that still has the records rejects this.
 */
function firstReadOffset({ log, cut, isTiered, logger }: PartitionJob, fromOffset: number): number {
  const { topic, partition, logStartOffset } = log;
  if (!isTiered || fromOffset === cut.startOffset || logStartOffset <= fromOffset) return fromOffset;
  logger.error({ topic, partition, fromOffset, logStartOffset }, 'records are neither in the backup nor in this log');
  return logStartOffset;
}

export async function* readLog(
  { log, step }: Pick<PartitionJob, 'log' | 'step'>,
  fromOffset: number,
  endOffset: number,
): AsyncGenerator<Uint8Array> {
  for (let offset = fromOffset; offset < endOffset; ) {
    const read = await log.read(offset, readBytes, endOffset);
    if (read.kind === 'damaged') throw new Error(`the log is damaged at offset ${read.damage.offset}`);
    if (read.kind !== 'batches' || read.sizeBytes === 0) throw new Error(`the log no longer has offset ${offset}`);
    try {
      await step(undefined, read.sizeBytes);
      yield* read.records;
    } finally {
      releaseAll(read.records);
    }
    offset = read.nextOffset;
  }
}
