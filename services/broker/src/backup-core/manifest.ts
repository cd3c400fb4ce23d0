import type { ZnodeFields } from '../metadata/znode-fields.ts';
import {
  decodeDocument,
  documentBytesMax,
  encodeDocument,
  keyPartOf,
  longOf,
  type ObjectId,
  objectIdOf,
} from './document.ts';
import { dataBytesMax, decodeOpenTransaction, encodeOpenTransaction, type OpenTransaction } from './footer.ts';

export interface PartitionId {
  readonly topicId: string;
  readonly partition: number;
}

/** The saved records of one partition. */
export interface Manifest extends PartitionId, PageContent {
  /** The first object, and even its first batch, may begin below this offset. */
  readonly startOffset: number;
  readonly endOffset: number;
  /** The transactions without a marker below `endOffset`, in the order of their first offsets. */
  readonly open: readonly OpenTransaction[];
}

export interface PageContent {
  /** Each entry begins where the previous one ends, even if compaction has removed the batches there. */
  readonly entries: readonly Entry[];
  /**
   * The offset of the first saved batch of each leader epoch, in ascending order. Of the epochs that begin within a
   * listed page, only the last is certain to be here.
   */
  readonly epochs: readonly EpochStart[];
}

export type Entry = DataObject | Page;

export interface EpochStart {
  readonly epoch: number;
  readonly startOffset: number;
}

export interface DataObject extends ObjectId {
  readonly baseOffset: number;
  readonly endOffset: number;
  /** The size of the batches, which is also the position of the footer. */
  readonly sizeBytes: number;
  readonly footerBytes: number;
  readonly maxTimestampMs: number;
  /** The time of the cut for which the object was written. None of its records was appended later. */
  readonly savedMs: number;
  /** The lowest first offset of the aborts in the footer, if there are any. */
  readonly abortsFrom: number | undefined;
}

/** What a search needs to know about adjacent objects: the sum of their sizes, and the extremes of the other fields. */
export interface Totals extends Omit<DataObject, keyof ObjectId | 'footerBytes'> {
  readonly firstRound: number;
}

/** An immutable part of a manifest, which later manifests share. See `pages.ts`. */
export interface Page extends ObjectId, Totals {
  /** Above the levels of its entries. A data object has level 0. */
  readonly level: number;
  readonly documentBytes: number;
  /** Only in an outline: the page is a range of the manifest with this id. */
  readonly slice?: { readonly position: number; readonly hash: string };
}

export const indexLevel = 99;

export function isPage(entry: Entry): entry is Page {
  return 'level' in entry;
}

export function levelOf(entry: Entry): number {
  return isPage(entry) ? entry.level : 0;
}

export function totalsOf(entries: readonly Entry[]): Totals {
  let [sizeBytes, maxTimestampMs, savedMs, firstRound] = [0, -1, 0, Number.MAX_SAFE_INTEGER];
  let abortsFrom: number | undefined;
  for (const entry of entries) {
    sizeBytes += entry.sizeBytes;
    maxTimestampMs = Math.max(maxTimestampMs, entry.maxTimestampMs);
    savedMs = Math.max(savedMs, entry.savedMs);
    firstRound = Math.min(firstRound, isPage(entry) ? entry.firstRound : entry.round);
    if (entry.abortsFrom !== undefined) abortsFrom = Math.min(abortsFrom ?? entry.abortsFrom, entry.abortsFrom);
  }
  const [baseOffset, endOffset] = [entries[0]?.baseOffset ?? 0, entries.at(-1)?.endOffset ?? 0];
  return { baseOffset, endOffset, sizeBytes, maxTimestampMs, savedMs, abortsFrom, firstRound };
}

export function partitionKey({ topicId, partition }: PartitionId): string {
  return `${topicId}-${partition}`;
}

export function savedBytesOf({ entries }: Manifest): number {
  return totalsOf(entries).sizeBytes;
}

/** The uploader and the witness must derive the same bytes, also during a rolling upgrade. */
export function encodeManifest(manifest: Manifest): Uint8Array {
  const { topicId, partition, startOffset: start, endOffset: end, entries } = manifest;
  const { epochs, objects } = encodeContent(manifest);
  const open = manifest.open.map(encodeOpenTransaction);
  return encodeDocument(
    { topic_id: topicId, partition, start, end, epochs, open, objects },
    entries.some(isPage) ? 2 : 1,
  );
}

export function encodePage(content: PageContent): Uint8Array {
  return encodeDocument(encodeContent(content), 2);
}

function encodeContent({ epochs, entries }: PageContent): Record<'epochs' | 'objects', object[]> {
  return {
    epochs: epochs.map(({ epoch, startOffset }) => ({ epoch, start: startOffset })),
    objects: entries.map((entry) => ({
      round: entry.round,
      hash: entry.hash,
      base: entry.baseOffset,
      end: entry.endOffset,
      size: entry.sizeBytes,
      footer: isPage(entry) ? undefined : entry.footerBytes,
      max_timestamp: entry.maxTimestampMs,
      saved_at: entry.savedMs,
      aborts_from: entry.abortsFrom,
      ...(isPage(entry) && { level: entry.level, length: entry.documentBytes, first_round: entry.firstRound }),
    })),
  };
}

/** Throws `BackupObjectError`, also if the entries do not cover all offsets of the manifest. */
export function decodeManifest(key: string, bytes: Uint8Array): Manifest {
  return decodeDocument(key, bytes, (fields) => {
    const startOffset = longOf(fields, 'start');
    const endOffset = longOf(fields, 'end', startOffset);
    const { epochs, entries } = decodeContent(fields);
    if ((entries[0]?.baseOffset ?? 0) > startOffset) fields.fail(`no object begins at offset ${startOffset}`);
    const covered = entries.at(-1)?.endOffset ?? startOffset;
    if (covered !== endOffset) fields.fail(`the objects end at offset ${covered} instead of ${endOffset}`);
    return {
      topicId: keyPartOf(fields, 'topic_id'),
      partition: fields.integer('partition'),
      startOffset,
      endOffset,
      epochs,
      open: fields.objects('open').map(decodeOpenTransaction),
      entries,
    };
  });
}

/** Throws `BackupObjectError`. */
export function decodePage(key: string, bytes: Uint8Array): PageContent {
  return decodeDocument(key, bytes, decodeContent);
}

function decodeContent(fields: ZnodeFields): PageContent {
  const entries = fields.objects('objects').map(decodeEntry);
  const gap = entries.find(({ endOffset }, index) => endOffset !== (entries[index + 1]?.baseOffset ?? endOffset));
  if (gap !== undefined) fields.fail(`no object begins at offset ${gap.endOffset}`);
  const epochs = fields
    .objects('epochs')
    .map((each) => ({ epoch: each.integer('epoch'), startOffset: longOf(each, 'start') }));
  return { epochs, entries };
}

function decodeEntry(fields: ZnodeFields): Entry {
  const { round, hash } = objectIdOf(fields);
  const baseOffset = longOf(fields, 'base');
  const common = {
    round,
    hash,
    baseOffset,
    endOffset: longOf(fields, 'end', baseOffset + 1),
    sizeBytes: fields.integer('size', 1, fields.has('level') ? Number.MAX_SAFE_INTEGER : dataBytesMax),
    maxTimestampMs: longOf(fields, 'max_timestamp', -1),
    savedMs: longOf(fields, 'saved_at'),
    abortsFrom: fields.has('aborts_from') ? longOf(fields, 'aborts_from') : undefined,
  };
  if (!fields.has('level'))
    return Object.assign(common, { footerBytes: fields.integer('footer', 1, documentBytesMax) });
  return Object.assign(common, {
    level: fields.integer('level', 1, indexLevel),
    documentBytes: fields.integer('length', 1, documentBytesMax),
    firstRound: longOf(fields, 'first_round'),
  });
}
