import { lacksProcessorFlag, optionalModule } from './native-module.ts';

type Crc32c = (bytes: Uint8Array, seed?: number) => number;

/** The Castagnoli polynomial with its bits reversed. */
const polynomial = 0x82f63b78;

/** Entry `256 * zeros + byte` is the remainder of that byte followed by that many zero bytes. */
const table = new Int32Array(8 * 256).map((_, entry) => {
  let remainder = entry & 0xff;
  for (let bit = 8 * (1 + (entry >> 8)); bit > 0; bit--)
    remainder = (remainder >>> 1) ^ (remainder & 1 ? polynomial : 0);
  return remainder;
});

/** The same checksum in JavaScript, about twenty times slower: for machines without the native module. */
export function crc32cInJavaScript(bytes: Uint8Array, seed = 0): number {
  let crc = ~seed;
  let at = 0;
  for (; at + 8 <= bytes.length; at += 8) {
    crc =
      table[7 * 256 + (bytes[at]! ^ (crc & 0xff))]! ^
      table[6 * 256 + (bytes[at + 1]! ^ ((crc >>> 8) & 0xff))]! ^
      table[5 * 256 + (bytes[at + 2]! ^ ((crc >>> 16) & 0xff))]! ^
      table[4 * 256 + (bytes[at + 3]! ^ (crc >>> 24))]! ^
      table[3 * 256 + bytes[at + 4]!]! ^
      table[2 * 256 + bytes[at + 5]!]! ^
      table[256 + bytes[at + 6]!]! ^
      table[bytes[at + 7]!]!;
  }
  for (; at < bytes.length; at++) crc = (crc >>> 8) ^ table[bytes[at]! ^ (crc & 0xff)]!;
  return ~crc >>> 0;
}

/**
 * The manifests pin a version of the module that is compiled for SSE4.2, because its successor takes three to four
 * times as long. Loading it would kill the process on an x64 processor without SSE4.2, such as QEMU's default model.
 */
export function nativeCrc32c(cpuInfoPath = '/proc/cpuinfo'): Crc32c | undefined {
  if (lacksProcessorFlag('sse4_2', cpuInfoPath)) return undefined;
  const native = optionalModule('@node-rs/crc32') as { readonly crc32c: Crc32c } | undefined;
  return native?.crc32c(Buffer.from('123456789')) === 0xe3069283 ? native.crc32c : undefined;
}

/**
 * CRC-32C (RFC 3720) as an unsigned number. To compute it in pieces, pass the checksum of the preceding bytes as
 * `seed`.
 */
export const crc32c: Crc32c = nativeCrc32c() ?? crc32cInJavaScript;
