/** Bytes that a client wrote. */
export interface Content {
  readonly bytes: number;
  /** True if the content is truncated. */
  readonly isCut: boolean;
  /** UTF-8, or else hexadecimal digits. */
  readonly kind: 'text' | 'binary';
  readonly text: string;
  /** The meaning of the bytes, if they are more than plain text. */
  readonly decoded?: DecodedContent;
  /** Why the bytes could not be decoded. */
  readonly problem?: string;
}

/** The maximum size of a key or value that is sent in full. */
export const wholeBytesMax = 32 * 1_048_576;

export interface DecodedContent {
  /** For example `Long` or `Avro, schema 7`. */
  readonly format: string;
  /** The value as JSON, with all digits of its numbers. Absent if `Content.text` is that JSON. */
  readonly json?: string;
  /** The same with dates and times in ISO 8601, if the value has any. */
  readonly readable?: string;
  readonly isCut: boolean;
}

/** The formats in which a message can be written. `schema` is the latest schema of the topic in the registry. */
export const writtenFormats = ['text', 'json', 'binary', 'int', 'long', 'float', 'double', 'uuid', 'schema'] as const;
export type WrittenFormat = (typeof writtenFormats)[number];

/** The values of the parameter `valueFormat`. `protobuf` needs no schema. */
export const valueFormats = ['auto', ...writtenFormats, 'protobuf'] as const;
/** The values of the parameter `keyFormat`. */
export const keyFormats = [...valueFormats, 'time-window', 'session-window', 'window-store'] as const;
export type Format = (typeof keyFormats)[number];

/** `pending` means that the transaction has ended, but that an earlier open transaction conceals its outcome. */
export type TransactionOutcome = 'committed' | 'aborted' | 'open' | 'pending';

/** Consumers with `read_committed` cannot read the partition beyond `firstOffset`. */
export interface BlockingTransaction {
  readonly partition: number;
  readonly firstOffset: number;
  readonly producerId: number;
  /** Null if the user may not describe it, or if no coordinator knows the transaction. */
  readonly transactionalId: string | null;
}

export interface RecordView {
  readonly partition: number;
  readonly offset: number;
  readonly timestampMs: number;
  /** Null if the record has no key. */
  readonly key: Content | null;
  /** Null for a tombstone. */
  readonly value: Content | null;
  readonly headers: readonly (readonly [name: string, value: Content | null])[];
  /** True if `headers` omits headers or parts of their names. */
  readonly areHeadersCut?: boolean;
  readonly transaction?: { readonly outcome: TransactionOutcome; readonly producerId: number };
  /** Set if the record cannot be decoded. */
  readonly error?: string;
}

export interface RecordPage {
  readonly records: readonly RecordView[];
  /** The cursor after these records, or null at the end of the topic. */
  readonly next: string | null;
  /** The cursor for records that are written after this response. */
  readonly tail: string;
  /** The number of records scanned, including those that the filter excluded. */
  readonly scanned: number;
  /** True if the time or memory limit of the request was reached before the page was full. */
  readonly isPartial: boolean;
  /** Partitions that cannot be read, because they have no leader. */
  readonly offline: readonly number[];
  readonly scannedBytes: number;
  /** The number of offsets after `next`. */
  readonly remaining: number;
  /** The number of records that the filter excluded without being able to decode them, and the first reason. */
  readonly undecoded: { readonly count: number; readonly reason: string } | null;
  readonly openTransactions: readonly BlockingTransaction[];
}

export interface NewRecord {
  readonly partition?: number;
  readonly key: NewContent | null;
  readonly value: NewContent | null;
  readonly headers: readonly (readonly [name: string, value: NewContent | null])[];
}

/** Where a record was written. */
export interface WrittenRecord {
  readonly partition: number;
  readonly offset: number;
}

export interface NewContent {
  readonly kind: WrittenFormat;
  readonly text: string;
}

/** The prefixes of the headers in the letters of brokers and of the SDK. */
const letterPrefixes = ['__dlq.errors.', 'dead-letter.'];

/** Returns a header of a dead letter, such as `topic`. A letter's own headers follow those of its record. */
export function letterHeader<Value>(headers: readonly (readonly [string, Value])[], field: string): Value | undefined {
  const [last] = headers.findLast(([name]) => letterPrefixes.some((prefix) => name === `${prefix}offset`)) ?? [];
  return headers.findLast(([name]) => name === last?.replace(/offset$/, field))?.[1];
}
