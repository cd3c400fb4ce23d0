import { describe, expect, it } from 'vitest';
import type { TopicImage } from '../../metadata/metadata-image.ts';
import type { Member } from '../../metadata/partition-state.ts';
import { ClusterModel } from '../../metadata/testing/cluster-model.ts';
import { encodeControllerEpoch } from '../../metadata/znode-codecs.ts';
import { paths } from '../../metadata/znode-paths.ts';
import { isMoving, planCompletions, planMoves } from './reassignment.ts';
import { viewOf } from './testing/planned-cluster.ts';
import { planGrowth } from './topic-growth.ts';
import { groupsTopic } from './topic-name.ts';

const guard = { controllerEpochVersion: 0 };
const partitions = 12;

/** The topic as the first broker creates it for the first consumer, with itself as the only replica. */
async function createdAlone(): Promise<ClusterModel> {
  const cluster = await ClusterModel.create([1]);
  await cluster.admin.write([{ kind: 'create', path: paths.controllerEpoch, data: encodeControllerEpoch(5) }]);
  await cluster.createTopic(
    groupsTopic,
    Array.from({ length: partitions }, () => [1]),
  );
  await allInSync(cluster);
  return cluster;
}

function topicOf(cluster: ClusterModel): TopicImage {
  return cluster.image.topics.get(groupsTopic) as TopicImage;
}

function replicas(cluster: ClusterModel): number[][] {
  return topicOf(cluster).partitions.map((partition) => [...partition.replicas]);
}

async function allInSync(cluster: ClusterModel): Promise<void> {
  for (const [partition, image] of topicOf(cluster).partitions.entries()) {
    const isr = image.replicas.map((brokerId): Member => ({ brokerId, brokerEpoch: cluster.epoch(brokerId) }));
    const leader = image.state?.leader ?? (image.replicas[0] as number);
    await cluster.setState(groupsTopic, partition, { leader, leaderEpoch: 1, isr, elr: [], controllerEpoch: 1 });
  }
}

/**
 * Plans, lets the added replicas catch up, and repeats until no replica is missing. Returns the number of partitions
 * that each round has changed.
 */
async function grow(cluster: ClusterModel, factor = 3): Promise<readonly number[]> {
  const changed: number[] = [];
  for (;;) {
    const multis = planGrowth(viewOf(cluster.image), topicOf(cluster), factor, guard);
    for (const multi of multis) await cluster.admin.write(multi);
    if (multis.length === 0) return changed;
    changed.push(topicOf(cluster).partitions.filter(isMoving).length);
    expect(planGrowth(viewOf(cluster.image), topicOf(cluster), factor, guard)).toEqual([]);
    await allInSync(cluster);
    const completions = planCompletions(viewOf(cluster.image), topicOf(cluster), guard);
    for (const multi of completions) await cluster.admin.write(multi);
    expect(topicOf(cluster).partitions.some(isMoving)).toBe(false);
  }
}

const times = (ids: readonly (number | undefined)[], id: number): number => ids.filter((each) => each === id).length;

describe('a topic that lacks replicas', () => {
  it('receives them as brokers join, and its leaders are spread', async () => {
    const cluster = await createdAlone();
    expect(await grow(cluster)).toEqual([]);
    await cluster.start(2);
    expect(await grow(cluster)).toEqual([1, partitions - 1]);
    expect(replicas(cluster).map((list) => list.sort())).toEqual(Array.from({ length: partitions }, () => [1, 2]));
    await cluster.start(3);
    expect(await grow(cluster)).toEqual([1, partitions - 1]);
    const preferred = replicas(cluster).map(([first]) => first);
    for (const id of [1, 2, 3]) expect(times(preferred, id)).toBe(partitions / 3);
    await cluster.start(4);
    expect(await grow(cluster)).toEqual([]);
  });

  it('receives them evenly on many brokers, first in racks without one', async () => {
    const cluster = await createdAlone();
    await cluster.start(1, { rack: 'a' });
    for (const [id, rack] of [
      [2, 'a'],
      [3, 'b'],
      [4, 'b'],
      [5, 'c'],
    ] as const)
      await cluster.start(id, { rack });
    await allInSync(cluster);
    await grow(cluster);
    for (const list of replicas(cluster)) {
      expect(list).toContain(5);
      expect(list).not.toContain(2);
    }
    expect(times(replicas(cluster).flat(), 3)).toBe(partitions / 2);
  });

  it('keeps an assignment of an operator, even if it is the same as before', async () => {
    const cluster = await createdAlone();
    const moves = [{ partition: 0, target: [1] }];
    const options = { guard, allowReplicationFactorChange: true };
    const { multis } = planMoves(viewOf(cluster.image), topicOf(cluster), moves, options);
    for (const multi of multis) await cluster.admin.write(multi);
    await cluster.start(2);
    expect(await grow(cluster)).toEqual([]);
  });

  it('uses other brokers when one dies before it has joined the ISR', async () => {
    const cluster = await createdAlone();
    const look = async () => {
      const multis = planGrowth(viewOf(cluster.image), topicOf(cluster), 3, guard);
      for (const multi of multis) await cluster.admin.write(multi);
    };
    await cluster.start(2);
    await look();
    expect(topicOf(cluster).partitions.flatMap(({ adding }) => adding)).toEqual([2]);
    cluster.kill(2);
    await cluster.start(3);
    await look();
    expect(topicOf(cluster).partitions.flatMap(({ adding }) => adding)).toEqual([3]);
    expect(new Set(replicas(cluster).flat())).toEqual(new Set([1, 3]));
  });

  it('never removes one: brokers that are away keep theirs, and a smaller factor changes nothing', async () => {
    const cluster = await createdAlone();
    for (const id of [2, 3, 4]) await cluster.start(id);
    await grow(cluster);
    cluster.kill(2);
    expect(await grow(cluster)).toEqual([]);
    expect(await grow(cluster, 1)).toEqual([]);
  });
});
