/** Bytes that a client wrote. */
export interface Content {
  readonly bytes: number;
  /** True if the content is truncated. */
  readonly isCut: boolean;
  /** UTF-8, or else hexadecimal digits. */
  readonly kind: 'text' | 'binary';
  readonly text: string;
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
  readonly kind: Content['kind'];
  readonly text: string;
}
