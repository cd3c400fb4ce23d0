/**
 * The reused buffers in which record bytes travel from a socket to a file and back.
 *
 * **Bytes that are passed to a function are borrowed, and valid only until that function returns.** Code that needs
 * them for longer calls `retainBytes`, and `releaseBytes` when it has finished. `takeBytes` and the reads of a log
 * return bytes that are already retained for the caller. A buffer is reused when all its holders have released it. A
 * missing release only leaves the buffer to the garbage collector, and both functions ignore bytes that are not from
 * the pool, so no caller needs to know where its bytes come from.
 *
 * The pool belongs to the process. It uses neither time nor randomness, so simulated nodes can share it.
 */
import { assert } from './assert.ts';

/** Smaller buffers come from Node's own slabs, which cost less than counting their holders. */
const pooledBytesMin = 4_096;
/** Larger buffers are too rare to be worth keeping. */
const pooledBytesMax = 16 * 1_048_576;
/** The sizes between two powers of two. With four sizes, at most a fifth of a buffer is unused. */
const sizesPerDoubling = 4;
/**
 * Above this size, half of a reused buffer may stay unused. The pool has no room for several buffers of each such size,
 * and V8 responds to their allocation with full collections.
 */
const exactBytesMax = 2 * 1_048_576;
/** No batch, frame or message is valid if it consists of this byte. */
export const poisonByte = 0xdb;

interface Lease {
  readonly buffer: Buffer;
  holders: number;
}

const leases = new WeakMap<ArrayBufferLike, Lease>();
/** The free buffers of each size. The last one was released most recently, and is likely in the processor's cache. */
const free = new Map<number, Lease[]>();
let freeBytes = 0;
let freeBytesMax = 24 * 1_048_576;
let isPoisoning = false;

/** Returns `length` bytes with arbitrary content, which the caller must release. */
export function takeBytes(length: number): Buffer {
  if (isPoisoning) return allocate(length).buffer;
  if (length < pooledBytesMin || length > pooledBytesMax) return Buffer.allocUnsafe(length);
  const size = sizeFor(length);
  const reused = free.get(size)?.pop() ?? takeLarger(length);
  if (reused === undefined) return allocate(size).buffer.subarray(0, length);
  freeBytes -= reused.buffer.length;
  reused.holders = 1;
  return reused.buffer.subarray(0, length);
}

/** Returns a copy of the chunks in one piece, which the caller must release. */
export function joinBytes(chunks: readonly Uint8Array[]): Buffer {
  let length = 0;
  for (const chunk of chunks) length += chunk.length;
  const joined = takeBytes(length);
  let position = 0;
  for (const chunk of chunks) {
    joined.set(chunk, position);
    position += chunk.length;
  }
  return joined;
}

/** Keeps the whole buffer that contains `bytes` from being reused. Returns false if they need no release. */
export function retainBytes(bytes: Uint8Array): boolean {
  const lease = leases.get(bytes.buffer);
  if (lease === undefined) return false;
  assert(lease.holders > 0, 'bytes are not used after their release');
  lease.holders++;
  return true;
}

export function releaseBytes(bytes: Uint8Array): void {
  const lease = leases.get(bytes.buffer);
  if (lease === undefined) return;
  assert(lease.holders > 0, 'bytes are released only once');
  if (--lease.holders > 0) return;
  if (isPoisoning) lease.buffer.fill(poisonByte);
  else keep(lease);
}

export function retainAll(chunks: readonly Uint8Array[]): void {
  for (const chunk of chunks) retainBytes(chunk);
}

export function releaseAll(chunks: readonly Uint8Array[]): void {
  for (const chunk of chunks) releaseBytes(chunk);
}

/** Sets how many bytes of free buffers the pool keeps. Returns the previous limit. */
export function limitFreeBytes(bytes: number): number {
  const previous = freeBytesMax;
  freeBytesMax = bytes;
  trim();
  return previous;
}

/**
 * For tests and the simulation. Buffers of all sizes are then counted, and a released buffer is overwritten and never
 * reused, so that a use after release fails a checksum or an assertion. Returns the previous setting.
 */
export function poisonReleasedBytes(isEnabled = true): boolean {
  const wasEnabled = isPoisoning;
  isPoisoning = isEnabled;
  return wasEnabled;
}

function sizeFor(length: number): number {
  const step = 2 ** (31 - Math.clz32(length)) / sizesPerDoubling;
  return Math.ceil(length / step) * step;
}

function takeLarger(length: number): Lease | undefined {
  if (length <= exactBytesMax) return undefined;
  for (let size = sizeFor(length); size <= 2 * length; size = sizeFor(size + 1)) {
    const lease = free.get(size)?.pop();
    if (lease !== undefined) return lease;
  }
  return undefined;
}

function allocate(size: number): Lease {
  const lease = { buffer: Buffer.allocUnsafeSlow(size), holders: 1 };
  leases.set(lease.buffer.buffer, lease);
  return lease;
}

function keep(lease: Lease): void {
  const size = lease.buffer.length;
  const ofSize = free.get(size) ?? [];
  // The map is ordered by the last release of each size.
  free.delete(size);
  free.set(size, ofSize);
  ofSize.push(lease);
  freeBytes += size;
  if (freeBytes > freeBytesMax) trim();
}

/** Drops the sizes that were used least recently, so that the pool follows a changing workload. */
function trim(): void {
  for (const [size, ofSize] of free) {
    while (freeBytes > freeBytesMax && ofSize.shift() !== undefined) freeBytes -= size;
    if (freeBytes <= freeBytesMax) return;
  }
}
