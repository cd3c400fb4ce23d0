// MurmurHash3, in its variant for x64 with 128 bits.
const c1 = 0x87c37b91114253d5n;
const c2 = 0x4cf5ad432745937fn;
const kafkaSeed = 104_729n;
const blockBytes = 16;

/** The hash by which Java's foreign-key joins recognize a value: two big-endian longs. */
export function murmur3(data: Uint8Array): Buffer {
  const whole = data.length - (data.length % blockBytes);
  const blocks = new DataView(data.buffer, data.byteOffset, whole);
  let first = kafkaSeed;
  let second = kafkaSeed;
  for (let at = 0; at < whole; at += blockBytes) {
    first ^= scramble(blocks.getBigUint64(at, true), c1, 31n, c2);
    first = BigInt.asUintN(64, (rotate(first, 27n) + second) * 5n + 0x52dce729n);
    second ^= scramble(blocks.getBigUint64(at + 8, true), c2, 33n, c1);
    second = BigInt.asUintN(64, (rotate(second, 31n) + first) * 5n + 0x38495ab5n);
  }
  // Zeros scramble to zero, so the rest can be padded to a block.
  const block = Buffer.alloc(blockBytes);
  block.set(data.subarray(whole));
  first ^= scramble(block.readBigUInt64LE(0), c1, 31n, c2) ^ BigInt(data.length);
  second ^= scramble(block.readBigUInt64LE(8), c2, 33n, c1) ^ BigInt(data.length);
  const a = avalanche(BigInt.asUintN(64, first + second));
  const b = avalanche(BigInt.asUintN(64, first + 2n * second));
  block.writeBigUInt64BE(BigInt.asUintN(64, a + b), 0);
  block.writeBigUInt64BE(BigInt.asUintN(64, a + 2n * b), 8);
  return block;
}

function rotate(word: bigint, bits: bigint): bigint {
  return BigInt.asUintN(64, word << bits) | (word >> (64n - bits));
}

function scramble(word: bigint, before: bigint, bits: bigint, after: bigint): bigint {
  return BigInt.asUintN(64, rotate(BigInt.asUintN(64, word * before), bits) * after);
}

function avalanche(word: bigint): bigint {
  const once = BigInt.asUintN(64, (word ^ (word >> 33n)) * 0xff51afd7ed558ccdn);
  const twice = BigInt.asUintN(64, (once ^ (once >> 33n)) * 0xc4ceb9fe1a85ec53n);
  return twice ^ (twice >> 33n);
}
