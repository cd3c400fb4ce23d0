import { SeededRandom } from '@naru/runtime/simulated';
import { describe, expect, it } from 'vitest';
import { logConfigDefinition } from '../../log/log-config.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { ClusterModel, topicIdOf } from '../../metadata/testing/cluster-model.ts';
import { absenceMsMax, absentBrokers, planAbsences, planUnregistration } from './absent-brokers.ts';
import { viewOf } from './testing/planned-cluster.ts';
import { planCreateTopic } from './topic-changes.ts';
import type { TopicSpec } from './topic-spec.ts';

const guard = { controllerEpochVersion: 0 };

/** Writes the absences as a controller does at `nowMs`. */
async function note(cluster: ClusterModel, nowMs: number): Promise<void> {
  for (const [, ...operations] of planAbsences(cluster.image, nowMs, guard)) await cluster.admin.write(operations);
}

async function unregister(cluster: ClusterModel, brokerId: number): Promise<void> {
  const plan = planUnregistration(cluster.image, brokerId, 1, guard);
  if (!plan.ok) throw new Error(plan.message);
  for (const [, ...operations] of plan.multis) await cluster.admin.write(operations);
}

/** The replicas that a new topic would get, or the error. */
function create(
  image: MetadataImage,
  extra: Partial<TopicSpec>,
  { seed = 1, nowMs = 0, stopping = [] as number[] } = {},
) {
  const random = new SeededRandom(`seed ${seed}`);
  const rules = { guard, random, topicConfig: logConfigDefinition, numPartitions: 1, defaultReplicationFactor: 3 };
  const spec = {
    name: 't',
    topicId: topicIdOf('t'),
    numPartitions: 4,
    replicationFactor: 3,
    assignments: [],
    configs: new Map(),
  };
  const view = { ...viewOf(image, { stopping }), away: absentBrokers(image, nowMs) };
  const plan = planCreateTopic(view, { ...spec, ...extra }, rules);
  return plan.ok ? plan.replicas : plan;
}

describe('absent brokers', () => {
  it('are listed while they may return, those that left last first', async () => {
    const cluster = await ClusterModel.create([1, 2, 3, 4]);
    cluster.kill(3);
    await note(cluster, 1_000);
    cluster.kill(2);
    await note(cluster, 2_000);
    cluster.kill(4);
    expect(absentBrokers(cluster.image, 3_000)).toEqual([4, 2, 3]);
    expect(absentBrokers(cluster.image, 1_001 + absenceMsMax)).toEqual([4, 2]);
  });

  it('are no longer recorded when they are back, even after they were unregistered', async () => {
    const cluster = await ClusterModel.create([1, 2]);
    cluster.kill(2);
    await unregister(cluster, 2);
    expect(absentBrokers(cluster.image, 1)).toEqual([]);
    await cluster.start(2);
    await note(cluster, 2);
    cluster.kill(2);
    expect(absentBrokers(cluster.image, 3)).toEqual([2]);
  });

  it('can be unregistered only if they have registered before and are not running', async () => {
    const cluster = await ClusterModel.create([1]);
    expect(planUnregistration(cluster.image, 1, 0, guard)).toMatchObject({ error: 'INVALID_REQUEST' });
    expect(planUnregistration(cluster.image, 7, 0, guard)).toMatchObject({ error: 'BROKER_ID_NOT_REGISTERED' });
  });

  it('are unregistered once, and a repetition writes nothing', async () => {
    const cluster = await ClusterModel.create([1, 2]);
    await cluster.createTopic('t', [[1, 2]]);
    cluster.kill(2);
    await unregister(cluster, 2);
    expect(planUnregistration(cluster.image, 2, 2, guard)).toEqual({ ok: true, multis: [] });
  });

  it('the refusal for a running broker names 20 of its partitions, and counts the others', async () => {
    const cluster = await ClusterModel.create([1]);
    await cluster.createTopic('t', Array(23).fill([1]));
    expect(planUnregistration(cluster.image, 1, 0, guard)).toMatchObject({
      message: expect.stringMatching(/t-0, .*t-19 and 3 more partitions; .*naru drain 1/),
    });
  });
});

describe('replicas of a new topic while brokers are away', () => {
  it('are on running brokers when there are enough of them', async () => {
    const cluster = await ClusterModel.create([1, 2, 3, 4]);
    cluster.kill(4);
    for (let seed = 1; seed <= 20; seed++) {
      const replicas = create(cluster.image, {}, { seed }) as number[][];
      for (const list of replicas) expect([...list].sort()).toEqual([1, 2, 3]);
    }
  });

  it('are on all running brokers first, in turn, and then on those that left last', async () => {
    const cluster = await ClusterModel.create([1, 2, 3, 4, 5]);
    cluster.kill(5);
    await note(cluster, 1_000);
    cluster.kill(3);
    await note(cluster, 2_000);
    cluster.kill(4);
    await note(cluster, 3_000);
    const replicas = create(cluster.image, { replicationFactor: 4 }, { nowMs: 4_000 }) as number[][];
    expect(replicas.map((list) => list.slice(2))).toEqual(replicas.map(() => [4, 3]));
    expect(replicas.map(([first]) => first).sort()).toEqual([1, 1, 2, 2]);
  });

  it('prefer a broker that is shutting down to one that has left, and it leads nothing', async () => {
    const cluster = await ClusterModel.create([1, 2, 3]);
    cluster.kill(3);
    expect(create(cluster.image, { numPartitions: 1 }, { stopping: [2] })).toEqual([[1, 2, 3]]);
  });

  it('the error names the brokers that are not counted', async () => {
    const cluster = await ClusterModel.create([1, 2, 3]);
    cluster.kill(3);
    await unregister(cluster, 3);
    const refusal = create(cluster.image, {});
    expect(refusal).toMatchObject({ error: 'INVALID_REPLICATION_FACTOR' });
    expect(refusal).toMatchObject({ message: expect.stringMatching(/only 2 broker\(s\) are registered.*: 3\.$/) });
    cluster.kill(1);
    cluster.kill(2);
    expect(create(cluster.image, {})).toMatchObject({ message: 'No broker is running.' });
  });

  it('a given assignment is accepted if one of its brokers is running', async () => {
    const cluster = await ClusterModel.create([1, 2, 3]);
    cluster.kill(3);
    const given = { numPartitions: -1, replicationFactor: -1 };
    expect(create(cluster.image, { ...given, assignments: [[3, 1]] })).toEqual([[3, 1]]);
    expect(create(cluster.image, { ...given, assignments: [[3]] })).toMatchObject({
      error: 'INVALID_REPLICA_ASSIGNMENT',
    });
    expect(create(cluster.image, { ...given, assignments: [[1, 9]] })).toMatchObject({
      message: 'Partition 0: broker 9 is not registered.',
    });
  });
});
