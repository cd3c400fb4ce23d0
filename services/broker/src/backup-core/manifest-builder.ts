import { crc32 } from 'node:zlib';
import { type BatchHeader, batchesOf, readMarker } from '@naru/record';
import { assert } from '@naru/runtime';
import { hashOf } from './document.ts';
import { type Abort, type Block, encodeFooter, type Footer, type OpenTransaction } from './footer.ts';
import type { DataObject, Entry, EpochStart, Manifest } from './manifest.ts';

/** What the uploader and the witness must agree on besides the batches. */
export interface BuildTerms {
  readonly round: number;
  readonly timeMs: number;
  /** An object ends with the batch that takes it to this size. */
  readonly objectBytes: number;
  /** See `BackupState`. */
  readonly pageEntries?: number | undefined;
}

/** A block ends with the batch that takes it to this size. */
export function blockBytesOf({ objectBytes }: BuildTerms): number {
  return Math.min(256 * 1024, objectBytes / 2);
}

export interface SealedObject {
  readonly object: DataObject;
  readonly footer: Uint8Array;
  readonly aborts: readonly Abort[];
}

/**
 * Extends a manifest with batches, and derives their footers. The result depends only on the batches, not on the
 * segments or indexes of a replica, so two replicas with the same records arrive at the same hashes.
 */
export class ManifestBuilder {
  readonly #base: Manifest;
  readonly #terms: BuildTerms;
  readonly #entries: Entry[];
  readonly #epochs: EpochStart[];
  /** By producer id, in the order of their first offsets. */
  readonly #open: Map<number, OpenTransaction>;
  #endOffset: number;
  // The object that is not sealed yet.
  #blocks: { -readonly [Field in keyof Block]: Block[Field] }[] = [];
  #aborts: Abort[] = [];
  #openBefore: readonly OpenTransaction[];
  #pendingBytes = 0;

  constructor(base: Manifest, terms: BuildTerms) {
    this.#base = base;
    this.#terms = terms;
    this.#entries = [...base.entries];
    this.#epochs = [...base.epochs];
    this.#open = new Map(base.open.map((transaction) => [transaction.producerId, transaction]));
    this.#openBefore = base.open;
    this.#endOffset = base.endOffset;
  }

  /** The size of the batches since the last `seal`. */
  get pendingBytes(): number {
    return this.#pendingBytes;
  }

  get isFull(): boolean {
    return this.#pendingBytes >= this.#terms.objectBytes;
  }

  get manifest(): Manifest {
    assert(this.#pendingBytes === 0, 'a manifest names only sealed objects');
    const open = [...this.#open.values()];
    return { ...this.#base, endOffset: this.#endOffset, epochs: this.#epochs, open, entries: this.#entries };
  }

  add(header: BatchHeader, batch: Uint8Array): void {
    assert(header.lastOffset >= this.#endOffset, 'batches are saved in the order of their offsets');
    this.#endOffset = header.lastOffset + 1;
    let block = this.#blocks.at(-1);
    if (block === undefined || block.sizeBytes >= blockBytesOf(this.#terms)) {
      block = { position: this.#pendingBytes, sizeBytes: 0, endOffset: 0, maxTimestampMs: -1, crc: 0 };
      this.#blocks.push(block);
    }
    block.sizeBytes += batch.length;
    block.endOffset = this.#endOffset;
    // A producer can choose any 64-bit timestamp.
    block.maxTimestampMs = Math.min(Math.max(block.maxTimestampMs, header.maxTimestampMs), Number.MAX_SAFE_INTEGER);
    block.crc = crc32(batch, block.crc);
    this.#pendingBytes += batch.length;
    if (header.partitionLeaderEpoch > (this.#epochs.at(-1)?.epoch ?? -1)) {
      this.#epochs.push({ epoch: header.partitionLeaderEpoch, startOffset: header.baseOffset });
    }
    if (header.isTransactional) this.#followTransaction(header, batch);
  }

  /** Ends the current object, which consists of the batches since the last call and the returned footer. */
  seal(): SealedObject {
    assert(this.#pendingBytes > 0, 'an object has batches');
    const aborts = this.#aborts;
    const footer = encodeFooter({ blocks: this.#blocks, aborts, openBefore: this.#openBefore });
    const { round, timeMs: savedMs } = this.#terms;
    const baseOffset = this.#entries.at(-1)?.endOffset ?? this.#base.endOffset;
    const object = describeObject({ blocks: this.#blocks, aborts }, footer, { round, savedMs, baseOffset });
    this.#entries.push(object);
    this.#blocks = [];
    this.#aborts = [];
    this.#openBefore = [...this.#open.values()];
    this.#pendingBytes = 0;
    return { object, footer, aborts };
  }

  #followTransaction({ producerId, producerEpoch, baseOffset, isControl }: BatchHeader, batch: Uint8Array): void {
    const open = this.#open.get(producerId);
    if (!isControl) {
      this.#open.set(producerId, { producerId, producerEpoch, firstOffset: open?.firstOffset ?? baseOffset });
      return;
    }
    const outcome = readMarker(batch)?.outcome;
    if (open === undefined || outcome === undefined) return;
    this.#open.delete(producerId);
    if (outcome === 'abort') this.#aborts.push({ producerId, firstOffset: open.firstOffset, markerOffset: baseOffset });
  }
}

/** The entry of the object with this footer, whose stored form is `bytes`. */
export function describeObject(
  { blocks, aborts }: Pick<Footer, 'blocks' | 'aborts'>,
  bytes: Uint8Array,
  origin: Pick<DataObject, 'round' | 'savedMs' | 'baseOffset'>,
): DataObject {
  const { position = 0, sizeBytes = 0, endOffset = 0 } = blocks.at(-1) ?? {};
  const firstAborted = aborts.reduce((first, { firstOffset }) => Math.min(first, firstOffset), endOffset);
  return {
    ...origin,
    hash: hashOf(bytes),
    endOffset,
    sizeBytes: position + sizeBytes,
    footerBytes: bytes.length,
    maxTimestampMs: Math.max(...blocks.map(({ maxTimestampMs }) => maxTimestampMs)),
    abortsFrom: aborts.length > 0 ? firstAborted : undefined,
  };
}

/** Derives the footer of one object from its batches, with their epochs and the transactions that they leave open. */
export function replay(
  batches: Uint8Array,
  open: readonly OpenTransaction[],
  objectBytes = batches.length,
): Pick<Manifest, 'epochs' | 'open'> & Pick<SealedObject, 'footer'> {
  const base = { topicId: '', partition: 0, startOffset: 0, endOffset: 0, epochs: [], entries: [], open };
  const builder = new ManifestBuilder(base, { round: 0, timeMs: 0, objectBytes });
  for (const { header, bytes } of batchesOf(batches)) builder.add(header, bytes);
  return { ...builder.seal(), ...builder.manifest };
}
