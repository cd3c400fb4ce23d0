import { type BatchHeader, batchLayout, crc32c, readInt64, writeInt64 } from '@naru/record';
import type { Random } from '@naru/runtime';

/**
 * Frames start and end at multiples of this size. A write therefore never touches a page that an earlier sync has made
 * durable, and never has to read a page first.
 */
export const blockBytes = 4_096;
export const frameBytesMax = 1_048_576;
export const leaseIdBytes = 16;
export const generationBytes = 8;

/** The positions of the fields. The checksum covers the rest of the frame, including its padding. */
const frameLayout = { checksum: 0, usedBytes: 4, generation: 8, syncedBytes: 16, entries: 24 } as const;
const entryLayout = { leaseId: 0, baseOffset: 16, position: 24, length: 32, bytes: 36 } as const;

/** The part of a batch header that identifies the batch: its leader epoch, its magic byte and its CRC. */
export const anchorAt = batchLayout.partitionLeaderEpoch;
export const anchorBytes = batchLayout.attributes - anchorAt;
/** The position of an entry that is a record of the log's state. No segment is that large. */
export const stateRecordPosition = Number.MAX_SAFE_INTEGER;

/** In hexadecimal. */
export function newLeaseId(random: Random): string {
  return Buffer.from(random.nextBytes(leaseIdBytes)).toString('hex');
}

/**
 * States that a segment has these bytes at this position. An entry without bytes revokes the lease. An entry of
 * `anchorBytes` is an *anchor*: it identifies the batch that the next entry follows, and is checked instead of written.
 */
export interface JournalEntry {
  readonly leaseId: Buffer;
  /** Identifies the segment. */
  readonly baseOffset: number;
  readonly position: number;
  readonly bytes: Uint8Array;
}

export type Anchor = Pick<JournalEntry, 'position' | 'bytes'>;

export function anchorOf({ partitionLeaderEpoch, magic, crc }: BatchHeader): Uint8Array {
  const bytes = Buffer.alloc(anchorBytes);
  bytes.writeInt32BE(partitionLeaderEpoch);
  bytes.writeInt8(magic, batchLayout.magic - anchorAt);
  bytes.writeUInt32BE(crc >>> 0, batchLayout.crc - anchorAt);
  return bytes;
}

export interface Frame {
  readonly sizeBytes: number;
  /** The part of the file that was durable when this frame was written. */
  readonly syncedBytes: number;
  readonly entries: readonly JournalEntry[];
}

/** Collects entries in a reused buffer. */
export class FrameBuilder {
  #buffer = Buffer.alloc(0);
  #usedBytes: number = frameLayout.entries;

  get isEmpty(): boolean {
    return this.#usedBytes === frameLayout.entries;
  }

  get sizeBytes(): number {
    return padded(this.#usedBytes);
  }

  /** Includes the room for an anchor. */
  hasRoomFor(bytes: Uint8Array): boolean {
    return this.#usedBytes + 2 * entryLayout.bytes + anchorBytes + bytes.length <= frameBytesMax;
  }

  add({ leaseId, baseOffset, position, bytes }: JournalEntry): void {
    const at = this.#usedBytes;
    this.#usedBytes += entryLayout.bytes + bytes.length;
    if (this.#usedBytes > this.#buffer.length) {
      this.#buffer = Buffer.concat([this.#buffer], Math.min(frameBytesMax, 2 * this.sizeBytes));
    }
    const buffer = this.#buffer;
    buffer.set(leaseId, at + entryLayout.leaseId);
    writeInt64(buffer, at + entryLayout.baseOffset, baseOffset);
    writeInt64(buffer, at + entryLayout.position, position);
    buffer.writeUInt32BE(bytes.length, at + entryLayout.length);
    buffer.set(bytes, at + entryLayout.bytes);
  }

  /** The result is valid until the next entry is added. */
  encode(generation: Uint8Array, syncedBytes: number): Uint8Array {
    const frame = this.#buffer.subarray(0, this.sizeBytes).fill(0, this.#usedBytes);
    frame.writeUInt32BE(this.#usedBytes, frameLayout.usedBytes);
    frame.set(generation, frameLayout.generation);
    writeInt64(frame, frameLayout.syncedBytes, syncedBytes);
    frame.writeUInt32BE(crc32c(frame.subarray(frameLayout.usedBytes)), frameLayout.checksum);
    return frame;
  }

  clear(): void {
    this.#usedBytes = frameLayout.entries;
  }
}

/**
 * The generation that the first block of a file names, or undefined if the file is empty. A generation is random, so
 * neither an earlier use of the file nor the content of a record can pass for one of its frames.
 */
export function generationOf(block: Uint8Array): Buffer | undefined {
  const generation = Buffer.from(block.subarray(frameLayout.generation, frameLayout.generation + generationBytes));
  return generation.some((byte) => byte !== 0) ? generation : undefined;
}

/** Returns undefined unless an intact frame of this generation starts at `at`. The entries are views of `bytes`. */
export function decodeFrame(bytes: Buffer, at: number, generation: Buffer): Frame | undefined {
  if (at + blockBytes > bytes.length) return undefined;
  if (generation.compare(bytes, at + frameLayout.generation, at + frameLayout.syncedBytes) !== 0) return undefined;
  const usedBytes = bytes.readUInt32BE(at + frameLayout.usedBytes);
  const sizeBytes = padded(usedBytes);
  if (usedBytes <= frameLayout.entries || sizeBytes > Math.min(frameBytesMax, bytes.length - at)) return undefined;
  const checksum = crc32c(bytes.subarray(at + frameLayout.usedBytes, at + sizeBytes));
  if (checksum !== bytes.readUInt32BE(at + frameLayout.checksum)) return undefined;
  const entries = decodeEntries(bytes.subarray(at + frameLayout.entries, at + usedBytes));
  return entries && { sizeBytes, syncedBytes: readInt64(bytes, at + frameLayout.syncedBytes), entries };
}

function decodeEntries(bytes: Buffer): JournalEntry[] | undefined {
  const entries: JournalEntry[] = [];
  for (let at = 0; at < bytes.length; ) {
    const start = at + entryLayout.bytes;
    if (start > bytes.length) return undefined;
    const end = start + bytes.readUInt32BE(at + entryLayout.length);
    const baseOffset = readInt64(bytes, at + entryLayout.baseOffset);
    const position = readInt64(bytes, at + entryLayout.position);
    if (end > bytes.length || !isCount(baseOffset) || !isCount(position)) return undefined;
    const leaseId = bytes.subarray(at + entryLayout.leaseId, at + entryLayout.baseOffset);
    entries.push({ leaseId, baseOffset, position, bytes: bytes.subarray(start, end) });
    at = end;
  }
  return entries;
}

function isCount(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

function padded(bytes: number): number {
  return Math.ceil(bytes / blockBytes) * blockBytes;
}
