/** A record of an internal topic. A null value is a tombstone. */
export interface RecordBytes {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

/** The format of an internal topic. */
export interface RecordCodec<StateRecord> {
  encode(record: StateRecord): RecordBytes;
  /** Returns undefined for unknown kinds of keys. Throws `ProtocolError` for other contents. */
  decode(key: Uint8Array, value: Uint8Array | null): StateRecord | undefined;
}
