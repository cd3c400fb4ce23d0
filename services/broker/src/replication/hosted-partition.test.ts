import { silentLogger } from '@naru/observability';
import { beforeEach, describe, expect, test } from 'vitest';
import { batch, smallConfig, topicId } from '../log/testing/log-world.ts';
import type { Target } from './core/replica-lifecycle.ts';
import { HostedPartition } from './hosted-partition.ts';
import { epochOf, permissiveGate, ReplicaWorld } from './testing/replica-world.ts';

const identity = { topic: 'topic', topicId, partition: 0 };
const self = { brokerId: 1, brokerEpoch: epochOf.get(1) as number };

function leader(leaderEpoch: number, uncleanEpoch?: number, isr = [self]): Target {
  const state = { leader: 1, leaderEpoch, isr, elr: [], controllerEpoch: 1, uncleanEpoch };
  return { kind: 'leader', self, replicas: [1, 2], state, version: leaderEpoch };
}

function follower(leaderEpoch: number, of = 2): Target {
  return { kind: 'follower', followed: { leader: of, leaderEpoch }, mayRepair: false };
}

describe('row 20 (KAFKA-9307): a change of role is complete when all its steps are done', () => {
  let world: ReplicaWorld;
  let hosted: HostedPartition;
  /** The events of the replica, in order. */
  let events: string[];

  beforeEach(async () => {
    world = new ReplicaWorld(1, { ...smallConfig, 'segment.bytes': 1_000_000 });
    world.tailBytes = 500_000;
    await world.start();
    events = [];
    hosted = new HostedPartition({
      identity,
      config: world.config,
      store: {
        open: (wanted, config) => world.manager.getOrCreate({ ...wanted, config }),
        highWatermarkOf: () => 0,
      },
      gate: permissiveGate,
      logger: silentLogger,
      timers: world.node.runtime.timers,
      partitionOptions: () => world.partitionOptions(),
      events: {
        led: ({ leaderEpoch }) => events.push(`leads ${leaderEpoch}`),
        startFetching: (_, followed) => events.push(`fetches from ${followed.leader} in ${followed.leaderEpoch}`),
        stopFetching: () => {},
        damageChanged: () => {},
        endEpoch: async (_, epoch) => void events.push(`ends ${epoch}`),
        storageFailed: (_, error) => events.push(`failed: ${error.message}`),
        removed: () => events.push('removed'),
      },
    });
  });

  const settle = (): Promise<void> => world.complete(hosted.settled());

  test('a new leader does not lead, and is not announced, before its log has the epoch', async () => {
    hosted.setTarget({ kind: 'idle' });
    await settle();
    // An unclean election waits for the disk, which no number of microtasks completes.
    hosted.setTarget(leader(5, 5));
    for (let i = 0; i < 100; i++) await null;
    expect(hosted.partition?.isLeader).toBe(false);
    expect(hosted.partition?.leaderEpoch).toBe(-1);
    await settle();
    expect(hosted.partition?.isLeader).toBe(true);
    expect(hosted.partition?.log.latestEpoch).toBe(5);
    expect(events).toEqual(['leads 5']);
  });

  test('the latest target is reached, even if it was set during a change; targets that were not started are skipped', async () => {
    hosted.setTarget(leader(5));
    for (const target of [follower(6), follower(7, 3), follower(8)]) hosted.setTarget(target);
    await settle();
    expect(hosted.partition?.isLeader).toBe(false);
    expect(hosted.partition?.state.following).toEqual({ leader: 2, leaderEpoch: 8 });
    expect(events).toEqual(['fetches from 2 in 8']);
  });

  test.each([1, 2, 3, 4, 5])('a target that arrives %i microtasks after the previous one is reached', async (count) => {
    hosted.setTarget(follower(1));
    await settle();
    hosted.setTarget(follower(2));
    for (let i = 0; i < count; i++) await null;
    hosted.setTarget(follower(3));
    await settle();
    expect(hosted.partition?.state.following?.leaderEpoch).toBe(3);
  });

  test.each(['succeeds', 'fails'])('a new leader is followed only after a running truncation %s', async (outcome) => {
    hosted.setTarget(follower(6));
    await settle();
    const truncation = Promise.withResolvers<boolean>();
    hosted.partition?.replica.trackTruncation(truncation.promise).catch(() => {});
    for (const target of [follower(7, 3), follower(8)]) {
      hosted.setTarget(target);
      await world.simulation.runFor(100);
    }
    expect(events).toEqual(['fetches from 2 in 6']);
    if (outcome === 'succeeds') truncation.resolve(true);
    else truncation.reject(new Error('the disk is full'));
    await world.simulation.runFor(100);
    expect(events).toEqual(['fetches from 2 in 6', 'fetches from 2 in 8']);
  });

  test('a new leader leads only after a running truncation', async () => {
    hosted.setTarget(follower(6));
    await settle();
    const truncation = Promise.withResolvers<boolean>();
    void hosted.partition?.replica.trackTruncation(truncation.promise);
    hosted.setTarget(leader(7));
    await world.simulation.runFor(100);
    expect(hosted.partition?.state.role).toBe('idle');
    truncation.resolve(true);
    await settle();
    expect(events.at(-1)).toBe('leads 7');
  });

  const both = [self, { brokerId: 2, brokerEpoch: epochOf.get(2) as number }];
  test.each<[string, Target, object]>([
    ['leads in the next epoch', leader(6, undefined, both), { role: 'leader', knowsLatestOffset: true }],
    ['leads in a later epoch', leader(7, undefined, both), { role: 'leader', knowsLatestOffset: false }],
    ['follows', follower(6), { role: 'follower' }],
    ['is idle', { kind: 'idle' }, { role: 'idle' }],
  ])('a leader discards a refused append only when it %s (row 74)', async (_, target, expected) => {
    hosted.setTarget(leader(5, undefined, both));
    await settle();
    const partition = hosted.partition!;
    const tick = async (count: number) => {
      for (let i = 0; i < count; i++) await world.simulation.runFor(100).then(() => partition.replica.tick());
    };
    partition.append(batch(1), false);
    partition.append(batch(1, { valueBytes: 40_000 }), true);
    world.node.disk.fillUpAfter(10_000);
    const outcomes: string[] = [];
    partition.awaitReplication(2, { acknowledged: (outcome) => outcomes.push(outcome) });
    await tick(46);
    expect([partition.log.logEndOffset, events]).toEqual([2, ['leads 5', 'ends 5', 'ends 5']]);
    hosted.setTarget(target);
    await tick(20);
    expect(outcomes).toEqual([target.kind === 'leader' ? 'storage-failed' : 'leadership-lost']);
    expect(partition.state).toMatchObject({ highWatermark: 0, logEndOffset: 1, ...expected });
    expect(events.filter((event) => event.startsWith('ends'))).toHaveLength(2);
  });

  test('a repeated or an older target changes nothing', async () => {
    hosted.setTarget(follower(6));
    await settle();
    for (const target of [follower(6), follower(4, 3), leader(5)]) {
      hosted.setTarget(target);
      await settle();
    }
    expect(hosted.partition?.state.following).toEqual({ leader: 2, leaderEpoch: 6 });
    expect(events).toEqual(['fetches from 2 in 6']);
  });

  test('a change of role that failed has no effect', async () => {
    hosted.setTarget({ kind: 'idle' });
    await settle();
    // That of the journal, and then that of the state.
    world.node.disk.failSyncs('', 2);
    // An unclean election always writes its epoch.
    hosted.setTarget(leader(5, 5));
    await settle();
    expect(hosted.partition?.isLeader).toBe(false);
    expect(events).toMatchObject([expect.stringMatching(/^failed: /)]);
  });
});
