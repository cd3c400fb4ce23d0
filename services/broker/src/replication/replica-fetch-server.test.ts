import { silentLogger } from '@naru/observability';
import { createRpc, type replication, replicationMethods } from '@naru/rpc';
import { expect, test } from 'vitest';
import { batch, readAll, smallConfig, topicId } from '../log/testing/log-world.ts';
import { RequestMetrics } from '../traffic/request-metrics.ts';
import { ReplicaFetchServer } from './replica-fetch-server.ts';
import { epochOf, ReplicaWorld } from './testing/replica-world.ts';

test.each([
  [20_000, 1],
  [10_000, 3],
])(
  'a follower receives appends in one piece only if that fits into a segment of %i bytes',
  async (segmentBytes, count) => {
    const bytesMax = 1_000_000;
    const world = new ReplicaWorld(1, { ...smallConfig, 'segment.bytes': segmentBytes });
    world.tailBytes = bytesMax;
    await world.start();
    const partition = await world.replica(0);
    await world.lead(partition, 0);
    for (let i = 0; i < 3; i++) partition.append(batch(1, { valueBytes: 6_000 }), false);

    const { deadlines, turnEnd, node } = world;
    const server = new ReplicaFetchServer({
      source: { registrations: epochOf, partitionById: () => partition },
      deadlines,
      turnEnd,
      clock: node.runtime.clock,
      logger: silentLogger,
      requests: new RequestMetrics(node.runtime.clock),
      refusalOf: () => undefined,
    });
    const address = { host: 'broker-1', port: 9093 };
    await world.complete(createRpc(node.runtime).serve(address, [server.binding()], {}));
    const channel = await world.complete(createRpc(world.simulation.addNode('follower').runtime).connect(address));
    const stream = channel.open(replicationMethods.fetch);
    const { promise, resolve } = Promise.withResolvers<replication.ReplicaFetchResponse>();
    stream.handle({ onMessage: resolve, onClose: () => {} });
    const position = { leaderEpoch: 0, fetchOffset: 0, flushedOffset: 0, lastFetchedEpoch: -1, logStartOffset: 0 };
    stream.send({
      replicaId: 2,
      brokerEpoch: epochOf.get(2) as number,
      wantData: true,
      maxWaitMs: 500,
      maxBytes: bytesMax,
      partitionMaxBytes: bytesMax,
      forgotten: [],
      partitions: [{ topicId, partition: 0, ...position }],
    });

    const pieces = (await world.complete(promise)).partitions.flatMap(({ records }) => records);
    expect(pieces.length).toBe(count);
    expect(Buffer.concat(pieces).equals(await readAll(world, partition.log))).toBe(true);
  },
);
