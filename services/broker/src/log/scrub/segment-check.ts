import {
  type BatchHeader,
  batchHeaderBytes,
  batchLayout,
  batchSizeAt,
  crc32c,
  currentMagic,
  readInt32,
} from '@naru/record';
import { type DiskFile, isDiskError } from '@naru/runtime';
import type { LogDamage } from '../log-types.ts';
import type { ReadBuffer } from '../segment/read-buffer.ts';
import { logSuffix, type Segment } from '../segment/segment.ts';
import { headerIn } from '../segment/stored-header.ts';
import { SegmentMatch } from '../state/segment-match.ts';

/** The size of one read. It limits the memory of a check, and the work done in one turn of the event loop. */
const chunkBytes = 256 * 1024;

export interface SegmentCheckOptions {
  readonly buffer: ReadBuffer;
  /** Returns the leader epoch of an offset, or -1 if it is unknown. */
  readonly epochOf: (offset: number) => number;
  /** Receives the header of every valid batch. */
  readonly visit?: (header: BatchHeader) => void;
  /**
   * Awaited after every read, with the work done since the previous call. Throttles the check, or throws to abort it.
   */
  readonly pace: (bytes: number, batches: number) => Promise<void>;
}

/**
 * Compares a segment file with the state of its log, up to the current size of the segment, and returns the first
 * difference. The file is opened by name, because the log's own descriptor would still read a file that was deleted or
 * replaced. The result is invalid if the log changes the segment during the check, which the caller must detect. Throws
 * `DiskError` for errors that are not specific to this file.
 */
export function checkSegment(segment: Segment, options: SegmentCheckOptions): Promise<LogDamage | undefined> {
  return new SegmentCheck(segment, options).run();
}

/**
 * Unlike `scanBatches`, this class never holds a whole batch in memory. A corrupt length must not make a running broker
 * read and checksum hundreds of megabytes in one step.
 */
class SegmentCheck {
  readonly #segment: Segment;
  readonly #options: SegmentCheckOptions;
  readonly #match: SegmentMatch;
  readonly #sizeBytes: number;
  readonly #endOffset: number;
  /** False if the segment has deferred appends, which are not in the file yet. */
  readonly #isWhole: boolean;
  /** The position and the expected offset of the batch that is being checked. */
  #position = 0;
  #offset: number;
  /** A copy, because reading the rest of a batch overwrites the chunk. */
  readonly #header = new Uint8Array(batchHeaderBytes);
  #chunk: Uint8Array = new Uint8Array(0);
  #chunkPosition = 0;
  #unpacedBatches = 0;

  constructor(segment: Segment, options: SegmentCheckOptions) {
    this.#segment = segment;
    this.#options = options;
    this.#match = new SegmentMatch(segment, options.epochOf);
    this.#sizeBytes = segment.writtenBytes;
    this.#endOffset = segment.nextOffset;
    this.#isWhole = segment.writtenBytes === segment.sizeBytes;
    this.#offset = segment.baseOffset;
  }

  async run(): Promise<LogDamage | undefined> {
    const path = this.#segment.path(logSuffix);
    let file: DiskFile | undefined;
    try {
      file = await this.#segment.place.disk.open(path);
      const reason = await this.#checkBatches(file);
      await this.#options.pace(0, this.#unpacedBatches);
      return reason === undefined ? undefined : this.#damage(reason);
    } catch (error) {
      if (isDiskError(error, 'not-found')) return this.#damage('the file is missing');
      if (file !== undefined && isDiskError(error, 'io')) return this.#damage(error.message);
      throw error;
    } finally {
      await file?.close();
    }
  }

  async #checkBatches(file: DiskFile): Promise<string | undefined> {
    while (this.#position < this.#sizeBytes) {
      const reason = await this.#checkBatch(file);
      if (reason !== undefined) return reason;
      this.#unpacedBatches++;
    }
    if (this.#offset === this.#endOffset || !this.#isWhole) return undefined;
    return `the segment ends at offset ${this.#offset} instead of ${this.#endOffset}`;
  }

  /** Advances past the next batch, or returns the reason why the batch is invalid. */
  async #checkBatch(file: DiskFile): Promise<string | undefined> {
    const start = await this.#bytesAt(file, this.#position, batchHeaderBytes);
    if (start.length < batchHeaderBytes) return this.#endsEarly(file);
    const header = this.#header;
    header.set(start.subarray(0, batchHeaderBytes));
    const size = batchSizeAt(header, 0) as number;
    const end = this.#position + size;
    if (size < batchHeaderBytes || end > this.#sizeBytes) return `invalid batch size ${size}`;
    let crc = 0;
    for (let at = this.#position + batchLayout.attributes; at < end; ) {
      const bytes = (await this.#bytesAt(file, at, 1)).subarray(0, end - at);
      if (bytes.length === 0) return this.#endsEarly(file);
      crc = crc32c(bytes, crc);
      at += bytes.length;
    }
    if (crc !== readInt32(header, batchLayout.crc) >>> 0) return 'the batch does not match its checksum';

    // The checksum does not cover the following fields.
    if (header[batchLayout.magic] !== currentMagic) return `unknown message format ${header[batchLayout.magic]}`;
    const parsed = headerIn(header);
    if (parsed === undefined) return 'invalid batch header';
    const mismatch = this.#match.visit(parsed);
    if (mismatch !== undefined) return mismatch;
    const nextOffset = parsed.lastOffset + 1;
    if (nextOffset > this.#endOffset) return `the batch has offset ${parsed.baseOffset}, which is beyond its segment`;
    this.#options.visit?.(parsed);
    this.#position = end;
    this.#offset = nextOffset;
    return undefined;
  }

  /** The rest of the current chunk from `position` on. It has at least `bytesMin` bytes, unless the file ends. */
  async #bytesAt(file: DiskFile, position: number, bytesMin: number): Promise<Uint8Array> {
    if (position + bytesMin > this.#chunkPosition + this.#chunk.length) {
      const read = (): Promise<Uint8Array> =>
        this.#options.buffer.read(file, position, Math.min(chunkBytes, this.#sizeBytes - position));
      // One failed read may be transient. A second failure is treated as a bad sector.
      this.#chunk = await read().catch(read);
      this.#chunkPosition = position;
      await this.#options.pace(this.#chunk.length, this.#unpacedBatches);
      this.#unpacedBatches = 0;
    }
    return this.#chunk.subarray(position - this.#chunkPosition);
  }

  #endsEarly(file: DiskFile): string {
    if (file.size >= this.#sizeBytes) return 'the file ends inside a batch';
    return `the file has ${file.size} bytes instead of ${this.#sizeBytes}`;
  }

  #damage(reason: string): LogDamage {
    const found = this.#match.mismatch ?? { offset: this.#offset, position: this.#position, reason };
    return { ...found, file: this.#segment.path(logSuffix) };
  }
}
