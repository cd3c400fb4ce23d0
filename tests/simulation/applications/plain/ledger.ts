import type { Program } from '../program.ts';

/** The value of each record of the topic `in`. */
export interface Order {
  readonly id: number;
  readonly card: { number?: string };
}

export interface Entry {
  readonly id: number;
  readonly key: string;
  readonly partition: number;
  readonly offset: number;
  /** An aborted record must never be handled. A deleted one need not be. */
  fate: 'due' | 'aborted' | 'deleted';
  isHandled: boolean;
}

/** What was written to the topic `in`, and what the application has finished. It asks the SDK under test nothing. */
export class Ledger {
  readonly entries: Entry[] = [];
  /** The group's offsets, by partition. */
  offsets: readonly number[] = [];
  readonly #program: Program;
  /** A record can be handled before its producer knows its offset. */
  readonly #handled = new Set<number>();
  readonly #aborted = new Set<number>();
  #nextId = 0;

  constructor(program: Program) {
    this.#program = program;
  }

  async write(count: number, partitions: readonly number[], fate: 'due' | 'aborted' = 'due'): Promise<void> {
    const { observer } = this.#program.stage;
    const orders = Array.from({ length: count }, (): Order => ({ id: this.#nextId++, card: { number: '4111' } }));
    const records = orders.map((order, index) => {
      const partition = partitions[index % partitions.length] as number;
      return { topic: 'in', partition, key: `k${partition}-${order.id % 3}`, value: JSON.stringify(order) };
    });
    if (fate === 'aborted') for (const { id } of orders) this.#aborted.add(id);
    await using producer = observer.producer({ transactionalId: fate === 'aborted' ? 'input' : '' });
    const transaction = fate === 'aborted' ? await producer.transaction() : undefined;
    for (const [index, { partition, offset }] of (await (transaction ?? producer).sendMany(records)).entries()) {
      const [{ id }, { key }] = [orders[index] as Order, records[index] as { key: string }];
      this.entries.push({ id, key, partition, offset: Number(offset), fate, isHandled: this.#handled.has(id) });
    }
    await transaction?.abort();
    this.#program.note(`the input receives ${count} records`, { partitions, fate });
  }

  entryOf(id: number): Entry | undefined {
    return this.entries.find((entry) => entry.id === id);
  }

  /** The application has finished its work for the record. */
  handle(id: number): void {
    this.#program.check(!this.#aborted.has(id), 'no record of an aborted transaction is handled', id);
    this.#handled.add(id);
    const entry = this.entryOf(id);
    if (entry !== undefined) entry.isHandled = true;
  }

  get due(): Entry[] {
    return this.entries.filter(({ fate }) => fate === 'due');
  }

  get open(): Entry[] {
    return this.due.filter(({ isHandled }) => !isHandled);
  }

  get uncommitted(): Entry[] {
    return this.due.filter(({ partition, offset }) => offset >= (this.offsets[partition] ?? 0));
  }

  checkCommit(offsets: readonly number[]): void {
    const passed = this.open.filter(({ partition, offset }) => offset < (offsets[partition] ?? 0));
    this.offsets = offsets;
    this.#program.note('the committed offsets are', offsets);
    this.#program.check(passed.length === 0, 'only processed records are committed', offsets, ...summaryOf(passed));
  }

  /** Waits until a list of this ledger is empty. */
  async expectNo(list: () => readonly Entry[], rule: string): Promise<void> {
    const program = this.#program;
    await program.until(() => list().length === 0 || program.violations.size > 0);
    program.check(list().length === 0 || program.violations.size > 0, rule, ...summaryOf(list()));
  }
}

function summaryOf(entries: readonly Entry[]): string[] {
  return entries.slice(0, 1).map(({ partition, offset }) => `${entries.length} records, first ${partition}@${offset}`);
}
