import { batchLayout, encodeBatch, encodeMarker, writeInt64 } from '@naru/record';
import { describe, expect, test } from 'vitest';
import type { Transaction, TransactionStatus } from '../../../services/broker/src/transactions/core/transaction.ts';
import { transactionRecords } from '../../../services/broker/src/transactions/records/transaction-record.ts';
import { Copies, copiesTopic } from './copies.ts';
import { TransactionLogChecker } from './transaction-log.ts';
import { TransactionalRecords } from './transactional-records.ts';
import { batchesIn, Truth } from './truth.ts';

const timestampMs = 1_000;
const topicId = 'AAAAAAAAAAAAAAAAAAAAAQ';

/** Logs of one partition each, and the checkers that watch them. */
class Logs {
  readonly records = new TransactionalRecords();
  readonly #truth = new Truth();
  readonly checker = new TransactionLogChecker(this.#truth, this.records);

  /**
   * Commits the next state of a transactional id. With `isBehind`, the markers of the previous commit are still in
   * flight.
   */
  state(status: TransactionStatus, epoch = 5, { id = 'a', partitions = [0], isBehind = false } = {}): this {
    const state: Transaction = {
      producer: { id: 7, epoch },
      previous: undefined,
      nextProducerId: undefined,
      timeoutMs: 1_000,
      status,
      topics: /ongoing|prepare/.test(status) ? [{ name: copiesTopic, id: topicId, partitions }] : [],
      startedMs: 0,
      updatedMs: 0,
      protocol: 2,
    };
    const value = isBehind ? { ...state, ending: { ...state, status: 'prepare-commit' as const } } : state;
    const record = transactionRecords.encode({ transactionalId: id, value });
    return this.#commit('__transaction_state', encodeBatch({ records: [{ ...record, timestampMs }] }));
  }

  send(value: string, producerEpoch = 5): this {
    const records = [{ key: null, value: Buffer.from(value), timestampMs }];
    const producer = { producerId: 7, producerEpoch, baseSequence: 0 };
    return this.#commit(copiesTopic, encodeBatch({ ...producer, isTransactional: true, records }));
  }

  mark(outcome: 'commit' | 'abort', producerEpoch = 6): this {
    const marker = { producerId: 7, producerEpoch, outcome, coordinatorEpoch: 0 };
    return this.#commit(copiesTopic, encodeMarker(marker, timestampMs));
  }

  read(offset: number, value: string): this {
    this.records.polled(`${copiesTopic}-0`, offset, value);
    return this;
  }

  #commit(topic: string, batch: Uint8Array): this {
    const partition = this.#truth.of(topic, 0, topic);
    writeInt64(batch, batchLayout.baseOffset, partition.highWatermark);
    for (const stored of batchesIn(batch)) {
      partition.leaders.set(stored.leaderEpoch, 'b1');
      partition.commit([stored], 'b1');
    }
    return this;
  }
}

const begun = (): Logs => new Logs().state('empty').state('ongoing').send('one');
const decided = (): Logs => begun().state('prepare-commit', 6);

describe('the logs of transactions', () => {
  test('two transactions and an abort by the coordinator are valid', () => {
    const logs = decided().mark('commit').state('complete-commit', 6);
    logs.state('ongoing', 6).send('two', 6).state('prepare-abort', 7).mark('abort', 7).state('complete-abort', 7);
    expect(logs.records.visible('copies-0')).toEqual(['one']);
    expect(logs.checker.open).toEqual([]);
  });

  test('a transaction begins while the markers of the previous one are written', () => {
    const logs = decided().state('ongoing', 6, { isBehind: true }).mark('commit').send('two', 6);
    logs.state('prepare-commit', 7).mark('commit', 7).state('complete-commit', 7);
    expect(logs.records.visible('copies-0')).toEqual(['one', 'two']);
  });

  test.each<[string, string, () => void]>([
    ['T2', 'a decision that changes', () => decided().state('prepare-abort', 6)],
    ['T2', 'a transaction that disappears', () => begun().state('empty', 6)],
    ['T10', 'an epoch that falls', () => begun().state('ongoing', 4)],
    ['T10', 'a producer of two transactional ids', () => begun().state('empty', 5, { id: 'b' })],
    ['T11', 'a marker without a decision', () => begun().mark('commit')],
    ['T11', 'a marker that says something else', () => decided().mark('abort')],
    [
      'T11',
      'a marker that comes after the end',
      () => decided().mark('commit').state('complete-commit', 6).mark('commit'),
    ],
    ['T12', 'records behind the marker', () => decided().mark('commit').send('late')],
    ['T12', 'records before the last marker', () => decided().state('ongoing', 6, { isBehind: true }).send('two', 6)],
    ['T13', 'records that no transaction has', () => new Logs().state('empty').send('one')],
    ['T13', 'records of an earlier epoch', () => new Logs().state('empty').state('ongoing').send('one', 4)],
    ['T13', 'a partition that is forgotten', () => begun().state('ongoing', 5, { partitions: [1] })],
    ['T14', 'an end without a marker', () => decided().state('complete-commit', 6)],
  ])('%s: %s', (invariant, _, play) => {
    expect(play).toThrow(expect.objectContaining({ invariant }));
  });
});

describe('a consumer of committed records', () => {
  const both = (): Logs => {
    const logs = decided().mark('commit').state('complete-commit', 6).state('ongoing', 6).send('two', 6);
    return logs
      .state('prepare-abort', 7)
      .mark('abort', 7)
      .state('complete-abort', 7)
      .state('ongoing', 7)
      .send('three', 7);
  };

  test('reads the committed records', () => {
    const logs = both().read(0, 'one').state('prepare-commit', 8).mark('commit', 8);
    expect(logs.records.unread('copies-0')).toEqual(['three']);
    expect(logs.read(4, 'three').records.unread('copies-0')).toEqual([]);
  });

  test.each<[string, string, () => void]>([
    ['T5', 'an aborted record', () => both().read(0, 'one').read(2, 'two')],
    ['T21', 'a record for the second time', () => both().read(0, 'one').read(0, 'one')],
    ['T21', 'another value', () => both().read(0, 'two')],
    ['T4', 'a record of an open transaction', () => both().read(0, 'one').read(4, 'three')],
  ])('%s: %s', (invariant, _, play) => {
    expect(play).toThrow(expect.objectContaining({ invariant }));
  });
});

describe('copies', () => {
  /** One copier that has committed the numbers 0 to 2, with two attempts, to two partitions. */
  const copied = (): Copies => {
    const copies = new Copies();
    copies.ended(0, copies.attempt(0), 2);
    copies.ended(0, copies.attempt(0), undefined);
    copies.ended(0, copies.attempt(0), 3);
    return copies;
  };
  const right = ['0/0/0', '0/1/0', '0/2/2'];

  test('are valid if each number occurs once', () => {
    copied().check(0, 3, [right, right]);
    copied().found(0, 3, 3);
  });

  test.each<[string, string, () => void]>([
    ['T7', 'a number twice', () => copied().check(0, 3, [right, [...right, '0/2/3']])],
    ['T7', 'a number in one partition only', () => copied().check(0, 3, [right, right.slice(0, 2)])],
    ['T7', 'numbers beyond the offset', () => copied().check(0, 3, [right, [...right, '0/3/3']])],
    ['T7', 'the wrong order', () => copied().check(0, 3, [right, right.toReversed()])],
    [
      'T10',
      'one producer for two processes',
      () => {
        const copies = copied();
        for (const process of ['old', 'new']) copies.given(process, { id: 7, epoch: 1 });
      },
    ],
    ['T17', 'an offset before the last commit', () => copied().found(0, 2, 3)],
    ['T20', 'values of an aborted transaction', () => copied().check(0, 3, [right, ['0/0/0', '0/1/0', '0/2/1']])],
    ['T17', 'a commit that is lost', () => copied().check(0, 2, [right, right])],
  ])('%s: %s', (invariant, _, play) => {
    expect(play).toThrow(expect.objectContaining({ invariant }));
  });
});
