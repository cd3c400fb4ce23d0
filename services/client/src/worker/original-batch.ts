import { type DecodedRecord, decodeRecords } from '@naru/record';

/**
 * A private copy of a batch, because deserializers and handlers may change the bytes of their records. It is decoded
 * only for a retry or a dead letter, which costs less than copying each record for its first attempt.
 */
export class OriginalBatch {
  readonly #bytes: Buffer;
  #records: Map<number, DecodedRecord> | undefined;

  constructor(bytes: Buffer) {
    this.#bytes = Buffer.from(bytes);
  }

  /** Returns a new copy of a record that has been decoded before. */
  recordAt(offset: number): DecodedRecord {
    this.#records ??= this.#decode();
    const record = this.#records.get(offset) as DecodedRecord;
    const headers = record.headers.map(([name, bytes]) => [name, copyOf(bytes)] as const);
    return { ...record, key: copyOf(record.key), value: copyOf(record.value), headers };
  }

  #decode(): Map<number, DecodedRecord> {
    const records = new Map<number, DecodedRecord>();
    try {
      for (const record of decodeRecords(this.#bytes)) records.set(record.offset, record);
    } catch {
      // The first decoding has failed at the same record, and has reported the remaining ones.
    }
    return records;
  }
}

function copyOf(bytes: Uint8Array | null): Buffer | null {
  return bytes && Buffer.from(bytes);
}
