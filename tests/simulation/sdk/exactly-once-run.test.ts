import { FatalTransactionError } from '@naru/client';
import { errorCodes } from '@naru/kafka-protocol';
import { expect, test } from 'vitest';
import { follow, SharedStage } from './ways-to-read.ts';

test('a partition that is assigned again during a commit is not read twice', async () =>
  (await SharedStage.start()).play(async (scene) => {
    await scene.createTopic(scene.name);
    await scene.write(scene.name, 3);
    const consumer = scene.consumer('assign', { enableAutoCommit: false });
    follow(consumer, 'assign', scene.name);
    const seen: bigint[] = [];
    await consumer.run({ exactlyOnce: scene.transactionalProducer() }, ({ offset }, { transaction }) => {
      if (offset === 2n) void consumer.close();
      if (seen.push(offset) > 1) return;
      const sendOffsets = transaction.sendOffsets.bind(transaction);
      transaction.sendOffsets = (...values) => {
        consumer.assign([]);
        consumer.assign([scene.place]);
        void consumer.position(scene.place);
        return sendOffsets(...values);
      };
    });
    expect(seen).toEqual([0n, 1n, 2n]);
  }));

test('a fatal error ends the run even if its code is otherwise transient', async () =>
  (await SharedStage.start()).play(async (scene) => {
    const error = new FatalTransactionError('rejected', { code: errorCodes.INVALID_TXN_STATE });
    const exactlyOnce = Object.assign(scene.transactionalProducer(), { initTransactions: () => Promise.reject(error) });
    const run = scene.consumer('assign', { enableAutoCommit: false }).run({ exactlyOnce }, () => {});
    await expect(Promise.race([run, scene.sleep(5_000)])).rejects.toBe(error);
  }));
