import zlib from 'node:zlib';
import { Decompress } from 'fzstd';
import { RecordError } from './errors.ts';
import { zlibOutput } from './zlib-output.ts';
import { type ZstdFrame, zstdFramesOf } from './zstd-frames.ts';

/** The default limit of zstd's own decoder. */
const windowBytesMax = 128 * 1024 * 1024;

/** Each frame needs its own decoder, regardless of its size. Kafka's clients write one frame per batch. */
const framesMax = 256;

/**
 * Decompresses all frames of the input: Node's decoder would stop after the first. Throws `RecordError` `too-large`, or
 * any error of the decoder.
 */
export function decompressZstd(bytes: Uint8Array, maxBytes: number): Uint8Array {
  const contents: Uint8Array[] = [];
  let room = maxBytes;
  for (const frame of zstdFramesOf(bytes)) {
    if (contents.length >= framesMax)
      throw new RecordError('too-large', `zstd content has more than ${framesMax} frames`);
    const content = decompressFrame(frame, room);
    room -= content.length;
    if (room < 0) throw tooLarge(maxBytes);
    if (frame.bytes.length === bytes.length) return content;
    contents.push(content);
  }
  return Buffer.concat(contents);
}

function decompressFrame(frame: ZstdFrame, maxBytes: number): Uint8Array {
  if (frame.contentBytes > maxBytes) throw tooLarge(maxBytes);
  if (typeof zlib.zstdDecompressSync !== 'function') return decompressInJavaScript(frame, maxBytes);
  return zlib.zstdDecompressSync(frame.bytes, zlibOutput(frame.contentBytes, maxBytes));
}

/**
 * For versions of Node without zstd (before 22.15). The window is checked first because this decoder would allocate any
 * window that a frame asks for, up to 2 GB. It does not verify checksums: the CRC of the batch covers the content.
 */
function decompressInJavaScript({ bytes, windowBytes }: ZstdFrame, maxBytes: number): Uint8Array {
  if (windowBytes > windowBytesMax) throw new RecordError('corrupt', 'zstd content requires too large a window');
  const chunks: Uint8Array[] = [];
  let size = 0;
  const decoder = new Decompress((chunk) => {
    size += chunk.length;
    if (size > maxBytes) throw tooLarge(maxBytes);
    chunks.push(chunk.slice());
  });
  decoder.push(bytes, true);
  return Buffer.concat(chunks, size);
}

function tooLarge(maxBytes: number): RecordError {
  return new RecordError('too-large', `zstd content is larger than ${maxBytes} bytes`);
}
