/** Further content is left to the garbage collector, which can free it while the work is still running. */
const heldBytesMax = 32 * 1024 * 1024;

/** What has been decompressed within `withTemporaryContent`. */
const contents: Uint8Array[] = [];
/** Zero outside of `withTemporaryContent`. */
let roomBytes = 0;

/**
 * Frees the content that `work` decompresses as soon as `work` ends, after which all views of it are empty. Only a full
 * garbage collection would free most of it otherwise, because Node's decoders keep their output until then.
 */
export function withTemporaryContent(work: () => void): void {
  roomBytes = heldBytesMax;
  try {
    work();
  } finally {
    for (const content of contents.splice(0)) free(content);
    roomBytes = 0;
  }
}

/** Called with each output of a decoder. */
export function noteContent(content: Uint8Array): Uint8Array {
  // Smaller content can share its memory with other buffers.
  if (content.length <= Buffer.poolSize || content.length > roomBytes) return content;
  roomBytes -= content.length;
  contents.push(content);
  return content;
}

function free({ buffer }: Uint8Array): void {
  try {
    (buffer as unknown as { transfer(length: number): unknown }).transfer(0);
  } catch {
    // Node 20 lacks the method, and a native module may forbid it. The garbage collector then frees the content.
  }
}
