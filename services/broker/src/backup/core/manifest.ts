import type { ZnodeFields } from '../../metadata/znode-fields.ts';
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
export interface Manifest extends PartitionId {
  /** The first object, and even its first batch, may begin below this offset. */
  readonly startOffset: number;
  readonly endOffset: number;
  /** The offset of the first saved batch of each leader epoch, in ascending order. */
  readonly epochs: readonly EpochStart[];
  /** The transactions without a marker below `endOffset`, in the order of their first offsets. */
  readonly open: readonly OpenTransaction[];
  /** Each object begins where the previous one ends, even if compaction has removed the batches there. */
  readonly objects: readonly DataObject[];
}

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

export function partitionKey({ topicId, partition }: PartitionId): string {
  return `${topicId}-${partition}`;
}

export function savedBytesOf({ objects }: Manifest): number {
  return objects.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

export function encodeManifest(manifest: Manifest): Uint8Array {
  return encodeDocument({
    topic_id: manifest.topicId,
    partition: manifest.partition,
    start: manifest.startOffset,
    end: manifest.endOffset,
    epochs: manifest.epochs.map(({ epoch, startOffset }) => ({ epoch, start: startOffset })),
    open: manifest.open.map(encodeOpenTransaction),
    objects: manifest.objects.map((object) => ({
      round: object.round,
      hash: object.hash,
      base: object.baseOffset,
      end: object.endOffset,
      size: object.sizeBytes,
      footer: object.footerBytes,
      max_timestamp: object.maxTimestampMs,
      saved_at: object.savedMs,
      aborts_from: object.abortsFrom,
    })),
  });
}

/** Throws `BackupObjectError`, also if the objects do not cover all offsets of the manifest. */
export function decodeManifest(key: string, bytes: Uint8Array): Manifest {
  return decodeDocument(key, bytes, (fields) => {
    const startOffset = longOf(fields, 'start');
    const endOffset = longOf(fields, 'end', startOffset);
    const objects = fields.objects('objects').map(decodeObject);
    let covered = Math.min(startOffset, objects[0]?.baseOffset ?? startOffset);
    for (const object of objects) {
      if (object.baseOffset !== covered) fields.fail(`no object begins at offset ${covered}`);
      covered = object.endOffset;
    }
    if (covered !== endOffset) fields.fail(`the objects end at offset ${covered} instead of ${endOffset}`);
    return {
      topicId: keyPartOf(fields, 'topic_id'),
      partition: fields.integer('partition'),
      startOffset,
      endOffset,
      epochs: fields
        .objects('epochs')
        .map((each) => ({ epoch: each.integer('epoch'), startOffset: longOf(each, 'start') })),
      open: fields.objects('open').map(decodeOpenTransaction),
      objects,
    };
  });
}

function decodeObject(fields: ZnodeFields): DataObject {
  const baseOffset = longOf(fields, 'base');
  return {
    ...objectIdOf(fields),
    baseOffset,
    endOffset: longOf(fields, 'end', baseOffset + 1),
    sizeBytes: fields.integer('size', 1, dataBytesMax),
    footerBytes: fields.integer('footer', 1, documentBytesMax),
    maxTimestampMs: longOf(fields, 'max_timestamp', -1),
    savedMs: longOf(fields, 'saved_at'),
    abortsFrom: fields.has('aborts_from') ? longOf(fields, 'aborts_from') : undefined,
  };
}
