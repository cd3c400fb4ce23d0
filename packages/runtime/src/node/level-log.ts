import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * LevelDB silently skips a log record with a wrong checksum and the rest of its block (row 63). At the end of the log
 * it would go unnoticed that synced data is missing. The log is therefore checked before LevelDB opens it.
 *
 * A file consists of blocks of 32 KiB, and a block of fragments: masked CRC-32C of type and data (4 bytes), length (2),
 * type (1), data. A batch is one `full` fragment, or `first`, `middle` and `last` ones.
 */
const blockBytes = 32_768;
const headerBytes = 7;
const full = 1;
const first = 2;
const last = 4;
/** Bytes of sequence number and count at the start of a batch. */
const batchHeaderBytes = 12;

interface Fragment {
  readonly type: number;
  readonly data: Uint8Array;
  readonly end: number;
}

/** Returns the file and position of the corruption, or undefined if no synced data is missing. */
export async function findDamage(path: string): Promise<string | undefined> {
  const names = await readdir(path);
  const missing = await missingRoot(path, names);
  if (missing !== undefined) return missing;
  for (const name of names.filter((each) => /^\d+\.log$/.test(each)).sort()) {
    const at = damageIn(await readFile(join(path, name)));
    if (at !== undefined) return `${name} at byte ${at}`;
  }
  return undefined;
}

/**
 * CURRENT names the manifest, which names all other files. Without CURRENT, LevelDB would create a new store and delete
 * the tables of the old one. It reports a missing manifest as an I/O error, which looks transient.
 */
async function missingRoot(path: string, names: readonly string[]): Promise<string | undefined> {
  if (!names.includes('CURRENT')) return names.some((name) => name.endsWith('.ldb')) ? 'CURRENT is missing' : undefined;
  const manifest = (await readFile(join(path, 'CURRENT'), 'latin1')).trimEnd();
  return names.includes(manifest) ? undefined : 'CURRENT does not name an existing manifest';
}

/**
 * The position of the first invalid fragment, if a batch with a value follows it. A power loss can damage unsynced
 * data, even in the middle of the log. But unsynced batches contain only deletions, and a sync covers everything before
 * it.
 */
export function damageIn(bytes: Uint8Array): number | undefined {
  let position = 0;
  while (position < bytes.length) {
    const next = fragmentAt(bytes, position);
    if (next === undefined) return isFollowedByValue(bytes, position + 1) ? position : undefined;
    position = next.end;
  }
  return undefined;
}

function isFollowedByValue(bytes: Uint8Array, from: number): boolean {
  for (let position = from; position < bytes.length; ) {
    const found = fragmentAt(bytes, position);
    if (found !== undefined && found.data.length > 0 && hasValue(found)) return true;
    // With a wrong length the start of the next fragment is unknown.
    position = found === undefined || found.data.length === 0 ? position + 1 : found.end;
  }
  return false;
}

/**
 * Returns the fragment at this position or the padding at the end of a block. Returns undefined if there is neither.
 */
function fragmentAt(bytes: Uint8Array, position: number): Fragment | undefined {
  const blockEnd = position - (position % blockBytes) + blockBytes;
  if (blockEnd - position < headerBytes) return { type: 0, data: new Uint8Array(0), end: blockEnd };
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  if (position + headerBytes > bytes.length) return undefined;
  const length = view.readUInt16LE(position + 4);
  const type = view.readUInt8(position + 6);
  const end = position + headerBytes + length;
  if (type < full || type > last || end > blockEnd || end > bytes.length) return undefined;
  if (view.readUInt32LE(position) !== masked(crc32c(bytes.subarray(position + 6, end)))) return undefined;
  return { type, data: bytes.subarray(position + headerBytes, end), end };
}

/**
 * True if a batch that puts a value starts here. An operation consists of a kind (0: delete, 1: put), a key and, for a
 * put, a value.
 */
function hasValue({ type, data }: Fragment): boolean {
  if (type !== full && type !== first) return false;
  let position = batchHeaderBytes;
  while (position < data.length) {
    if (data[position] === 1) return true;
    const key = varintAt(data, position + 1);
    position = key.end + key.value;
  }
  return false;
}

function varintAt(bytes: Uint8Array, from: number): { readonly value: number; readonly end: number } {
  let value = 0;
  let position = from;
  for (let shift = 0; position < bytes.length; shift += 7) {
    const byte = bytes[position++] as number;
    value += (byte & 0x7f) * 2 ** shift;
    if (byte < 0x80) break;
  }
  return { value, end: position };
}

const table = Uint32Array.from({ length: 256 }, (_, byte) => {
  let remainder = byte;
  for (let bit = 0; bit < 8; bit++) remainder = remainder & 1 ? (remainder >>> 1) ^ 0x82f63b78 : remainder >>> 1;
  return remainder;
});

function crc32c(bytes: Uint8Array): number {
  let crc = 0xffffffff;
  for (let i = 0; i < bytes.length; i++) crc = (table[(crc ^ (bytes[i] as number)) & 0xff] as number) ^ (crc >>> 8);
  return (crc ^ 0xffffffff) >>> 0;
}

function masked(crc: number): number {
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0;
}
