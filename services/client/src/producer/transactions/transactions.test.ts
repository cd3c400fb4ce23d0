import { errorCodes } from '@naru/kafka-protocol';
import { batchesOf } from '@naru/record';
import { describe, expect, test } from 'vitest';
import type { ProducerOptions } from '../../client.ts';
import {
  CommitFailedError,
  FatalTransactionError,
  IllegalStateError,
  ProducerFencedError,
  TimeoutError,
  TransactionAbortableError,
  TransactionAbortedError,
  UnknownTransactionEndError,
} from '../../errors.ts';
import { ScriptedCluster } from '../../testing/scripted-cluster.ts';
import { ScriptedTransactions, type TransactionScript } from '../../testing/scripted-transactions.ts';
import type { Producer } from '../producer.ts';

async function setUp(options: ProducerOptions<string, string> = {}) {
  const transactions = new ScriptedTransactions();
  const cluster = await ScriptedCluster.start(1, 1, () => transactions.services());
  cluster.transactions = transactions;
  cluster.addTopic('t', 2);
  const settings = { transactionalId: 'shop', retryBackoffMs: 5, maxBlockMs: 5_000, requestTimeoutMs: 500 };
  const producer = cluster.client().producer<string, string>({ ...settings, ...options });
  return { cluster, transactions, producer };
}

const write = (producer: Producer<string, string>, value: string): Promise<unknown> =>
  producer.transaction((transaction) => transaction.send({ topic: 't', partition: 0, value }));

const failure = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => 'no error',
    (error: unknown) => error,
  );

/** Epoch and first sequence number of each batch in the log. */
function numbersOf(cluster: ScriptedCluster): string[] {
  return [...batchesOf(cluster.log('t', 0).read(0, 1_000_000))].map(({ header }) => {
    return `${header.isTransactional ? 'transactional ' : ''}${header.producerEpoch}:${header.baseSequence}`;
  });
}

/** Treats the first calls of this kind differently. */
function first(count: number, api: string, script: TransactionScript): ScriptedTransactions['onCall'] {
  let left = count;
  return (called) => (called === api && left-- > 0 ? script : { kind: 'serve' });
}

describe('a transaction', () => {
  test('costs one produce request and one EndTxn, has its own epoch, and begins without a pause', async () => {
    const { cluster, transactions, producer } = await setUp();
    await cluster.run(write(producer, 'a'));
    const beganMs = cluster.simulation.nowMs;
    for (const value of ['b', 'c', 'd']) await cluster.run(write(producer, value));
    expect(transactions.calls).toEqual(['findCoordinator', 'init', 'end', 'end', 'end', 'end']);
    expect(cluster.produced).toHaveLength(4);
    expect(cluster.produced[0]?.request.transactionalId).toBe('shop');
    expect(numbersOf(cluster)).toEqual([
      'transactional 0:0',
      'transactional 1:0',
      'transactional 2:0',
      'transactional 3:0',
    ]);
    expect(cluster.simulation.nowMs - beganMs, 'round trips of about 1 ms').toBeLessThan(15);
  });

  test('without records needs no coordinator', async () => {
    const { cluster, transactions, producer } = await setUp();
    expect(await cluster.run(producer.transaction(() => 'nothing'))).toBe('nothing');
    expect(transactions.ends).toEqual([]);
  });

  test("has Java's calls, too", async () => {
    const { cluster, transactions, producer } = await setUp();
    const work = async (): Promise<void> => {
      await producer.initTransactions();
      await producer.beginTransaction();
      void producer.send({ topic: 't', partition: 0, value: 'a' });
      await producer.sendOffsetsToTransaction([{ topic: 'in', partition: 0, offset: 5n }], { groupId: 'g' });
      await producer.commitTransaction();
      await producer.beginTransaction();
      const lost = failure(producer.send({ topic: 't', partition: 0, value: 'b' }));
      await producer.abortTransaction();
      expect(await lost).toBeInstanceOf(TransactionAbortedError);
    };
    await cluster.run(work());
    expect(transactions.ends).toEqual(['commit 0']);
    expect(cluster.log('t', 0).values).toEqual(['a']);
  });

  test("of KafkaJS's form ends with commit or abort", async () => {
    const { cluster, transactions, producer } = await setUp();
    const work = async (): Promise<void> => {
      const transaction = await producer.transaction();
      await transaction.send({ topic: 't', partition: 0, value: 'a' });
      expect(transaction.isActive()).toBe(true);
      await transaction.abort();
      expect(transaction.isActive()).toBe(false);
      expect(await failure(transaction.commit())).toBeInstanceOf(IllegalStateError);
    };
    await cluster.run(work());
    expect(transactions.ends).toEqual(['abort 0']);
  });

  test('waits for the one before when functions run at the same time', async () => {
    const { cluster, transactions, producer } = await setUp();
    await cluster.run(Promise.all(['a', 'b', 'c'].map((value) => write(producer, value))));
    expect(cluster.log('t', 0).values).toEqual(['a', 'b', 'c']);
    expect(transactions.committed).toEqual([0, 1, 2]);
  });

  test('that waits for another one of its producer fails instead of hanging', async () => {
    const { cluster, producer } = await setUp();
    const nested = producer.transaction(() => write(producer, 'a'));
    const error = await cluster.run(failure(nested));
    expect(error).toBeInstanceOf(TimeoutError);
    expect(error).toMatchObject({ message: expect.stringContaining('one must not wait for another') });
    await cluster.run(write(producer, 'b'));
  });
});

describe('a lost or rejected response to EndTxn', () => {
  test.each([
    ['the answer is lost', { kind: 'serve-silently' }],
    ['the request is lost', { kind: 'silence' }],
    ['the coordinator loads', { kind: 'refuse', code: errorCodes.COORDINATOR_LOAD_IN_PROGRESS }],
    ['the coordinator has no replicas', { kind: 'refuse', code: errorCodes.COORDINATOR_NOT_AVAILABLE }],
    ['the coordinator has moved', { kind: 'refuse', code: errorCodes.NOT_COORDINATOR }],
    ['the one before is not complete', { kind: 'refuse', code: errorCodes.CONCURRENT_TRANSACTIONS }],
  ] as const)('is repeated with the same epoch when %s', async (_, script) => {
    const { cluster, transactions, producer } = await setUp();
    transactions.onCall = first(2, 'end', script);
    await cluster.run(write(producer, 'a'));
    await cluster.run(write(producer, 'b'));
    expect(transactions.ends).toEqual(['commit 0', 'commit 0', 'commit 0', 'commit 1']);
    expect(transactions.committed).toEqual([0, 1]);
  });

  test('is an error of its own when no coordinator responds, and the next transaction begins with InitProducerId', async () => {
    const { cluster, transactions, producer } = await setUp();
    transactions.onCall = (api) => (api === 'end' ? { kind: 'serve-silently' } : { kind: 'serve' });
    const error = await cluster.run(failure(write(producer, 'a')));
    expect(error).toBeInstanceOf(UnknownTransactionEndError);
    expect(error).toMatchObject({ outcome: 'indefinite', retriable: false, fatal: false });
    transactions.onCall = () => ({ kind: 'serve' });
    await cluster.run(write(producer, 'b'));
    expect(transactions.inits).toEqual([undefined, { id: 7, epoch: 0 }]);
    expect(transactions.committed).toEqual([0, 1]);
  });

  test('can be asked for again', async () => {
    const { cluster, transactions, producer } = await setUp();
    const work = async (): Promise<void> => {
      await producer.beginTransaction();
      await producer.send({ topic: 't', partition: 0, value: 'a' });
      transactions.onCall = (api) => ({ kind: api === 'end' ? 'silence' : 'serve' });
      expect(await failure(producer.commitTransaction())).toBeInstanceOf(UnknownTransactionEndError);
      expect(await failure(producer.abortTransaction())).toBeInstanceOf(UnknownTransactionEndError);
      transactions.onCall = () => ({ kind: 'serve' });
      await producer.commitTransaction();
    };
    await cluster.run(work());
    expect(transactions.committed).toEqual([0]);
    await cluster.run(write(producer, 'b'));
    expect(transactions.inits, 'the end was certain').toHaveLength(1);
  });
});

describe('errors', () => {
  test.each([
    errorCodes.INVALID_PRODUCER_EPOCH,
    errorCodes.INVALID_TXN_STATE,
    errorCodes.TRANSACTION_ABORTABLE,
    errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER,
    errorCodes.UNKNOWN_PRODUCER_ID,
    errorCodes.INVALID_RECORD,
  ])('code %i of a record that is not awaited aborts, and the next transaction succeeds', async (code) => {
    const { cluster, transactions, producer } = await setUp();
    cluster.onProduce = () => ({ kind: 'refuse', code });
    const record = { topic: 't', partition: 0, value: 'a' };
    const error = await cluster.run(failure(producer.transaction((transaction) => void transaction.send(record))));
    expect(error).toBeInstanceOf(TransactionAbortableError);
    expect(error).toMatchObject({ abortable: true, fatal: false, outcome: 'definite', cause: { code } });
    cluster.onProduce = () => ({ kind: 'append' });
    await cluster.run(write(producer, 'b'));
    expect(transactions.ends).toEqual(['abort 0', 'commit 1']);
    expect(numbersOf(cluster)).toEqual(['transactional 1:0']);
  });

  test.each([errorCodes.ILLEGAL_GENERATION, errorCodes.UNKNOWN_MEMBER_ID, errorCodes.FENCED_INSTANCE_ID])(
    'code %i of an offset aborts',
    async (code) => {
      const { cluster, transactions, producer } = await setUp();
      transactions.onOffset = () => code;
      const error = await cluster.run(
        failure(
          producer.transaction((transaction) => {
            void transaction.sendOffsets([{ topic: 'in', partition: 0, offset: 5 }], { groupId: 'g', generation: 3 });
          }),
        ),
      );
      expect(error).toMatchObject({ abortable: true, cause: { code } });
      expect(transactions.ends).toEqual(['abort 0']);
    },
  );

  test('a consumer that has left its group cannot commit', async () => {
    const { cluster, producer } = await setUp();
    const lost = { groupId: 'g', memberId: 'm', generation: -1, life: 1 };
    const work = producer.transaction((t) => t.sendOffsets([{ topic: 'in', partition: 0, offset: 5 }], lost));
    expect(await cluster.run(failure(work))).toBeInstanceOf(CommitFailedError);
  });

  test('a producer that was replaced is finished, and says whether its commit may have succeeded', async () => {
    for (const isResponseLost of [false, true]) {
      const { cluster, transactions, producer } = await setUp();
      await cluster.run(producer.initTransactions());
      if (!isResponseLost) transactions.takeOver();
      transactions.onCall = (api) => {
        const isFirst = transactions.ends.length === 1;
        if (!isResponseLost || api !== 'end' || !isFirst) return { kind: 'serve' };
        queueMicrotask(() => transactions.takeOver());
        return { kind: 'serve-silently' };
      };
      const error = await cluster.run(failure(write(producer, 'a')));
      expect(error).toBeInstanceOf(ProducerFencedError);
      expect(error).toMatchObject({ fatal: true, outcome: isResponseLost ? 'indefinite' : 'definite' });
      expect(error).toMatchObject({ message: expect.stringContaining("transactional.id 'shop'") });
      expect(await cluster.run(failure(write(producer, 'b'))), 'no further request').toBe(error);
      expect(producer.health()).toMatchObject({ status: 'failed', error });
    }
  });

  test('a commit that Kafka rejects after a timeout ends the producer, and the error names the setting', async () => {
    const { cluster, transactions, producer } = await setUp();
    transactions.onCall = first(1, 'end', { kind: 'refuse', code: errorCodes.INVALID_TXN_STATE });
    const error = await cluster.run(failure(write(producer, 'a')));
    expect(error).toBeInstanceOf(ProducerFencedError);
    expect(error).toMatchObject({ outcome: 'definite', message: expect.stringContaining('transaction.timeout.ms') });
  });

  test('an id that has expired ends the producer (KAFKA-18019)', async () => {
    const { cluster, transactions, producer } = await setUp();
    const code = errorCodes.INVALID_PRODUCER_ID_MAPPING;
    transactions.onCall = first(1, 'end', { kind: 'refuse', code });
    const error = await cluster.run(failure(write(producer, 'a')));
    expect(error).toBeInstanceOf(FatalTransactionError);
    expect(error).toMatchObject({ code, fatal: true });
  });

  test('a producer without the right to write can try again when it has it', async () => {
    const { cluster, transactions, producer } = await setUp();
    const code = errorCodes.TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
    transactions.onCall = first(1, 'init', { kind: 'refuse', code });
    expect(await cluster.run(failure(write(producer, 'a')))).toMatchObject({ code });
    await cluster.run(write(producer, 'b'));
    expect(cluster.log('t', 0).values).toEqual(['b']);
  });
});

describe('misuse is rejected with the fix', () => {
  test('without a transactional.id, outside of a transaction, and beside a function', async () => {
    const { cluster, producer } = await setUp();
    const record = { topic: 't', value: 'a' };
    const work = async (): Promise<void> => {
      await expect(producer.send(record)).rejects.toThrow('no transaction is open');
      await expect(producer.commitTransaction()).rejects.toThrow('no transaction is open');
      await producer.transaction(async () => {
        await expect(producer.send(record)).rejects.toThrow('belongs to producer.transaction');
      });
      await producer.beginTransaction();
      await expect(producer.beginTransaction()).rejects.toThrow('commit or abort it first');
      await expect(producer.sendOffsetsToTransaction([], 'g' as never)).rejects.toThrow('consumer.groupMetadata()');
      await expect(producer.transaction('a' as never)).rejects.toThrow('transaction takes a function');
      await expect(cluster.client().producer().transaction()).rejects.toThrow("needs a 'transactional.id'");
    };
    await cluster.run(work());
    expect(cluster.log('t', 0).values).toEqual([]);
  });
});

describe('closing', () => {
  test('waits for a running function, and aborts a transaction that was begun otherwise', async () => {
    const { cluster, transactions, producer } = await setUp();
    const running = write(producer, 'a');
    await cluster.run(producer.close());
    await cluster.run(running);
    expect(transactions.ends).toEqual(['commit 0']);

    const other = await setUp();
    const work = async (): Promise<void> => {
      await other.producer.beginTransaction();
      await other.producer.send({ topic: 't', partition: 0, value: 'a' });
      await other.producer.close();
    };
    await other.cluster.run(work());
    expect(other.transactions.ends).toEqual(['abort 0']);
  });
});
