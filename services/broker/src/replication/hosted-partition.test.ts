import { silentLogger } from '@naru/observability';
import { beforeEach, describe, expect, test } from 'vitest';
import { topicId } from '../log/testing/log-world.ts';
import type { Target } from './core/replica-lifecycle.ts';
import { HostedPartition } from './hosted-partition.ts';
import { epochOf, permissiveGate, ReplicaWorld } from './testing/replica-world.ts';

const identity = { topic: 'topic', topicId, partition: 0 };
const self = { brokerId: 1, brokerEpoch: epochOf.get(1) as number };

function leader(leaderEpoch: number, uncleanEpoch?: number): Target {
  const state = { leader: 1, leaderEpoch, isr: [self], elr: [], controllerEpoch: 1, uncleanEpoch };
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
    world = new ReplicaWorld(1);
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
        endEpoch: async () => {},
        storageFailed: (_, error) => events.push(`failed: ${error.message}`),
        removed: () => events.push('removed'),
      },
    });
  });

  const settle = (): Promise<void> => world.complete(hosted.settled());

  test('a new leader does not lead, and is not announced, before its log has the epoch', async () => {
    hosted.setTarget({ kind: 'idle' });
    await settle();
    hosted.setTarget(leader(5));
    await null;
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
    world.node.disk.failSyncs();
    // An unclean election always writes its epoch.
    hosted.setTarget(leader(5, 5));
    await settle();
    expect(hosted.partition?.isLeader).toBe(false);
    expect(events).toMatchObject([expect.stringMatching(/^failed: /)]);
  });
});
