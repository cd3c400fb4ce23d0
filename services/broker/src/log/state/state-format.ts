import { crc32c } from '@naru/record';
import type { LogChange } from './facts.ts';

/** One line of a state file: the CRC-32C of the rest in eight hexadecimal digits, a space, and a JSON object. */
export interface StateRecord {
  /** Increases with each record, also when the file is rewritten. */
  readonly sequence: number;
  readonly change: LogChange;
}

const checksumBytes = 9;
const lineEnd = 0x0a;

export function encodeRecord({ sequence, change }: StateRecord): Uint8Array {
  const line = Buffer.from(`00000000 ${JSON.stringify({ sequence, ...change })}\n`);
  line.write(checksumOf(line));
  return line;
}

/** Returns the records before the first invalid one, which a power failure may have torn, and their size. */
export function decodeRecords(bytes: Uint8Array): { readonly records: StateRecord[]; readonly usedBytes: number } {
  const content = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
  const records: StateRecord[] = [];
  for (let usedBytes = 0; ; ) {
    const line = content.subarray(usedBytes, content.indexOf(lineEnd, usedBytes) + 1);
    const record = decodeLine(line);
    if (record === undefined || record.sequence <= (records.at(-1)?.sequence ?? 0)) return { records, usedBytes };
    records.push(record);
    usedBytes += line.length;
  }
}

function checksumOf(line: Buffer): string {
  return `${crc32c(line.subarray(checksumBytes)).toString(16).padStart(8, '0')} `;
}

function decodeLine(line: Buffer): StateRecord | undefined {
  if (line.toString('latin1', 0, checksumBytes) !== checksumOf(line)) return undefined;
  try {
    const { sequence, ...change } = JSON.parse(line.toString('utf8', checksumBytes));
    return Number.isSafeInteger(sequence) ? { sequence, change } : undefined;
  } catch {
    return undefined;
  }
}
