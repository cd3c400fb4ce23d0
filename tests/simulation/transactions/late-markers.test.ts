// Row 44, KAFKA-19446: the end of a transaction is sent twice, and the first copy arrives during the next transaction.

import { errorCodes } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import type { replication } from '@naru/rpc';
import { TurnScheduler } from '@naru/runtime';
import { expect, test } from 'vitest';
import type { Partition } from '../../../services/broker/src/replication/partition.ts';
import { MarkerWriter } from '../../../services/broker/src/transactions/partitions/marker-writer.ts';
import { SimulatedCluster } from '../simulated-cluster.ts';

/** In Kafka's first transaction protocol, all transactions of a producer have the same epoch. */
const producer = { id: 7, epoch: 3 };

function append(partition: Partition, sequence: number): void {
  const builder = new BatchBuilder({ isTransactional: true });
  builder.setProducer(producer.id, producer.epoch, sequence);
  builder.append(null, Buffer.from('a'), 1);
  const records = builder.close();
  const guard = partition.prepareVerification(records);
  expect(partition.append(records, true, guard)).toMatchObject({ kind: 'appended' });
}

async function start() {
  const cluster = await SimulatedCluster.start({ seed: 1, brokers: 1, coordinators: 1 });
  await cluster.createTopic('orders', 1, 1);
  const { replicas } = cluster.broker(await cluster.untilLed('orders', 0));
  const found = replicas.find('orders', '', 0);
  if (found.kind !== 'partition') throw new Error(found.kind);
  const { partition } = found;
  const writer = new MarkerWriter(
    replicas,
    { accepts: () => true, appended: () => {} },
    new TurnScheduler(cluster.client.runtime),
  );
  const endTogether = async (...all: Partial<replication.TransactionMarker>[]) => {
    const markers = all.map((changes) => ({
      topic: 'orders',
      topicId: '',
      partition: 0,
      leaderEpoch: partition.leaderEpoch,
      producerId: producer.id,
      producerEpoch: producer.epoch,
      committed: true,
      coordinatorEpoch: 5,
      number: 1,
      raisesEpoch: false,
      ...changes,
    }));
    const { errorCodes: codes } = await cluster.sim.complete(writer.write({ markers }));
    await cluster.sim.runFor(100);
    return codes;
  };
  const end = async (changes: Partial<replication.TransactionMarker>) => (await endTogether(changes))[0];
  return { partition, end, endTogether };
}

test('a marker that arrives again does not end the next transaction of its producer', async () => {
  const { partition, end } = await start();
  append(partition, 0);
  expect(await end({})).toBe(errorCodes.NONE);
  expect(partition.lastStableOffset, 'a record and its marker').toBe(2);
  append(partition, 1);
  expect(await end({}), 'the sender need not repeat it').toBe(errorCodes.NONE);
  expect(await end({ leaderEpoch: partition.leaderEpoch - 1 })).toBe(errorCodes.NOT_LEADER_OR_FOLLOWER);
  await end({ coordinatorEpoch: 4, number: 9 });
  expect(partition.lastStableOffset, 'the transaction is open').toBe(2);
  expect(await end({ number: 2 })).toBe(errorCodes.NONE);
  expect(partition.lastStableOffset).toBe(4);
});

// A re-elected broker resends its markers while the markers of its previous epoch are still waiting to be sent.
test('a marker is written although an outdated one of its producer is in the same request', async () => {
  const { partition, endTogether } = await start();
  append(partition, 0);
  const codes = await endTogether({ leaderEpoch: partition.leaderEpoch - 1 }, { coordinatorEpoch: 6, number: 2 });
  expect(codes).toEqual([errorCodes.NOT_LEADER_OR_FOLLOWER, errorCodes.NONE]);
  expect(partition.lastStableOffset).toBe(2);
});

test('of two new markers of a producer in one request, the second has to be sent again', async () => {
  const { partition, end, endTogether } = await start();
  append(partition, 0);
  const fence = { coordinatorEpoch: 6, number: 2, producerEpoch: producer.epoch + 1, committed: false };
  expect(await endTogether({}, fence)).toEqual([errorCodes.NONE, errorCodes.CONCURRENT_TRANSACTIONS]);
  expect(await end(fence)).toBe(errorCodes.NONE);
  expect(partition.lastStableOffset, 'a record and two markers').toBe(3);
});
