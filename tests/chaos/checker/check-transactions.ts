import {
  decodeRecord,
  lastValue,
  type TransactionalRead,
  type View,
  type WriterEvent,
} from '../workload/transactions/transaction-history.ts';
import type { TransactionsHistory } from '../workload/transactions/transactional-clients.ts';
import { type Violation, Violations } from './violation.ts';

/** A transaction as its writer saw it. */
interface Written {
  readonly name: string;
  readonly partitions: readonly number[];
  /** Infinity if the writer never requested the commit. */
  readonly commitMs: number;
  readonly outcome: 'committed' | 'aborted' | 'unknown';
  readonly offsets: readonly number[];
}

/** Checks the transactions of a run (group T of the invariants). Has no side effects. */
export function checkTransactions(history: TransactionsHistory): Violation[] {
  const violations = new Violations();
  const written = writtenIn(history.events);
  checkPlaces(history.reads, violations);
  for (const read of history.reads) checkRead(read, written, violations);
  // Without a complete final read, missing records prove nothing.
  if (!history.isReadToTheEnd) return violations.list;
  const final = (view: View) => history.reads.filter((read) => read.isFinal && read.view === view);
  checkWhole(final('committed'), written, violations);
  checkOrder(final('uncommitted'), violations);
  for (const view of ['committed', 'uncommitted', 'copies'] as const) {
    const first = history.reads.filter((read) => !read.isFinal && read.view === view);
    compare(first, final(view), (more, fewer, read) => {
      violations.add(view === 'uncommitted' ? 'C8' : 'T21', `${placeOf(read)} was read ${more}, not ${fewer}`);
    });
  }
  checkCopies(final('committed'), final('copies'), violations);
  return violations.list;
}

function writtenIn(events: readonly WriterEvent[]): ReadonlyMap<string, Written> {
  const written = new Map<string, Written>();
  for (const event of events) {
    const known = written.get(event.transaction);
    if (event.kind === 'begin') {
      const { transaction: name, partitions } = event;
      // The state of a transaction until the writer requests the commit.
      const nothing = { commitMs: Number.POSITIVE_INFINITY, outcome: 'aborted', offsets: [] } as const;
      written.set(name, { name, partitions, ...nothing });
    } else if (known !== undefined) {
      const { outcome, offsets } = event.kind === 'end' ? event : { outcome: 'unknown' as const, offsets: [] };
      const commitMs = event.kind === 'commit' ? event.atMs : known.commitMs;
      written.set(known.name, { ...known, commitMs, outcome, offsets });
    }
  }
  return written;
}

/**
 * C2: all reads of an offset return the same record. C7: no reader moves backwards. C4: no record is at two offsets.
 */
function checkPlaces(reads: readonly TransactionalRead[], violations: Violations): void {
  const valueAt = new Map<string, string>();
  const next = new Map<string, number>();
  const offsetOf = new Map<string, number>();
  for (const read of reads) {
    const { view, isFinal, partition, offset, value } = read;
    const topic = view === 'copies' ? 'copies' : 'source';
    const place = `${topic} ${partition}@${offset}`;
    if ((valueAt.get(place) ?? value) !== value) {
      violations.add('C2', `${place} is ${valueAt.get(place)} and, as ${nameOf(read)} reader saw it, ${value}`);
    }
    valueAt.set(place, value);
    const reader = `${view} ${isFinal} ${partition}`;
    if (offset < (next.get(reader) ?? 0)) {
      violations.add('C7', `${nameOf(read)} reader went back to ${offset} in partition ${partition}`);
    }
    next.set(reader, offset + 1);
    const record = `${topic} ${partition} ${value}`;
    if ((offsetOf.get(record) ?? offset) !== offset) {
      violations.add(topic === 'copies' ? 'T7' : 'C4', `${record} is at ${offsetOf.get(record)} and at ${offset}`);
    }
    offsetOf.set(record, offset);
  }
}

/** C3, T4, T5: a reader receives only records that were sent, and with read_committed only after their commit. */
function checkRead(read: TransactionalRead, written: ReadonlyMap<string, Written>, violations: Violations): void {
  if (read.value === lastValue) return;
  const value = decodeRecord(read.value);
  const transaction = written.get(value?.transaction ?? '');
  if (value === undefined || transaction?.partitions[value.index] !== read.partition) {
    violations.add('C3', `${placeOf(read)} was never sent there`);
    return;
  }
  if (read.view === 'uncommitted') return;
  if (transaction.outcome === 'aborted') {
    violations.add('T5', `${placeOf(read)} was read by ${nameOf(read)} reader, but its transaction was aborted`);
  } else if (read.atMs < transaction.commitMs) {
    violations.add('T4', `${placeOf(read)} was read by ${nameOf(read)} reader before the commit was requested`);
  }
}

/** T1: a transaction is visible completely or not at all. T21: it is visible if its commit was acknowledged. */
function checkWhole(
  reads: readonly TransactionalRead[],
  written: ReadonlyMap<string, Written>,
  violations: Violations,
): void {
  const found = new Map<string, Map<number, number>>();
  for (const read of reads) {
    const value = decodeRecord(read.value);
    if (value === undefined) continue;
    const offsets = found.get(value.transaction) ?? new Map<number, number>();
    found.set(value.transaction, offsets.set(value.index, read.offset));
  }
  for (const { name, partitions, outcome, offsets } of written.values()) {
    const there = found.get(name) ?? new Map<number, number>();
    if (there.size > 0 && there.size < partitions.length) {
      violations.add('T1', `${there.size} of the ${partitions.length} records of ${name} (${outcome}) can be read`);
    }
    if (outcome !== 'committed') continue;
    for (const [index, offset] of offsets.entries()) {
      if (there.get(index) === offset) continue;
      const where = `${partitions[index]}@${offset}`;
      violations.add('T21', `record ${index} of ${name} was committed at ${where}, and is at ${there.get(index)}`);
    }
  }
}

/**
 * C5: in each partition, the records of a transactional id are in the order in which they were sent. A later process
 * fences the earlier ones.
 */
function checkOrder(reads: readonly TransactionalRead[], violations: Violations): void {
  const last = new Map<string, { readonly numbers: readonly number[]; readonly read: TransactionalRead }>();
  for (const read of reads) {
    const value = decodeRecord(read.value);
    if (value === undefined) continue;
    const [id = '', life = '', number = ''] = value.transaction.split(/[./]/);
    const numbers = [Number(life), Number(number), value.index];
    const key = `${id} ${read.partition}`;
    const before = last.get(key);
    if (before !== undefined && !isAfter(numbers, before.numbers)) {
      violations.add('C5', `${placeOf(read)} follows ${placeOf(before.read)}`);
    }
    last.set(key, { numbers, read });
  }
}

function isAfter(numbers: readonly number[], before: readonly number[]): boolean {
  const at = numbers.findIndex((number, i) => number !== before[i]);
  return at >= 0 && (numbers[at] as number) > (before[at] as number);
}

/** T7: the copier has written each committed record once, in order. */
function checkCopies(
  committed: readonly TransactionalRead[],
  copies: readonly TransactionalRead[],
  violations: Violations,
): void {
  const sources = Map.groupBy(committed, (read) => read.partition);
  const copied = Map.groupBy(copies, (read) => read.partition);
  for (const partition of new Set([...sources.keys(), ...copied.keys()])) {
    const [source, copy] = [sources.get(partition) ?? [], copied.get(partition) ?? []];
    const at = source.findIndex((read, i) => read.value !== copy[i]?.value);
    const place = at >= 0 ? at : source.length;
    if (at < 0 && copy.length === source.length) continue;
    violations.add(
      'T7',
      `the copy ${place} of partition ${partition} is ${copy[place]?.value}, not ${source[place]?.value}`,
    );
  }
}

/** Reports the first record of each partition that only one of two readers of the same records has read. */
function compare(
  first: readonly TransactionalRead[],
  final: readonly TransactionalRead[],
  report: (more: string, fewer: string, read: TransactionalRead) => void,
): void {
  const places = (reads: readonly TransactionalRead[]) =>
    new Set(reads.map(({ partition, offset }) => `${partition}@${offset}`));
  const [seen, still] = [places(first), places(final)];
  const without = (reads: readonly TransactionalRead[], others: ReadonlySet<string>) =>
    reads.filter(({ partition, offset }) => !others.has(`${partition}@${offset}`));
  for (const read of without(first, still)) report('during the run', 'at the end', read);
  for (const read of without(final, seen)) report('at the end', 'during the run', read);
}

function placeOf({ view, partition, offset, value }: TransactionalRead): string {
  return `${value} at ${view === 'copies' ? 'copies ' : ''}${partition}@${offset}`;
}

function nameOf({ view, isFinal }: TransactionalRead): string {
  return `the ${isFinal ? 'last ' : ''}${view === 'uncommitted' ? 'read_uncommitted' : 'read_committed'}`;
}

/** Returns the transactions that were aborted although the writer intended to commit them and was not replaced. */
export function abortedByErrors({ events }: TransactionsHistory): (WriterEvent & { readonly kind: 'end' })[] {
  return events
    .filter((event) => event.kind === 'end')
    .filter(
      ({ outcome, error }) => outcome === 'aborted' && error !== undefined && !error.startsWith('ProducerFenced'),
    );
}

/** The outcomes of the transactions of a run. */
export interface TransactionFigures {
  readonly committed: number;
  readonly aborted: number;
  readonly unknown: number;
}

export function transactionFiguresOf({ events }: TransactionsHistory): TransactionFigures {
  const figures = { committed: 0, aborted: 0, unknown: 0 };
  for (const { outcome } of writtenIn(events).values()) figures[outcome]++;
  return figures;
}

const committedMin = 20;

/** A run with fewer transactions proves too little. */
export function hasEnoughTransactions(history: TransactionsHistory): boolean {
  const { committed, aborted } = transactionFiguresOf(history);
  return committed >= committedMin && aborted > 0;
}
