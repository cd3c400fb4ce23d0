import { describe, expect, test } from 'vitest';
import {
  encodeRecord,
  lastValue,
  type TransactionalRead,
  type View,
  type WriterEvent,
} from '../workload/transactions/transaction-history.ts';
import type { TransactionsHistory } from '../workload/transactions/transactional-clients.ts';
import { checkTransactions, transactionFiguresOf } from './check-transactions.ts';

const asked = 10;

/** Two records, in partitions 0 and 1. Without `outcome`, the writer died after it had requested the commit. */
function transaction(name: string, outcome?: 'committed' | 'aborted', offsets: readonly number[] = []): WriterEvent[] {
  const begin = { kind: 'begin', transaction: name, partitions: [0, 1], atMs: 0 } as const;
  const commit = { kind: 'commit', transaction: name, atMs: asked } as const;
  if (outcome === undefined) return [begin, commit];
  const end = { kind: 'end', transaction: name, outcome, offsets, error: undefined, atMs: 20 } as const;
  return outcome === 'committed' ? [begin, commit, end] : [begin, end];
}

function read(view: View, isFinal: boolean, partition: number, offset: number, value: string): TransactionalRead {
  return { view, isFinal, partition, offset, value, atMs: asked + 5 };
}

type Places = readonly (readonly [partition: number, offset: number, value: string])[];

/** Each reader reads the same records during the run and at the end. */
function reads(committed: Places, uncommitted: Places, copies: Places = committed): TransactionalRead[] {
  return Object.entries({ committed, uncommitted, copies }).flatMap(([view, places]) =>
    [false, true].flatMap((isFinal) => places.map((place) => read(view as View, isFinal, ...place))),
  );
}

const [a0, a1] = [encodeRecord('a.0/0', 0, 2), encodeRecord('a.0/0', 1, 2)];
const [b0, b1] = [encodeRecord('a.0/1', 0, 2), encodeRecord('a.0/1', 1, 2)];
const [c0, c1] = [encodeRecord('a.1/0', 0, 2), encodeRecord('a.1/0', 1, 2)];
const events = [
  ...transaction('a.0/0', 'committed', [0, 0]),
  ...transaction('a.0/1', 'aborted'),
  ...transaction('a.1/0'),
];
const ends = [
  [0, 9, lastValue],
  [1, 9, lastValue],
] as const;
const committed: Places = [[0, 0, a0], [1, 0, a1], ...ends];
/** With the aborted transaction. */
const uncommitted: Places = [[0, 0, a0], [1, 0, a1], [0, 2, b0], [1, 2, b1], ...ends];
const good: TransactionsHistory = { events, reads: reads(committed, uncommitted), isReadToTheEnd: true };

function rulesOf(more: Partial<TransactionsHistory>): string[] {
  return [...new Set(checkTransactions({ ...good, ...more }).map(({ rule }) => rule))];
}

describe('valid histories', () => {
  test('committed, aborted, and of a writer that died', () => {
    expect(checkTransactions(good)).toEqual([]);
    expect(transactionFiguresOf(good)).toEqual({ committed: 1, aborted: 1, unknown: 1 });
  });

  test('a transaction with an unknown outcome may be completely visible', () => {
    const there = [
      [0, 4, c0],
      [1, 4, c1],
    ] as const;
    const all = reads([...committed.slice(0, 2), ...there, ...ends], [...uncommitted.slice(0, 4), ...there, ...ends]);
    expect(rulesOf({ reads: all })).toEqual([]);
  });
});

describe('violations', () => {
  test('T1: half of a transaction is there', () => {
    const half = [[0, 4, c0]] as const;
    const all = reads([...committed.slice(0, 2), ...half, ...ends], [...uncommitted.slice(0, 4), ...half, ...ends]);
    expect(rulesOf({ reads: all })).toEqual(['T1']);
  });

  test('T21: a committed transaction is missing, or a reader has missed it', () => {
    const without: Places = committed.slice(2);
    expect(rulesOf({ reads: reads(without, uncommitted) })).toEqual(['T21']);
    const missed = good.reads.filter(({ view, isFinal, value }) => view !== 'committed' || isFinal || value !== a0);
    expect(rulesOf({ reads: missed })).toEqual(['T21']);
  });

  test('T5: a read_committed consumer reads an aborted record, or one of a writer that never asked for the commit', () => {
    const dirty: Places = [...committed.slice(0, 2), [0, 2, b0], [1, 2, b1], ...ends];
    expect(rulesOf({ reads: reads(dirty, uncommitted) })).toEqual(['T5']);
    const neverAsked = events.filter((event) => event.transaction !== 'a.0/1' || event.kind === 'begin');
    expect(rulesOf({ events: neverAsked, reads: reads(dirty, uncommitted) })).toEqual(['T5']);
  });

  test('T4: a read_committed consumer reads a record before its commit', () => {
    const early = good.reads.map((one) => ({ ...one, atMs: one.view === 'committed' ? asked - 1 : one.atMs }));
    expect(rulesOf({ reads: early })).toEqual(['T4']);
  });

  test('T7: a copy is missing, double or in another place', () => {
    for (const copies of [committed.slice(1), [...committed, [0, 10, a0] as const]]) {
      expect(rulesOf({ reads: reads(committed, uncommitted, copies) })).toEqual(['T7']);
    }
  });

  test('C2, C3, C4, C5, C7, C8: other values, copies, orders and holes', () => {
    const with_ = (places: Places) => rulesOf({ reads: reads(committed, places) });
    expect(with_([[0, 0, b0], ...uncommitted.slice(1)])).toContain('C2');
    expect(with_([...uncommitted, [1, 10, 'x']])).toEqual(['C3']);
    expect(with_([...uncommitted, [1, 10, b1]])).toContain('C4');
    expect(with_([[0, 2, c0], [0, 4, b0], ...ends])).toContain('C5');
    expect(with_([[0, 9, lastValue], ...uncommitted])).toContain('C7');
    const vanished = good.reads.filter(
      ({ view, isFinal, value }) => view !== 'uncommitted' || !isFinal || value !== b0,
    );
    expect(rulesOf({ reads: vanished })).toEqual(['C8']);
  });

  test('without a complete final read, missing records prove nothing', () => {
    const incomplete = good.reads.filter(({ isFinal }) => !isFinal).slice(0, 1);
    expect(rulesOf({ reads: incomplete, isReadToTheEnd: false })).toEqual([]);
  });
});
