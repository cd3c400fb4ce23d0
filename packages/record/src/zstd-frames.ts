import { RecordError } from './errors.ts';

const frameMagic = 0xfd2fb528;
const skippableMagic = 0x184d2a50;

export interface ZstdFrame {
  readonly bytes: Uint8Array;
  readonly windowBytes: number;
  /** 0 if the frame does not state it. */
  readonly contentBytes: number;
}

/**
 * Yields consecutive frames and omits skippable ones (RFC 8878, 3.1). Throws `RecordError` `corrupt` for other content;
 * truncated input may also cause a RangeError.
 */
export function* zstdFramesOf(all: Uint8Array): Iterable<ZstdFrame> {
  const bytes = Buffer.from(all.buffer, all.byteOffset, all.byteLength);
  let start = 0;
  do {
    const magic = bytes.readUInt32LE(start);
    let end = start + 8;
    if ((magic & 0xfffffff0) === skippableMagic) {
      end += bytes.readUInt32LE(start + 4);
    } else if (magic === frameMagic) {
      const header = readHeader(bytes, start + 4);
      end = endOfBlocks(bytes, header.end) + (header.hasChecksum ? 4 : 0);
      // The decoder of some versions of Node returns the start of an incomplete frame without an error.
      if (end <= bytes.length) yield { ...header, bytes: bytes.subarray(start, end) };
    } else {
      throw new RecordError('corrupt', 'expected a zstd frame');
    }
    if (end > bytes.length) throw new RecordError('corrupt', 'the last zstd frame is incomplete');
    start = end;
  } while (start < bytes.length);
}

function readHeader(bytes: Buffer, start: number): Omit<ZstdFrame, 'bytes'> & { end: number; hasChecksum: boolean } {
  const descriptor = bytes.readUInt8(start);
  const isSingleSegment = (descriptor & 0x20) !== 0;
  const dictionaryBytes = [0, 1, 2, 4][descriptor & 3] as number;
  const sizeAt = start + (isSingleSegment ? 1 : 2) + dictionaryBytes;
  const sizeBytes = [isSingleSegment ? 1 : 0, 2, 4, 8][descriptor >> 6] as number;
  const contentBytes = readSize(bytes, sizeAt, sizeBytes);
  const windowBytes = isSingleSegment ? contentBytes : windowOf(bytes.readUInt8(start + 1));
  return { windowBytes, contentBytes, end: sizeAt + sizeBytes, hasChecksum: (descriptor & 4) !== 0 };
}

function readSize(bytes: Buffer, at: number, width: number): number {
  if (width === 0) return 0;
  if (width === 8) return Number(bytes.readBigUInt64LE(at));
  return bytes.readUIntLE(at, width) + (width === 2 ? 256 : 0);
}

function windowOf(descriptor: number): number {
  const base = 2 ** (10 + (descriptor >> 3));
  return base + (base / 8) * (descriptor & 7);
}

function endOfBlocks(bytes: Buffer, start: number): number {
  for (let at = start; ; ) {
    const header = bytes.readUIntLE(at, 3);
    const isRepeated = ((header >> 1) & 3) === 1;
    at += 3 + (isRepeated ? 1 : header >> 3);
    if ((header & 1) === 1) return at;
  }
}
