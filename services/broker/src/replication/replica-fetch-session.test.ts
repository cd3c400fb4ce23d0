import { errorCodes } from '@naru/kafka-protocol';
import type { replication } from '@naru/rpc';
import { describe, expect, test, vi } from 'vitest';
import { batch, topicId } from '../log/testing/log-world.ts';
import { permit } from '../log/testing/permit.ts';
import type { Partition } from './partition.ts';
import { ReplicaFetchSession } from './replica-fetch-session.ts';
import { epochOf, ReplicaWorld } from './testing/replica-world.ts';

const leaderEpoch = 5;

interface ReportedPosition {
  readonly partition: number;
  readonly fetchOffset: number;
  readonly flushedOffset?: number;
  readonly leaderEpoch?: number;
  readonly lastFetchedEpoch?: number;
}

/** The leader of some partitions, and the requests of broker 2 on one stream. */
class Leader {
  readonly world: ReplicaWorld;
  readonly partitions: readonly Partition[];
  readonly session: ReplicaFetchSession;
  readonly responses: replication.ReplicaPartitionFetched[][] = [];

  private constructor(world: ReplicaWorld, partitions: readonly Partition[]) {
    this.world = world;
    this.partitions = partitions;
    const { deadlines, turnEnd, node } = world;
    this.session = new ReplicaFetchSession({
      partitionById: (id, index) => world.partitionById(id, index),
      deadlines,
      turnEnd,
      clock: node.runtime.clock,
      send: (responses) => this.responses.push(responses),
    });
  }

  static async start(count: number, tailBytes = 1_000_000): Promise<Leader> {
    const world = new ReplicaWorld(1);
    world.tailBytes = tailBytes;
    await world.start();
    const partitions: Partition[] = [];
    for (let i = 0; i < count; i++) {
      partitions.push(await world.replica(i));
      await world.lead(partitions[i] as Partition, leaderEpoch);
    }
    return new Leader(world, partitions);
  }

  request(
    positions: readonly ReportedPosition[],
    { wantData = true, forgotten = [] as readonly number[], maxBytes = 1_000_000, maxWaitMs = 500 } = {},
  ): boolean {
    return this.session.handle({
      replicaId: 2,
      brokerEpoch: epochOf.get(2) as number,
      wantData,
      maxWaitMs,
      maxBytes,
      partitionMaxBytes: 1_000_000,
      forgotten: forgotten.map((partition) => ({ topicId, partition })),
      partitions: positions.map((one) => ({
        topicId,
        leaderEpoch,
        flushedOffset: one.fetchOffset,
        lastFetchedEpoch: one.fetchOffset === 0 ? -1 : leaderEpoch,
        logStartOffset: 0,
        ...one,
      })),
    });
  }

  append(partition: number, count = 1): void {
    const outcome = this.partitions[partition]?.append(batch(count), false);
    expect(outcome?.kind).toBe('appended');
  }

  run(ms = 1): Promise<void> {
    return this.world.simulation.runFor(ms);
  }

  /** The partitions and fields of the last response. */
  get last(): string[] {
    return (this.responses.at(-1) ?? []).map((response) => {
      const what =
        response.errorCode !== 0
          ? `error ${response.errorCode}`
          : response.diverging
            ? 'diverging'
            : `${response.records.length} chunks`;
      return `${response.partition}@${response.fetchOffset} ${what}`;
    });
  }
}

const all = (count: number, fetchOffset = 0): ReportedPosition[] =>
  Array.from({ length: count }, (_, partition) => ({ partition, fetchOffset }));

describe('requests and responses contain only the changes', () => {
  test('without changes, the request and the response are empty', async () => {
    const leader = await Leader.start(20);
    leader.request(all(20));
    await leader.run(600);
    expect(leader.last).toHaveLength(20);
    leader.request([]);
    await leader.run(600);
    expect(leader.responses).toHaveLength(2);
    expect(leader.last).toEqual([]);
  });

  test('the records of one turn are sent in one response, once, without other partitions', async () => {
    const leader = await Leader.start(20);
    leader.request(all(20));
    await leader.run(600);
    leader.request([]);
    for (const partition of [3, 7]) leader.append(partition);
    leader.append(3);
    await leader.run();
    expect(leader.last).toEqual(['3@0 1 chunks', '7@0 1 chunks']);
    // Partition 3 was sent, but no new position has acknowledged it yet. Partition 7 reports the position after its
    // records.
    leader.request([{ partition: 7, fetchOffset: 1 }]);
    await leader.world.simulation.runUntil(() => leader.partitions[7]?.highWatermark === 1);
    expect(leader.responses).toHaveLength(2);
    leader.request([{ partition: 3, fetchOffset: 2 }], { wantData: false });
    leader.append(3);
    await leader.run();
    expect(leader.last).toEqual(['3@2 1 chunks', '7@1 0 chunks']);
  });

  test('a position that is sent without a fetch counts, and can complete the fetch that waits', async () => {
    const leader = await Leader.start(2);
    leader.append(1);
    await leader.run(100);
    leader.request([{ partition: 0, fetchOffset: 0 }]);
    await leader.run();
    expect(leader.responses).toHaveLength(0);
    leader.request([{ partition: 1, fetchOffset: 1, flushedOffset: 0 }], { wantData: false });
    expect(leader.partitions[1]?.highWatermark).toBe(0);
    leader.request([{ partition: 1, fetchOffset: 1 }], { wantData: false });
    expect(leader.partitions[1]?.highWatermark).toBe(1);
    leader.append(1);
    await leader.run();
    expect(leader.last).toContain('1@1 1 chunks');
  });

  test('high watermarks are sent with the next response, at the latest at the end of the wait', async () => {
    const leader = await Leader.start(3);
    leader.request(all(3));
    await leader.run(600);
    leader.append(0);
    leader.request([]);
    leader.request([{ partition: 0, fetchOffset: 1 }], { wantData: false });
    await leader.run(100);
    expect(leader.responses).toHaveLength(2);
    leader.request([]);
    await leader.run(100);
    expect(leader.responses).toHaveLength(2);
    await leader.run(500);
    expect(leader.responses.at(-1)?.map(({ partition, highWatermark }) => [partition, highWatermark])).toEqual([
      [0, 1],
    ]);
  });

  test.each([
    ['a request is sent at once', 1, (partition: Partition) => partition.deleteRecordsBefore(3)],
    [
      'retention is sent at the end of the wait',
      600,
      ({ log }: Partition) => log.lifecycle.deleteRecordsBefore(permit, 3),
    ],
  ])('a new log start offset from %s', async (_, withinMs, remove) => {
    const leader = await Leader.start(2);
    leader.append(0, 5);
    leader.request([{ partition: 0, fetchOffset: 5 }], { wantData: false });
    await leader.run(100);
    leader.request([]);
    await leader.run(600);
    leader.request([]);
    await leader.world.complete<unknown>(remove(leader.partitions[0] as Partition));
    await leader.run(withinMs);
    expect(leader.responses.at(-1)).toMatchObject([{ partition: 0, logStartOffset: 3 }]);
  });

  test('a partition that did not fit into a response comes first in the next one', async () => {
    const leader = await Leader.start(3);
    for (const partition of [0, 1, 2]) leader.append(partition);
    leader.request(all(3), { maxBytes: 1 });
    leader.append(0);
    leader.request([{ partition: 0, fetchOffset: 1 }], { maxBytes: 1 });
    leader.request([{ partition: 1, fetchOffset: 1 }], { maxBytes: 1 });
    const served = leader.responses.map((responses) => responses.filter(({ records }) => records.length > 0));
    expect(served.map((responses) => responses.map(({ partition }) => partition))).toEqual([[0], [1], [2]]);
  });

  test('a second fetch while one is waiting is rejected', async () => {
    const leader = await Leader.start(1);
    expect(leader.request(all(1))).toBe(true);
    expect(leader.request([])).toBe(false);
  });
});

describe('partitions that leave the session', () => {
  test('row 4: a fetch of another epoch is not counted, is rejected once and then named again', async () => {
    const leader = await Leader.start(1);
    leader.append(0);
    await leader.run(100);
    leader.request([{ partition: 0, fetchOffset: 1, leaderEpoch: 4 }]);
    expect(leader.last).toEqual([`0@1 error ${errorCodes.FENCED_LEADER_EPOCH}`]);
    leader.request([]);
    await leader.run(600);
    expect(leader.last).toEqual([]);
    expect(leader.partitions[0]?.highWatermark).toBe(0);
    leader.request([{ partition: 0, fetchOffset: 1 }]);
    expect(leader.partitions[0]?.highWatermark).toBe(1);
  });

  test('KIP-595: a follower with a diverging log learns where to truncate, and is not counted before it fetches again', async () => {
    const leader = await Leader.start(1);
    leader.append(0, 2);
    await leader.run(100);
    leader.request([{ partition: 0, fetchOffset: 7, lastFetchedEpoch: 5 }]);
    expect(leader.responses.at(-1)?.[0]).toMatchObject({ fetchOffset: 7, diverging: { epoch: 5, endOffset: 2 } });
    leader.request([]);
    await leader.run(600);
    expect(leader.partitions[0]?.highWatermark).toBe(0);
  });

  test('a lost leadership completes the waiting fetch immediately', async () => {
    const leader = await Leader.start(2);
    leader.request(all(2));
    await leader.run(600);
    leader.request([]);
    leader.partitions[1]?.replica.becomeIdle();
    await leader.run();
    expect(leader.last).toEqual([`1@0 error ${errorCodes.NOT_LEADER_OR_FOLLOWER}`]);
  });

  test('after "forgotten" no later fetch counts the position, although others keep the stream busy', async () => {
    const leader = await Leader.start(2);
    leader.append(0);
    leader.append(1);
    await leader.run(100);
    leader.request([{ partition: 0, fetchOffset: 1, flushedOffset: 0 }], { wantData: false });
    leader.request([{ partition: 1, fetchOffset: 0 }], { forgotten: [0] });
    leader.append(0);
    await leader.run(300);
    leader.request([{ partition: 1, fetchOffset: 1 }]);
    await leader.run(300);
    expect(leader.partitions[0]?.state.leader?.progressOf(2)?.replicatedOffset).toBe(0);
    expect(leader.last.filter((each) => each.startsWith('0@'))).toEqual([]);
  });

  test('a closed session has no watchers and sends nothing', async () => {
    const leader = await Leader.start(2);
    leader.request(all(2));
    leader.session.close();
    leader.append(0);
    await leader.run(600);
    expect(leader.responses).toEqual([]);
    for (const { replica, highWatermarkWatchers } of leader.partitions) {
      expect([replica.logEndWatchers.size, highWatermarkWatchers.size]).toEqual([0, 0]);
    }
  });
});

describe('a fetch counts for all partitions in the session', () => {
  test('row 12: when the leader has lost its state of the follower, the next fetch restores it without naming the partition', async () => {
    const leader = await Leader.start(1);
    leader.append(0);
    await leader.run(100);
    leader.request([{ partition: 0, fetchOffset: 1 }]);
    await leader.run(600);
    const state = { leader: 1, leaderEpoch, isr: [{ brokerId: 1, brokerEpoch: 101 }], elr: [], controllerEpoch: 1 };
    leader.partitions[0]?.replica.stateObserved(state, 6, [1]);
    leader.partitions[0]?.replica.stateObserved(state, 7, [1, 2]);
    expect(leader.partitions[0]?.state.leader?.progressOf(2)).toBeUndefined();
    leader.request([]);
    expect(leader.partitions[0]?.state.leader?.progressOf(2)?.replicatedOffset).toBe(1);
  });

  test('an idle follower does not lag: it is still in the ISR when the first record after an hour arrives', async () => {
    const leader = await Leader.start(1);
    leader.request(all(1));
    for (let round = 0; round < 100; round++) {
      await leader.run(600);
      leader.request([]);
    }
    leader.append(0);
    leader.partitions[0]?.replica.tick();
    expect(leader.partitions[0]?.state.leader?.inSync.committed.map(({ brokerId }) => brokerId)).toEqual([1, 2]);
    expect(leader.partitions[0]?.state.leader?.inSync.maximal).toHaveLength(2);
    const isLagging = leader.partitions[0]?.state.leader?.progressOf(2)?.isLagging(1, 0, 60_000, 10_000);
    expect(isLagging).toBe(false);
  });
});

describe('a dormant partition', () => {
  /** Ticks and fetches for a minute without records. */
  async function dormant(): Promise<{ leader: Leader; partition: Partition }> {
    const leader = await Leader.start(1);
    const partition = leader.partitions[0] as Partition;
    leader.request(all(1));
    partition.replica.tick();
    for (let round = 0; round < 100; round++) {
      await leader.run(600);
      leader.request([]);
    }
    expect(partition.replica.isDormant).toBe(true);
    return { leader, partition };
  }

  function isLaggingAfterAppend(leader: Leader, partition: Partition): boolean | undefined {
    leader.append(0);
    expect(partition.replica.isDormant).toBe(false);
    const nowMs = leader.world.node.runtime.clock.monotonicMs();
    return partition.state.leader?.progressOf(2)?.isLagging(1, 0, nowMs, 10_000);
  }

  test('is not visited by fetches, which still count when a record arrives', async () => {
    const { leader, partition } = await dormant();
    const visit = vi.spyOn(partition, 'followerFetched');
    await leader.run(600);
    leader.request([]);
    expect(visit).not.toHaveBeenCalled();
    expect(isLaggingAfterAppend(leader, partition)).toBe(false);
  });

  test('keeps the time of the last fetch when the stream ends', async () => {
    const { leader, partition } = await dormant();
    leader.session.close();
    expect(isLaggingAfterAppend(leader, partition)).toBe(false);
  });

  test('measures the lag of a silent follower from its last fetch', async () => {
    const { leader, partition } = await dormant();
    await leader.run(11_000);
    expect(isLaggingAfterAppend(leader, partition)).toBe(true);
  });

  test('wakes when retention advances the log start offset', async () => {
    const { leader, partition } = await dormant();
    leader.append(0, 5);
    await leader.run(100);
    leader.request([{ partition: 0, fetchOffset: 5 }]);
    partition.replica.tick();
    expect(partition.replica.isDormant).toBe(true);
    await leader.world.complete(partition.log.lifecycle.deleteRecordsBefore(permit, 3));
    expect(partition.replica.isDormant).toBe(false);
  });
});

describe('records from disk', () => {
  test('row 16: the offsets in a response are those after the read', async () => {
    const leader = await Leader.start(1, 1);
    for (let i = 0; i < 30; i++) leader.append(0);
    await leader.run(100);
    leader.request([{ partition: 0, fetchOffset: 0 }]);
    expect(leader.responses).toEqual([]);
    leader.request([{ partition: 0, fetchOffset: 30 }], { wantData: false });
    await leader.run(100);
    expect(leader.responses.at(-1)?.[0]?.highWatermark).toBe(30);
  });

  test('a leader that lost its leadership during the read rejects the fetch', async () => {
    const leader = await Leader.start(1, 1);
    for (let i = 0; i < 30; i++) leader.append(0);
    await leader.run(100);
    leader.request([{ partition: 0, fetchOffset: 0 }]);
    leader.partitions[0]?.replica.becomeIdle();
    await leader.run(100);
    expect(leader.last).toEqual([`0@0 error ${errorCodes.NOT_LEADER_OR_FOLLOWER}`]);
  });
});
