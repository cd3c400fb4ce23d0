/** Section `n` has the remainder of each byte that is followed by `n` zero bytes. */
const table = new Int32Array(8 * 256).map((_, index) => {
  let remainder = index & 255;
  for (let bits = 8 + 8 * (index >> 8); bits > 0; bits--) remainder = (remainder >>> 1) ^ (remainder & 1 && 0xedb88320);
  return remainder;
});

const ofWord = (word: number, base: number): number =>
  table[base + 768 + (word & 255)]! ^
  table[base + 512 + ((word >>> 8) & 255)]! ^
  table[base + 256 + ((word >>> 16) & 255)]! ^
  table[base + (word >>> 24)]!;

/** Continues a CRC-32 over a range. For a line, the call of `zlib.crc32` takes longer than the computation. */
export function lineChecksum(bytes: DataView, start: number, end: number, previous: number): number {
  let crc = ~previous;
  let at = start;
  for (; at + 8 <= end; at += 8)
    crc = ofWord(crc ^ bytes.getInt32(at, true), 1_024) ^ ofWord(bytes.getInt32(at + 4, true), 0);
  for (; at < end; at++) crc = (crc >>> 8) ^ table[(crc ^ bytes.getUint8(at)) & 255]!;
  return ~crc >>> 0;
}
