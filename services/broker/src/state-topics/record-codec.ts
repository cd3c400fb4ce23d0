/** A record of an internal topic. A null value is a tombstone. */
export interface RecordBytes {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

/** The format of an internal topic. */
export interface RecordCodec<StateRecord> {
  encode(record: StateRecord): RecordBytes;
  /** Returns undefined for an unknown key type. Throws `ProtocolError` for malformed content. */
  decode(key: Uint8Array, value: Uint8Array | null): StateRecord | undefined;
}
