/** Up to this length a loop is faster than a call into Node. */
const loopMax = 32;

export function copyInto(source: Uint8Array, target: Uint8Array, offset: number): void {
  const { length } = source;
  if (length > loopMax) target.set(source, offset);
  else for (let i = 0; i < length; i++) target[offset + i] = source[i]!;
}

export function copyOf(source: Buffer, start: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length);
  if (length > loopMax) source.copy(bytes, 0, start, start + length);
  else for (let i = 0; i < length; i++) bytes[i] = source[start + i]!;
  return bytes;
}

/** Compares a part of `bytes` with a key. The result is negative if the part sorts first. */
export function compareAt(bytes: Uint8Array, start: number, length: number, key: Uint8Array): number {
  const shared = Math.min(length, key.length);
  for (let i = 0; i < shared; i++) {
    const difference = bytes[start + i]! - key[i]!;
    if (difference !== 0) return difference;
  }
  return length - key.length;
}

export function compare(a: Uint8Array, b: Uint8Array): number {
  return compareAt(a, 0, a.length, b);
}

/** Keys are untrusted. The seed differs between instances, so no fixed set of keys collides on all of them. */
export function hashOf(key: Uint8Array, seed: number): number {
  let hash = seed ^ Math.imul(key.length, 0x85ebca6b);
  for (let i = 0; i < key.length; i++) {
    hash = Math.imul(hash ^ key[i]!, 0x9e3779b1);
    hash ^= hash >>> 15;
  }
  return hash;
}
