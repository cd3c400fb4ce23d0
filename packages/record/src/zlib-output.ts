import zlib from 'node:zlib';

/**
 * Options that make `node:zlib` decompress into one buffer. By default it fills many small buffers and concatenates
 * them, which touches twice the memory. `declaredBytes` comes from the input, so it only selects the size of the
 * buffer.
 */
export function zlibOutput(declaredBytes: number, maxBytes: number): { maxOutputLength: number; chunkSize: number } {
  const maxOutputLength = Math.max(1, maxBytes);
  // The decoder allocates another buffer as soon as one is completely full.
  const chunkSize = Math.max(zlib.constants.Z_DEFAULT_CHUNK, Math.min(declaredBytes, maxOutputLength) + 1);
  return { maxOutputLength, chunkSize };
}
