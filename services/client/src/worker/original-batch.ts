import { type DecodedRecord, decodeRecords } from '@naru/record';
import { copyOfContent } from '../rules/own-bytes.ts';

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
    return { ...record, ...copyOfContent(record) };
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
