import { zeroUuid } from '@naru/kafka-protocol';
import { expect, test } from 'vitest';
import type { Transaction } from '../core/transaction.ts';
import { transactionRecords } from './transaction-record.ts';

const transaction: Transaction = {
  producer: { id: 4_000, epoch: 7 },
  previous: { id: 3_999, epoch: 32_766 },
  nextProducerId: 5_000,
  timeoutMs: 60_000,
  status: 'prepare-commit',
  topics: [{ name: 'orders', id: 'BAECBAECBAECBAECBAECBA', partitions: [0, 3] }],
  startedMs: 1_700_000_000_000,
  updatedMs: 1_700_000_000_100,
  protocol: 2,
};

test('a record is read as it was written', () => {
  const empty = {
    ...transaction,
    status: 'empty',
    topics: [],
    previous: undefined,
    nextProducerId: undefined,
  } as const;
  const ending = { ...transaction, previous: undefined, nextProducerId: undefined };
  const next = {
    ...ending,
    status: 'ongoing',
    topics: [{ name: 'payments', id: zeroUuid, partitions: [1] }],
    ending,
  } as const;
  // A client can register further partitions itself, as in the first protocol.
  const mixed = { ...next, protocol: 1 } as const;
  for (const value of [transaction, empty, next, mixed, null]) {
    const record = { transactionalId: 'shop-1', value };
    const { key, value: bytes } = transactionRecords.encode(record);
    expect(transactionRecords.decode(key, bytes)).toEqual(record);
  }
});

test("Kafka's records of version 0 are read", () => {
  const key = Buffer.from('00000006736869702d31', 'hex');
  // Ongoing: one topic "t" with partition 2.
  const value = Buffer.from(
    `0000 0000000000000fa0 0007 0000ea60 01 00000001 000174 00000001 00000002 0000018bcfe56864 0000018bcfe56800`.replaceAll(
      ' ',
      '',
    ),
    'hex',
  );
  expect(transactionRecords.decode(key, value)).toEqual({
    transactionalId: 'ship-1',
    value: {
      ...transaction,
      previous: undefined,
      nextProducerId: undefined,
      status: 'ongoing',
      topics: [{ name: 't', id: 'AAAAAAAAAAAAAAAAAAAAAA', partitions: [2] }],
      protocol: 1,
    },
  });
});

test('an unknown kind of key is skipped, an unknown state rejected', () => {
  expect(transactionRecords.decode(Buffer.from('0009', 'hex'), null)).toBeUndefined();
  const { key, value } = transactionRecords.encode({ transactionalId: 'a', value: transaction });
  const bytes = Uint8Array.from(value as Uint8Array);
  bytes[2 + 8 + 2 + 4] = 6;
  expect(() => transactionRecords.decode(key, bytes)).toThrow('transaction state 6');
});
