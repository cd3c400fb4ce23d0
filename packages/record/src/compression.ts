import zlib from 'node:zlib';
import { RecordError } from './errors.ts';
import { lz4FrameContentBytes, lz4InJavaScript } from './lz4-frame.ts';
import { optionalModule } from './native-module.ts';
import { snappyInJavaScript } from './snappy-block.ts';
import { compressXerial, type SnappyBlocks, uncompressSnappy } from './snappy-framing.ts';
import { noteContent } from './temporary-content.ts';
import { zlibOutput } from './zlib-output.ts';
import { decompressZstd } from './zstd-decoder.ts';

/** Kafka's names, in the order of their numbers in a batch's attributes. */
export const compressions = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
export type Compression = (typeof compressions)[number];

/** Default limit for the decompressed size of one batch. */
export const decompressedBytesMax = 128 * 1024 * 1024;

export function compressionNumber(compression: Compression): number {
  return compressions.indexOf(compression);
}

/** Throws `RecordError` `corrupt` for 5 to 7, which are not assigned. */
export function compressionOf(number: number): Compression {
  const compression = compressions[number];
  if (compression === undefined) throw new RecordError('corrupt', `unknown compression type ${number}`);
  return compression;
}

/**
 * Returns the reason why this process cannot compress with a codec, and the fix, or undefined if it can. Decompression
 * is available for every codec.
 */
export function codecProblem(compression: Compression): string | undefined {
  if (compression !== 'zstd' || typeof zlib.zstdCompressSync === 'function') return undefined;
  return `this Node (${process.version}) reads zstd but cannot write it: run Node 22.15 or later, or use lz4, snappy or gzip`;
}

/** `level` has the codec's own scale (gzip 1–9, zstd −131072–22); snappy and lz4 ignore it. */
export function compress(compression: Compression, bytes: Uint8Array, level?: number): Uint8Array {
  switch (compression) {
    case 'none':
      return bytes;
    case 'gzip':
      return zlib.gzipSync(bytes, level === undefined ? {} : { level });
    case 'snappy':
      return compressXerial(snappyBlocks(), bytes);
    case 'lz4':
      return lz4().compress(bytes);
    case 'zstd':
      return zstd().zstdCompressSync(
        bytes,
        level === undefined ? {} : { params: { [zlib.constants.ZSTD_c_compressionLevel]: level } },
      );
  }
}

/** Throws `RecordError`: `too-large` if the result would exceed `maxBytes`, otherwise `corrupt`. */
export function decompress(
  compression: Compression,
  bytes: Uint8Array,
  maxBytes: number = decompressedBytesMax,
): Uint8Array {
  if (compression === 'none') return bytes;
  try {
    return noteContent(decompressWith(compression, bytes, maxBytes));
  } catch (error) {
    if (error instanceof RecordError) throw error;
    if ((error as { code?: string }).code === 'ERR_BUFFER_TOO_LARGE') {
      throw new RecordError('too-large', `${compression} content is larger than ${maxBytes} bytes`);
    }
    throw new RecordError('corrupt', `${compression} content cannot be decompressed`, { cause: error });
  }
}

function decompressWith(compression: Exclude<Compression, 'none'>, bytes: Uint8Array, maxBytes: number): Uint8Array {
  switch (compression) {
    case 'gzip':
      return zlib.gunzipSync(bytes, zlibOutput(gzipContentBytes(bytes), maxBytes));
    case 'snappy':
      return uncompressSnappy(snappyBlocks(), bytes, maxBytes);
    case 'lz4':
      return lz4().decompress(bytes, maxBytes);
    case 'zstd':
      return decompressZstd(bytes, maxBytes);
  }
}

/** Deflate cannot compress by more than this factor. */
const deflateRatioMax = 1_032;

/** The size that the trailer of a gzip member declares. */
function gzipContentBytes(bytes: Uint8Array): number {
  if (bytes.length < 4) return 0;
  const declared = new DataView(bytes.buffer, bytes.byteOffset, bytes.length).getUint32(bytes.length - 4, true);
  return Math.min(declared, deflateRatioMax * bytes.length);
}

interface Lz4Frames {
  compress(bytes: Uint8Array): Uint8Array;
  decompress(bytes: Uint8Array, maxBytes: number): Uint8Array;
}

interface SnappyModule {
  compressSync(input: Uint8Array): Buffer;
  uncompressSync(input: Uint8Array): string | Buffer;
}

interface Lz4Module {
  compressFrameSync(input: Buffer): Buffer;
  decompressFrameSync(input: Buffer): Buffer;
}

/**
 * Loads the native module at first use, since it may never be needed. If the module is not installed or does not
 * support this machine, `fallback` in TypeScript is used, which is several times slower.
 */
function nativeOr<Codec, Module>(name: string, wrap: (native: Module) => Codec, fallback: Codec): () => Codec {
  let loaded: Codec | undefined;
  return () => {
    loaded ??= nativeCodec(name, wrap) ?? fallback;
    return loaded;
  };
}

/** Returns undefined if the module cannot be loaded. */
function nativeCodec<Codec, Module>(name: string, wrap: (native: Module) => Codec): Codec | undefined {
  const native = optionalModule(name);
  return native === undefined ? undefined : wrap(native as Module);
}

const snappyBlocks = nativeOr<SnappyBlocks, SnappyModule>('snappy', wrapSnappy, snappyInJavaScript);
const lz4 = nativeOr<Lz4Frames, Lz4Module>('lz4-napi', wrapLz4, lz4InJavaScript);

/** Returns one raw block, without the framing of Kafka's batches. */
export function compressSnappyBlock(bytes: Uint8Array): Uint8Array {
  return snappyBlocks().compress(bytes);
}

function wrapSnappy(native: SnappyModule): SnappyBlocks {
  return {
    compress: (bytes) => native.compressSync(bytes),
    uncompress: (bytes) => native.uncompressSync(bytes) as Buffer,
  };
}

function wrapLz4(native: Lz4Module): Lz4Frames {
  return {
    compress: (bytes) => native.compressFrameSync(asBuffer(bytes)),
    decompress: (bytes, maxBytes) => {
      lz4FrameContentBytes(bytes, maxBytes);
      return native.decompressFrameSync(asBuffer(bytes));
    },
  };
}

function zstd(): typeof zlib {
  const reason = codecProblem('zstd');
  if (reason !== undefined) throw new RecordError('codec-unavailable', reason);
  return zlib;
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
