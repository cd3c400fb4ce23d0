import { decodeRecords } from '@naru/record';
import { require } from '../swarm/violation.ts';

interface Written {
  readonly offset: number;
  readonly value: string;
  /** Undefined until the marker of its transaction is committed. */
  outcome: 'commit' | 'abort' | undefined;
}

/**
 * The committed records of transactions and their outcomes. Checks that a `read_committed` consumer reads every record
 * of a committed transaction once and in order (T21), no other record (T5), and no record before its transaction has
 * ended (T4).
 */
export class TransactionalRecords {
  readonly #partitions = new Map<string, Written[]>();
  /** By partition and producer id: records of open transactions. */
  readonly #open = new Map<string, Written[]>();
  /** By partition: index of the next record that the consumer may read. */
  readonly #read = new Map<string, number>();

  #of(partition: string): Written[] {
    const known = this.#partitions.get(partition) ?? [];
    this.#partitions.set(partition, known);
    return known;
  }

  add(partition: string, producerId: number, batch: Uint8Array): void {
    const key = `${partition} ${producerId}`;
    const open = this.#open.get(key) ?? [];
    this.#open.set(key, open);
    for (const { offset, value } of decodeRecords(batch)) {
      const written = { offset, value: Buffer.from(value ?? []).toString(), outcome: undefined };
      open.push(written);
      this.#of(partition).push(written);
    }
  }

  decide(partition: string, producerId: number, outcome: 'commit' | 'abort'): void {
    const key = `${partition} ${producerId}`;
    for (const written of this.#open.get(key) ?? []) written.outcome = outcome;
    this.#open.delete(key);
  }

  polled(partition: string, offset: number, value: string): void {
    const written = this.#of(partition);
    let index = this.#read.get(partition) ?? 0;
    while (written[index]?.outcome === 'abort') index++;
    const next = written[index];
    this.#read.set(partition, index + 1);
    const what = (): string =>
      `${partition}: ${value} is read at ${offset}, the next record is ${JSON.stringify(next)}`;
    require(next?.offset !== offset || next.outcome !== undefined, 'T4', what);
    const found = next?.offset === offset ? next : written.find((each) => each.offset === offset);
    require(found?.outcome === 'commit', 'T5', what);
    require(next === found && next?.value === value, 'T21', what);
  }

  /** The values that the consumer should read but has not read yet. */
  unread(partition: string): readonly string[] {
    return visible(this.#of(partition).slice(this.#read.get(partition) ?? 0));
  }

  visible(partition: string): readonly string[] {
    return visible(this.#of(partition));
  }
}

function visible(written: readonly Written[]): readonly string[] {
  return written.filter(({ outcome }) => outcome === 'commit').map(({ value }) => value);
}
