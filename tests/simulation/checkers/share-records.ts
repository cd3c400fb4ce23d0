import { batchesOf, decodeRecords, readMarker } from '@naru/record';

interface Committed {
  readonly key: string;
  readonly value: string | undefined;
  /** Shared by the records of one transaction. */
  readonly transaction: { outcome: 'open' | 'commit' | 'abort' };
}

/** The committed records of one partition that a share group consumes. Markers are not included. */
export class ShareRecords {
  readonly byOffset = new Map<number, Committed>();
  readonly #open = new Map<number, Committed['transaction']>();
  readonly #newest = new Map<string, number>();
  endOffset = 0;

  add(batch: Uint8Array): void {
    for (const { header, bytes } of batchesOf(batch)) {
      this.endOffset = header.lastOffset + 1;
      const transaction = this.#open.get(header.producerId) ?? { outcome: header.isTransactional ? 'open' : 'commit' };
      if (header.isControl) {
        transaction.outcome = readMarker(bytes)?.outcome ?? 'open';
        this.#open.delete(header.producerId);
        continue;
      }
      if (header.isTransactional) this.#open.set(header.producerId, transaction);
      for (const { offset, key, value } of decodeRecords(bytes)) {
        this.byOffset.set(offset, { key: textOf(key) ?? '', value: textOf(value), transaction });
        this.#newest.set(textOf(key) ?? '', offset);
      }
    }
  }

  /** Whether a cleaner would be allowed to remove the record. */
  isObsolete(offset: number): boolean {
    const record = this.byOffset.get(offset);
    return record?.value === undefined || this.#newest.get(record.key) !== offset;
  }
}

export function textOf(bytes: Uint8Array | null): string | undefined {
  return bytes === null ? undefined : Buffer.from(bytes).toString('latin1');
}
