import { crc32c } from '@naru/record';
import { assert } from '@naru/runtime';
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
  const text = JSON.stringify({ sequence, ...change });
  assert(isChange(change), `the next start can read the record ${text}`);
  const line = Buffer.from(`00000000 ${text}\n`);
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
    return isCount(sequence) && isChange(change) ? { sequence, change } : undefined;
  } catch {
    return undefined;
  }
}

type Check = (value: unknown) => boolean;

const isCount: Check = (value) => Number.isSafeInteger(value) && (value as number) >= 0;
const isText: Check = (value) => typeof value === 'string';
const isTrue: Check = (value) => value === true;

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function optional(check: Check): Check {
  return (value) => value === undefined || check(value);
}

function removable(check: Check): Check {
  return (value) => value === undefined || value === null || check(value);
}

function objectOf(fields: Record<string, Check>): Check {
  const checks = Object.entries(fields);
  return (value) => isObject(value) && checks.every(([name, check]) => check(value[name]));
}

function tableOf(keys: RegExp, check: Check): Check {
  const isEntry = ([key, entry]: [string, unknown]): boolean => keys.test(key) && (entry === null || check(entry));
  return optional((value) => isObject(value) && Object.entries(value).every(isEntry));
}

const wholeNumber = /^(0|[1-9]\d{0,15})$/;

const isExtent = objectOf({
  bytes: isCount,
  endOffset: isCount,
  lastPosition: isCount,
  lastCrc: isCount,
  offsetsSum: optional(isCount),
  crcSum: optional(isCount),
});

const isDamage = objectOf({
  offset: isCount,
  file: isText,
  position: isCount,
  reason: isText,
  beyondRecoveryPoint: optional(isTrue),
  isForeign: optional(isTrue),
  isStateLost: optional(isTrue),
});

const changeFields: Record<keyof LogChange, Check> = {
  topic: optional(isText),
  partition: optional(isCount),
  topicId: optional(isText),
  lease: optional(isText),
  startOffset: optional(isCount),
  recoveryPoint: optional(isCount),
  epochs: tableOf(wholeNumber, isCount),
  segments: tableOf(wholeNumber, objectOf({ firstCrc: optional(isCount), extent: optional(isExtent) })),
  files: tableOf(/^[a-z\d]/i, (value) => Array.isArray(value) && value.every(isCount)),
  gapsEnd: removable(isCount),
  firstAbort: removable(isCount),
  removedBelow: removable(isCount),
  copiedAt: removable(isCount),
  cleanedTo: removable(isCount),
  damage: removable(isDamage),
};

function isChange(change: object): boolean {
  return Object.entries(change).every(
    ([name, value]) => Object.hasOwn(changeFields, name) && changeFields[name as keyof LogChange](value),
  );
}
