import { errorCodes } from '@naru/kafka-protocol';
import { expect, test } from 'vitest';
import { transactionalBatch } from '../../log/testing/transactional-log.ts';
import { ReplicaWorld } from '../../replication/testing/replica-world.ts';
import { ProduceHandler, type ProduceHandlerOptions } from './produce.ts';

test.each([
  [false, errorCodes.NONE, 1],
  [true, errorCodes.TOPIC_AUTHORIZATION_FAILED, 0],
])(
  'write permission is checked again after the coordinator has responded: revoked %s',
  async (isRevoked, errorCode, logEndOffset) => {
    const world = new ReplicaWorld(1);
    await world.start();
    const partition = await world.replica(0);
    await world.lead(partition, 5);
    let isAllowed = true;
    const handler = new ProduceHandler({
      authorizer: { allows: () => isAllowed },
      replicas: { leadership: { isIdle: true }, find: () => ({ kind: 'partition', partition }), leaderOf: () => ({}) },
      deadlines: { set: () => 0, clear: () => {} },
      clock: { wallMs: () => 1_000, monotonicMs: () => 0 },
      scheduler: { spend: () => {}, isSpent: false },
      memory: { admit: () => undefined },
      decodeLimits: { batchBytesMax: 1_024, requestBytesMax: 1_024 },
      transactions: {
        join: async () => {
          isAllowed = !isRevoked;
        },
      },
    } as unknown as ProduceHandlerOptions);
    const partitions = [
      { topic: partition.topic, topicId: '', partition: 0, records: transactionalBatch({ producerId: 7 }) },
    ];
    const errors: number[] = [];
    handler.handle(
      { correlationId: 0, acks: -1, timeoutMs: 1_000, transactionalId: 'a', partitions },
      { principal: 'User:alice', host: 'client', listener: 'CLIENTS' },
      (response) => errors.push(...response.partitions.map((result) => result.errorCode)),
    );
    expect(partition.log.logEndOffset).toBe(0);
    await new Promise(setImmediate);
    expect(partition.log.logEndOffset).toBe(logEndOffset);
    // Appended records have no result yet, because they wait for replication.
    expect(errors).toEqual(errorCode === errorCodes.NONE ? [] : [errorCode]);
  },
);
