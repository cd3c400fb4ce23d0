import { errorCodes } from '@naru/kafka-protocol';
import { batchesOf } from '@naru/record';
import type { broker } from '@naru/rpc';
import { retainAll } from '@naru/runtime';
import { describe, expect, test } from 'vitest';
import { batch } from '../../log/testing/log-world.ts';
import { permit } from '../../log/testing/permit.ts';
import { transactionalBatch } from '../../log/testing/transactional-log.ts';
import { MemoryBudget } from '../../memory/budget.ts';
import { Holding } from '../../memory/holding.ts';
import { unknownClient } from '../../memory/owners.ts';
import type { Partition } from '../../replication/partition.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import { ReplicaWorld } from '../../replication/testing/replica-world.ts';
import { ClientSession } from '../../security/caller.ts';
import { anonymous } from '../../security/principal.ts';
import { FetchStreamSession } from './fetch-stream-session.ts';
import type { ReplicaSelector } from './replica-selector.ts';

/** The leader of a partition without followers, and a client with one fetch stream. */
class Leader {
  readonly world: ReplicaWorld;
  readonly partition: Partition;
  readonly session: FetchStreamSession;
  readonly answers: broker.PartitionFetched[][] = [];

  readonly authorizer = {
    version: 1,
    isOpen: true,
    allows: () => this.authorizer.isOpen,
    verdict: () => undefined,
    allowsAny: () => false,
  };

  private constructor(world: ReplicaWorld, partition: Partition) {
    this.world = world;
    this.partition = partition;
    const { deadlines, turnEnd } = world;
    const replicas = {
      find: (_topic: string, _id: string, index: number) => {
        const found = world.partitions.get(index);
        return found === undefined ? { kind: 'unknown-topic-or-partition' } : { kind: 'partition', partition: found };
      },
      leaderOf: () => ({ leaderId: 2, leaderEpoch: 6 }),
      leadership: { isDue: () => false },
    } as unknown as ReplicaManager;
    this.session = new FetchStreamSession({
      authorizer: this.authorizer,
      caller: new ClientSession('127.0.0.1', 'PLAINTEXT', anonymous),
      memory: new Holding(new MemoryBudget(1e9, { monotonicMs: () => 0 }), 'fetch-sessions', unknownClient, ''),
      replicas,
      leaders: { confirm: async () => true },
      selector: { isNear: () => false, selectFollower: () => undefined } as unknown as ReplicaSelector,
      deadlines,
      turnEnd,
      responseBytesMax: 1_000_000,
      send: (answers) => {
        for (const { records } of answers) retainAll(records);
        this.answers.push(answers);
      },
    });
  }

  /** `tailBytes`: size of the newest batches in memory; the rest is read from disk. */
  static async start(tailBytes: number): Promise<Leader> {
    const world = new ReplicaWorld(1);
    world.tailBytes = tailBytes;
    world.flushBeforeAck = false;
    await world.start();
    const partition = await world.replica(0);
    await world.lead(partition, 5, [1]);
    return new Leader(world, partition);
  }

  async write(batches: number, valueBytes = 50): Promise<void> {
    for (let i = 0; i < batches; i++) this.partition.append(batch(1, { valueBytes }), false);
    await this.run();
  }

  ask(fetchOffset: number, fields: Partial<broker.FetchRequest & broker.PartitionFetch> = {}): boolean {
    const { wantData = true, maxWaitMs = 500, minBytes = 1, maxBytes = 1_000_000, lastFetchedEpoch = -1 } = fields;
    const requested = {
      topic: 'topic',
      topicId: '',
      partition: 0,
      fetchOffset,
      currentLeaderEpoch: -1,
      lastFetchedEpoch,
    };
    const partitions = fields.partitions ?? [{ ...requested, maxBytes: 100_000 }];
    const terms = { wantData, maxWaitMs, minBytes, maxBytes, isolationLevel: fields.isolationLevel ?? 0 };
    return this.session.handle({ ...terms, forgotten: fields.forgotten ?? [], partitions });
  }

  /** Appends one transactional batch, as its producer and coordinator would. */
  begin(producerId: number, sequence = 0): void {
    const records = transactionalBatch({ producerId, sequence });
    const outcome = this.partition.append(records, true, this.partition.prepareVerification(records));
    expect(outcome.kind).toBe('appended');
  }

  end(producerId: number, outcome: 'commit' | 'abort'): void {
    const marker = { producerId, producerEpoch: 0, outcome, coordinatorEpoch: 0 };
    expect(this.partition.appendMarkers([marker])).toMatchObject({ kind: 'appended', verdicts: ['written'] });
  }

  /** Fetches from a disk that is slow for this read only. */
  async askSlowDisk(fetchOffset: number): Promise<void> {
    const { disk } = this.world.node;
    const { times } = disk;
    disk.times = { ...times, operation: { minMs: 20, meanMs: 20 } };
    this.ask(fetchOffset);
    await this.run(1);
    disk.times = times;
    expect(this.answers).toHaveLength(0);
  }

  revokePermission(): void {
    this.authorizer.isOpen = false;
    this.authorizer.version++;
  }

  run(ms = 50): Promise<void> {
    return this.world.simulation.runFor(ms);
  }

  get last(): broker.PartitionFetched | undefined {
    return this.answers.at(-1)?.[0];
  }
}

describe('a response describes a single moment (row 16)', () => {
  test('the high watermark advanced during the read: the response has the current one', async () => {
    const leader = await Leader.start(1);
    await leader.write(20);
    await leader.askSlowDisk(0);
    await leader.write(20);
    expect(leader.answers).toHaveLength(1);
    expect(leader.last?.records.length).toBeGreaterThan(0);
    expect(leader.last).toMatchObject({ highWatermark: 40, lastStableOffset: 40, logStartOffset: 0 });
  });

  test('the log start passed the records during the read: they are out of range', async () => {
    const leader = await Leader.start(1);
    await leader.write(20);
    await leader.askSlowDisk(0);
    void leader.partition.log.lifecycle.deleteRecordsBefore(permit, 10);
    await leader.run();
    expect(leader.last).toMatchObject({ errorCode: errorCodes.OFFSET_OUT_OF_RANGE, logStartOffset: 10, records: [] });
  });

  test('another epoch started during the read: the records may not be in its log', async () => {
    const leader = await Leader.start(1);
    await leader.write(20);
    await leader.askSlowDisk(0);
    leader.partition.replica.becomeIdle();
    await leader.run();
    expect(leader.last).toMatchObject({ errorCode: errorCodes.NOT_LEADER_OR_FOLLOWER, records: [] });
    expect(leader.last).toMatchObject({ leaderId: 2, leaderEpoch: 6 });
  });
});

describe('read_committed', () => {
  test.each([1, 1_000_000])('waits for the end of a transaction, in memory of %i bytes', async (tailBytes) => {
    const leader = await Leader.start(tailBytes);
    await leader.write(2);
    leader.begin(7);
    await leader.write(2);
    leader.ask(0, { isolationLevel: 1 });
    await leader.run();
    expect(leader.last).toMatchObject({ highWatermark: 5, lastStableOffset: 2, abortedTransactions: [] });
    expect(leader.last?.records.flatMap((bytes) => [...batchesOf(bytes)])).toHaveLength(2);
    leader.ask(2, { isolationLevel: 1 });
    await leader.run();
    expect(leader.answers, 'nothing is decided yet').toHaveLength(1);
    leader.end(7, 'abort');
    await leader.run();
    expect(leader.last).toMatchObject({ highWatermark: 6, lastStableOffset: 6 });
    expect(leader.last?.abortedTransactions).toEqual([{ producerId: 7, firstOffset: 2 }]);
  });

  test('row 47: the aborted transactions are those of the returned records, not of the whole log', async () => {
    const leader = await Leader.start(1_000_000);
    for (const producerId of [1, 2, 3]) {
      leader.begin(producerId);
      leader.end(producerId, 'abort');
    }
    await leader.run();
    leader.ask(2, { isolationLevel: 1, maxBytes: 1 });
    expect(leader.last?.abortedTransactions).toEqual([{ producerId: 2, firstOffset: 2 }]);
    leader.ask(2, { isolationLevel: 0 });
    expect(leader.last?.abortedTransactions).toEqual([]);
  });

  test('a transactional batch needs acks=all and the word of its coordinator', async () => {
    const { partition } = await Leader.start(1_000_000);
    const records = transactionalBatch({ producerId: 7 });
    expect(partition.append(records, false).kind).toBe('invalid-required-acks');
    expect(partition.append(records, true).kind).toBe('invalid-transaction-state');
    expect(partition.highWatermark).toBe(0);
  });
});

describe('the fetch session of a stream', () => {
  test('waits for min_bytes, and returns what is available after max_wait_ms', async () => {
    const leader = await Leader.start(1_000_000);
    leader.ask(0, { minBytes: 300 });
    await leader.write(1);
    expect(leader.answers).toEqual([]);
    await leader.run(500);
    expect(leader.last?.records).toHaveLength(1);
  });

  test('records are returned in the runs in which they were appended, without joining them', async () => {
    const leader = await Leader.start(1_000_000);
    await leader.write(3, 6_000);
    leader.ask(0, { maxBytes: 100_000 });
    expect(leader.last?.records).toHaveLength(3);
  });

  test('a seek that crosses a response: only the last named position is served after it', async () => {
    const leader = await Leader.start(1);
    await leader.write(20);
    leader.ask(0);
    leader.ask(15, { wantData: false });
    await leader.run(600);
    expect(leader.answers.flat().filter(({ records }) => records.length > 0)).toHaveLength(0);
    leader.ask(0, { partitions: [] });
    await leader.run();
    expect(leader.last?.fetchOffset).toBe(15);
  });

  test('leaves nothing behind when it is closed', async () => {
    const leader = await Leader.start(1_000_000);
    leader.ask(0);
    leader.session.close();
    await leader.write(1);
    await leader.run(600);
    expect([leader.answers, leader.partition.highWatermarkWatchers.size]).toEqual([[], 0]);
  });
});

describe('a client that loses its read permission', () => {
  const refused = { errorCode: errorCodes.TOPIC_AUTHORIZATION_FAILED, records: [], highWatermark: -1 };

  test('receives nothing that is written later', async () => {
    const leader = await Leader.start(1_000_000);
    leader.ask(0);
    leader.revokePermission();
    await leader.write(1);
    expect(leader.answers).toMatchObject([[refused]]);
  });

  test('receives nothing that was being read from the disk', async () => {
    const leader = await Leader.start(1);
    await leader.write(20);
    await leader.askSlowDisk(0);
    leader.revokePermission();
    await leader.run();
    expect(leader.answers).toMatchObject([[refused]]);
  });

  test('learns it when its fetch ends, even if nothing is written', async () => {
    const leader = await Leader.start(1_000_000);
    leader.ask(0);
    leader.revokePermission();
    await leader.run(600);
    expect(leader.answers).toMatchObject([[refused]]);
  });

  test('cannot name the partition again', async () => {
    const leader = await Leader.start(1_000_000);
    leader.revokePermission();
    leader.ask(0);
    expect(leader.answers).toMatchObject([[refused]]);
  });
});
