/** Both formats store the distance of a match in 16 bits. */
const offsetMax = 0xffff;
const hashBits = 14;
/**
 * No match begins in the last 12 bytes of a block or covers its last 5. LZ4 requires this; for Snappy it does no harm.
 */
const lastStartBytes = 12;
const lastLiteralsBytes = 5;

const matchBytesMin = 4;

/** Latest position of each hash. Shared by all calls, which are synchronous. */
const places = new Int32Array(1 << hashBits);

/** The `length` bytes at `at` repeat those `offset` bytes earlier. The bytes from `literals` to `at` have no match. */
export type OnMatch = (literals: number, at: number, offset: number, length: number) => void;

/**
 * Finds repetitions between `start` and `end`, greedily and only within this range. Returns the start of the bytes
 * after the last match.
 */
export function eachMatch(bytes: Uint8Array, start: number, end: number, onMatch: OnMatch): number {
  places.fill(-1);
  const matchEndMax = end - lastLiteralsBytes;
  let literals = start;
  let position = start;
  let misses = 0;
  while (position <= end - lastStartBytes) {
    const word = wordAt(bytes, position);
    const hash = Math.imul(word, 0x9e3779b1) >>> (32 - hashBits);
    const candidate = places[hash] as number;
    places[hash] = position;
    if (candidate < 0 || position - candidate > offsetMax || wordAt(bytes, candidate) !== word) {
      // The step grows with consecutive misses, so incompressible content is skipped quickly.
      position += 1 + (misses++ >> 5);
      continue;
    }
    let length = matchBytesMin;
    while (position + length < matchEndMax && bytes[candidate + length] === bytes[position + length]) length++;
    onMatch(literals, position, position - candidate, length);
    position += length;
    literals = position;
    misses = 0;
  }
  return literals;
}

/**
 * Copies `length` bytes from `offset` bytes before `at`. The ranges may overlap: the copy then repeats its own output.
 */
export function repeat(bytes: Uint8Array, at: number, offset: number, length: number): void {
  if (offset >= length) bytes.copyWithin(at, at - offset, at - offset + length);
  else if (offset === 1) bytes.fill(bytes[at - 1] as number, at, at + length);
  else for (let i = at; i < at + length; i++) bytes[i] = bytes[i - offset] as number;
}

function wordAt(bytes: Uint8Array, at: number): number {
  return (
    (bytes[at] as number) |
    ((bytes[at + 1] as number) << 8) |
    ((bytes[at + 2] as number) << 16) |
    ((bytes[at + 3] as number) << 24)
  );
}
