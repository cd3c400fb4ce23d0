import type { ZnodeFields } from '../metadata/znode-fields.ts';
import { decodeDocument, encodeDocument, longOf } from './document.ts';

/** A data object consists of record batches, as they are in a log, followed by this footer. */
export interface Footer {
  /** Adjacent, in the order of their offsets. */
  readonly blocks: readonly Block[];
  /** The transactions whose ABORT marker is in this object, in the order of the markers. */
  readonly aborts: readonly Abort[];
  /** The transactions that are open before the first batch. */
  readonly openBefore: readonly OpenTransaction[];
}

/** Whole batches that are read and verified together. */
export interface Block {
  readonly position: number;
  readonly sizeBytes: number;
  /** The offset after the last batch. */
  readonly endOffset: number;
  readonly maxTimestampMs: number;
  /** CRC-32. Unlike the CRC-32C of a batch, it also covers offsets and leader epochs. */
  readonly crc: number;
}

export interface OpenTransaction {
  readonly producerId: number;
  readonly producerEpoch: number;
  readonly firstOffset: number;
}

export interface Abort {
  readonly producerId: number;
  readonly firstOffset: number;
  readonly markerOffset: number;
}

/** Leaves room for the largest batch that a log accepts. */
export const dataBytesMax = 1024 * 1024 * 1024;

export function encodeFooter({ blocks, aborts, openBefore }: Footer): Uint8Array {
  return encodeDocument({
    blocks: blocks.map((block) => ({
      size: block.sizeBytes,
      end: block.endOffset,
      max_timestamp: block.maxTimestampMs,
      crc: block.crc,
    })),
    aborts: aborts.map((abort) => ({
      producer: abort.producerId,
      first: abort.firstOffset,
      marker: abort.markerOffset,
    })),
    open_before: openBefore.map(encodeOpenTransaction),
  });
}

/** Throws `BackupObjectError`. */
export function decodeFooter(key: string, bytes: Uint8Array): Footer {
  return decodeDocument(key, bytes, (fields) => {
    const blocks: Block[] = [];
    let position = 0;
    for (const block of fields.objects('blocks')) {
      const sizeBytes = block.integer('size', 1, dataBytesMax - position);
      blocks.push({
        position,
        sizeBytes,
        endOffset: longOf(block, 'end', (blocks.at(-1)?.endOffset ?? 0) + 1),
        maxTimestampMs: longOf(block, 'max_timestamp', -1),
        crc: block.integer('crc', 0, 0xffff_ffff),
      });
      position += sizeBytes;
    }
    const aborts = fields.objects('aborts').map((abort) => ({
      producerId: longOf(abort, 'producer'),
      firstOffset: longOf(abort, 'first'),
      markerOffset: longOf(abort, 'marker'),
    }));
    return { blocks, aborts, openBefore: fields.objects('open_before').map(decodeOpenTransaction) };
  });
}

export function encodeOpenTransaction({ producerId, producerEpoch, firstOffset }: OpenTransaction): object {
  return { producer: producerId, epoch: producerEpoch, first: firstOffset };
}

export function decodeOpenTransaction(fields: ZnodeFields): OpenTransaction {
  return {
    producerId: longOf(fields, 'producer'),
    producerEpoch: fields.integer('epoch', -1),
    firstOffset: longOf(fields, 'first'),
  };
}
