import { errorCodes } from '@naru/kafka-protocol';
import { silentLogger } from '@naru/observability';
import { createRpc, type RpcStream, type replication, replicationMethods, stream } from '@naru/rpc';
import { describe, expect, test } from 'vitest';
import { assignOffsets } from '../log/log-validator.ts';
import { batch, topicId } from '../log/testing/log-world.ts';
import type { Partition } from './partition.ts';
import { ReplicaFetcher, type ReplicaFetcherConfig } from './replica-fetcher.ts';
import { ReplicaWorld } from './testing/replica-world.ts';

type PartitionResponse = replication.ReplicaPartitionFetched;

const followed = { leader: 2, leaderEpoch: 5 };

/** Broker 1 follows broker 2, whose responses the test provides. */
class Follower {
  readonly world = new ReplicaWorld(1);
  readonly partitions: Partition[] = [];
  readonly requests: replication.ReplicaFetchRequest[] = [];
  readonly fetcher: ReplicaFetcher;
  #stream: RpcStream<replication.ReplicaFetchResponse, replication.ReplicaFetchRequest> | undefined;
  streams = 0;

  private constructor(pauseMs: NonNullable<ReplicaFetcherConfig['pauseMs']>) {
    const { clock, timers, random } = this.world.node.runtime;
    this.fetcher = new ReplicaFetcher({
      leaderId: 2,
      self: () => ({ brokerId: 1, brokerEpoch: 101 }),
      rpc: createRpc(this.world.node.runtime),
      clock,
      timers,
      random,
      turnEnd: this.world.turnEnd,
      config: { partitionBytesMax: 1_000, responseBytesMax: 10_000, waitMaxMs: 500, backoffMaxMs: 200, pauseMs },
      logger: silentLogger,
    });
  }

  static async start(
    count: number,
    pauseMs: NonNullable<ReplicaFetcherConfig['pauseMs']> = () => 0,
  ): Promise<Follower> {
    const follower = new Follower(pauseMs);
    const { world } = follower;
    world.tailBytes = 1_000_000;
    world.onFollowerProgress = (partition) => follower.fetcher.reportProgress(partition);
    await world.start();
    const rpc = createRpc(world.simulation.addNode('leader').runtime);
    const listen = stream(replicationMethods.fetch, (opened) => {
      follower.#stream = opened;
      follower.streams++;
      opened.handle({ onMessage: (request) => follower.requests.push(request), onClose: () => {} });
    });
    await world.complete(rpc.serve({ host: 'leader', port: 9093 }, [listen], {}));
    for (let i = 0; i < count; i++) {
      const partition = await world.replica(i);
      follower.partitions.push(partition);
      partition.replica.follow(followed);
      follower.fetcher.add(partition, followed);
    }
    follower.fetcher.setLeader({ address: { host: 'leader', port: 9093 }, brokerEpoch: 102 });
    await follower.run(100);
    return follower;
  }

  run(ms = 20): Promise<void> {
    return this.world.simulation.runFor(ms);
  }

  /** The requests since the last call. */
  takeRequests(): string[] {
    return this.requests.splice(0).map(({ wantData, partitions, forgotten }) => {
      const named = partitions.map((p) => `${p.partition}@${p.fetchOffset}/${p.flushedOffset}`);
      return [wantData ? 'fetch' : 'report', ...named, ...forgotten.map((p) => `-${p.partition}`)].join(' ');
    });
  }

  async respond(
    ...partitions: (Partial<PartitionResponse> & { partition: number; fetchOffset: number })[]
  ): Promise<void> {
    this.#stream?.send({
      partitions: partitions.map((one) => ({
        topicId,
        errorCode: 0,
        leaderEpoch: followed.leaderEpoch,
        highWatermark: 0,
        logStartOffset: 0,
        removedBelow: 0,
        diverging: undefined,
        superseded: false,
        records: [],
        ...one,
      })),
    });
    await this.run();
  }

  breakStream(): void {
    this.#stream?.fail();
  }
}

function records(baseOffset: number, count = 1, leaderEpoch = followed.leaderEpoch): Uint8Array {
  const bytes = batch(count);
  assignOffsets(bytes, { baseOffset, leaderEpoch, logAppendTimeMs: undefined });
  return bytes;
}

describe('a follower sends the changes to its leader', () => {
  test('all positions once, then only the changed ones; a sync is reported without a fetch', async () => {
    const follower = await Follower.start(3);
    expect(follower.takeRequests()).toEqual(['fetch 0@0/0 1@0/0 2@0/0']);
    await follower.respond();
    expect(follower.takeRequests()).toEqual(['fetch']);
    await follower.respond({ partition: 1, fetchOffset: 0, records: [records(0, 2)] });
    expect(follower.takeRequests()).toEqual(['fetch 1@2/0', 'report 1@2/2']);
    await follower.respond({ partition: 1, fetchOffset: 2, highWatermark: 2 });
    expect(follower.partitions[1]?.highWatermark).toBe(2);
    expect(follower.takeRequests()).toEqual(['fetch']);
  });

  test('many partitions join the session in parts, and none waits for a long poll', async () => {
    const follower = await Follower.start(250);
    const take = () =>
      follower.requests.splice(0).map((one) => [one.partitions.length, one.forgotten.length, one.maxWaitMs]);
    expect(take()).toEqual([[200, 0, 0]]);
    await follower.respond();
    expect(take()).toEqual([[50, 0, 500]]);
    for (const partition of follower.partitions) {
      follower.fetcher.remove(partition);
      follower.fetcher.add(partition, followed);
    }
    await follower.run(100);
    expect(take()).toEqual([
      [200, 250, 500],
      [50, 0, 500],
    ]);
  });

  test('at a low rate, the next fetch is sent with the report of the sync', async () => {
    const follower = await Follower.start(2);
    await follower.respond({ partition: 1, fetchOffset: 0, records: [records(0)] });
    await follower.run(100);
    follower.takeRequests();
    await follower.respond({ partition: 1, fetchOffset: 1, records: [records(1)] });
    expect(follower.takeRequests()).toEqual(['fetch 1@2/2']);
  });

  test('a stalled sync delays the next fetch once', async () => {
    const follower = await Follower.start(2);
    await follower.respond({ partition: 1, fetchOffset: 0, records: [records(0)] });
    await follower.run(100);
    follower.takeRequests();
    (follower.partitions[1] as Partition).log.commit = () => new Promise(() => {});
    await follower.respond({ partition: 1, fetchOffset: 1, records: [records(1)] });
    expect(follower.takeRequests()).toEqual([]);
    await follower.run(200);
    expect(follower.takeRequests()).toEqual(['fetch 1@2/1']);
    await follower.respond({ partition: 1, fetchOffset: 2, records: [records(2)] });
    expect(follower.takeRequests()).toEqual(['fetch 1@3/1']);
  });

  test('the session ends with its stream: the next one starts with all positions', async () => {
    const follower = await Follower.start(2);
    await follower.respond({ partition: 1, fetchOffset: 0, records: [records(0)] });
    follower.takeRequests();
    follower.breakStream();
    await follower.run(500);
    expect(follower.streams).toBe(2);
    expect(follower.takeRequests()).toEqual(['fetch 0@0/0 1@1/1']);
  });

  test('partitions are added and removed without a second fetch while one is waiting', async () => {
    const follower = await Follower.start(2);
    follower.takeRequests();
    follower.fetcher.remove(follower.partitions[0] as Partition);
    await follower.run();
    expect(follower.takeRequests()).toEqual(['report -0']);
    follower.fetcher.add(follower.partitions[0] as Partition, followed);
    await follower.run();
    expect(follower.takeRequests()).toEqual(['report 0@0/0']);
  });

  test('row 4: when an epoch ends, the next request forgets the position at the latest', async () => {
    const follower = await Follower.start(2);
    follower.takeRequests();
    const [first, second] = follower.partitions as [Partition, Partition];
    follower.fetcher.remove(first);
    await follower.respond({ partition: 1, fetchOffset: 0, records: [records(0)] });
    expect(follower.takeRequests()[0]).toContain('-0');
    expect(second.log.logEndOffset).toBe(1);
  });
});

describe('a response that crosses a change', () => {
  test('for another epoch is ignored', async () => {
    const follower = await Follower.start(1);
    const [partition] = follower.partitions as [Partition];
    const next = { leader: 2, leaderEpoch: 6 };
    follower.fetcher.remove(partition);
    partition.replica.follow(next);
    follower.fetcher.add(partition, next);
    await follower.respond({ partition: 0, fetchOffset: 0, diverging: { epoch: 3, endOffset: 0 } });
    expect(partition.log.logEndOffset).toBe(0);
    follower.takeRequests();
    await follower.respond({ partition: 0, fetchOffset: 0, leaderEpoch: 6, records: [records(0, 1, 6)] });
    expect(follower.takeRequests()[0]).toBe('fetch 0@1/0');
  });

  test('for another offset neither appends nor truncates, and the leader receives the current offset', async () => {
    const follower = await Follower.start(1);
    const [partition] = follower.partitions as [Partition];
    await follower.respond({ partition: 0, fetchOffset: 0, records: [records(0, 3)] });
    follower.takeRequests();
    await follower.respond({ partition: 0, fetchOffset: 2, records: [records(2)] });
    expect(follower.takeRequests()).toEqual(['fetch 0@3/3']);
    await follower.respond({ partition: 0, fetchOffset: 7, diverging: { epoch: 5, endOffset: 1 } });
    expect(follower.takeRequests()).toEqual(['fetch 0@3/3']);
    expect(partition.log.logEndOffset).toBe(3);
  });
});

describe('a partition that has left the session', () => {
  test('KIP-279: after a divergence, the log is truncated and the partition named again', async () => {
    const follower = await Follower.start(1);
    const [partition] = follower.partitions as [Partition];
    await follower.respond({ partition: 0, fetchOffset: 0, records: [records(0, 5)] });
    await follower.respond({ partition: 0, fetchOffset: 5, records: [records(5, 2)] });
    follower.takeRequests();
    await follower.respond({ partition: 0, fetchOffset: 7, diverging: { epoch: 5, endOffset: 5 } });
    await follower.run(100);
    expect(partition.log.logEndOffset).toBe(5);
    expect(follower.takeRequests()).toEqual(['fetch', 'report 0@5/5']);
  });

  test('a log that restarts within a batch of the leader receives the whole batch, and the same log start', async () => {
    const follower = await Follower.start(1);
    const [partition] = follower.partitions as [Partition];
    await follower.respond({
      partition: 0,
      fetchOffset: 0,
      errorCode: errorCodes.OFFSET_OUT_OF_RANGE,
      logStartOffset: 103,
    });
    await follower.run(100);
    expect(follower.takeRequests().at(-1)).toContain('0@103/103');
    const response = { highWatermark: 105, logStartOffset: 103, records: [records(100, 5)] };
    await follower.respond({ partition: 0, fetchOffset: 103, ...response });
    await follower.run(100);
    expect([partition.log.logStartOffset, partition.log.logEndOffset, partition.highWatermark]).toEqual([
      103, 105, 105,
    ]);
    expect(follower.takeRequests().at(-1)).toContain('0@105/105');
  });

  test('row 21: a batch that cannot be appended removes the partition for a while instead of being sent again and again', async () => {
    const follower = await Follower.start(2);
    follower.takeRequests();
    const bad = records(0);
    bad[70] = (bad[70] as number) ^ 1;
    await follower.respond({ partition: 0, fetchOffset: 0, records: [bad] });
    await follower.run(300);
    expect(follower.takeRequests()).toEqual(['fetch -0', 'report 0@0/0']);
  });

  test('KIP-73: a throttled replica pauses after its records, again if the rate requires it, and then continues', async () => {
    const asked: unknown[] = [];
    const pausesMs = [200, 200];
    const follower = await Follower.start(2, (...about) => {
      asked.push(about);
      return about[1] === 0 ? (pausesMs.pop() ?? 0) : 0;
    });
    follower.takeRequests();
    const bytes = records(0);
    await follower.respond(
      { partition: 0, fetchOffset: 0, records: [bytes], highWatermark: 5 },
      { partition: 1, fetchOffset: 0, records: [bytes] },
    );
    expect(asked).toEqual([
      [follower.partitions[0]?.topic, 0, bytes.length],
      [follower.partitions[1]?.topic, 1, bytes.length],
    ]);
    await follower.run(100);
    expect(follower.takeRequests()).toEqual(['fetch 1@1/0 -0', 'report 1@1/1']);
    await follower.run(200);
    expect(follower.takeRequests()).toEqual([]);
    expect(asked.at(-1)).toEqual([follower.partitions[0]?.topic, 0, 0]);
    await follower.run(200);
    expect(follower.takeRequests()).toEqual(['report 0@1/1']);
  });

  test('a throttled replica that has caught up does not pause, because it may join the ISR', async () => {
    const follower = await Follower.start(1, () => 1_000);
    follower.takeRequests();
    await follower.respond({ partition: 0, fetchOffset: 0, records: [records(0)], highWatermark: 1 });
    await follower.run(100);
    expect(follower.takeRequests()).toEqual(['fetch 0@1/0', 'report 0@1/1']);
  });

  test('a rejected partition is named again after a pause, and does not delay the others', async () => {
    const follower = await Follower.start(2);
    follower.takeRequests();
    await follower.respond({ partition: 0, fetchOffset: 0, errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER });
    await follower.respond({ partition: 1, fetchOffset: 0, records: [records(0)] });
    await follower.run(300);
    expect(follower.takeRequests().sort()).toEqual(['fetch', 'fetch 1@1/0', 'report 0@0/0', 'report 1@1/1']);
  });
});
