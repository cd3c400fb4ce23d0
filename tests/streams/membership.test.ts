// Tests task assignment against complete simulated brokers.
import { type Assignor, ConfigError, InconsistentGroupProtocolError } from '@naru/client';
import { StreamsBuilder, TopologyError } from '@naru/streams';
import { describe, expect, test } from 'vitest';
import { rangeAssignor } from '../../services/client/src/consumer/groups/assignors/range.ts';
import { ApplicationStoppedError } from '../../services/streams/src/assignment/errors.ts';
import { copying, session, TestGroup, type TestThread, text } from './group-members.ts';

/** A plain consumer in the application's group. */
function stranger(group: TestGroup, assignor: Assignor) {
  const consumer = group.client.consumer({
    groupId: 'app',
    assignors: [assignor],
    partitionAssignmentStrategy: [assignor.name],
  });
  consumer.subscribe(['in']);
  const ended = consumer.run({}, () => {}).catch((error: unknown) => error);
  return { consumer, ended };
}

const generationOf = (thread: TestThread): number => thread.membership.consumer.groupMetadata().generation;

describe.each(['classic', 'streams'] as const)('with the %s protocol', (groupProtocol) => {
  test('only the tasks that move are revoked, and all threads know where they are', async () => {
    const group = await TestGroup.start({ groupProtocol });
    const a = group.join('a');
    await group.until(4);
    const b = group.join('b');
    await group.until(2, 2);
    await group.wait(6_000);
    expect(new Set(a.revoked)).toEqual(b.open);
    expect(a.assignment?.hosts.get('b:80')?.active).toEqual(b.assignment?.active);
    expect(b.assignment?.hosts.get('a:80')?.active).toEqual(a.assignment?.active);
    await group.done(a.close());
    await group.until(0, 4);
    expect(b.revoked).toEqual([]);
  });

  test('internal topics are created, and a task has its partition of every joined topic', async () => {
    const builder = new StreamsBuilder();
    const rekeyed = builder.stream('small', text).selectKey(({ value }) => value);
    rekeyed.join(builder.table('in', text), (left) => left, { name: 'both', ...text });
    const group = await TestGroup.start({ groupProtocol, topology: builder.build(), replicationFactor: 2 });
    await group.cluster.createTopic('small', 1, 3);
    const a = group.join('a');
    await group.until(5);
    const inputs = a.assignment?.active.get('1_3')?.map(({ topic, partition }) => `${topic}/${partition}`);
    expect(inputs?.sort()).toEqual(['app-both-repartition/3', 'in/3']);
    expect(group.cluster.isrOf('app-both-repartition', 3)).toHaveLength(2);
  });

  test('a thread that is cut off loses its tasks before its standby gets them, and joins again', async () => {
    const group = await (groupProtocol === 'classic'
      ? TestGroup.start({ numStandbyReplicas: 1 })
      : TestGroup.start({ groupProtocol }, { 'group.streams.num.standby.replicas': 1 }));
    const [a, b] = [group.join('a'), group.join('b')];
    await group.until(2, 2);
    await group.wait(2_000);
    expect(b.standby).toEqual([...a.open].sort());
    group.cluster.sim.network.isolate('a');
    await group.until(0, 4);
    expect([a.losses, a.membership.isRebalancing, b.standby]).toEqual([1, true, []]);
    group.cluster.sim.network.healAll();
    await group.until(2, 2);
  });

  test('no transaction fails while other threads come and go', async () => {
    const group = await TestGroup.start({ groupProtocol });
    const a = group.join('a');
    const producer = a.client.producer({ transactionalId: 'a' });
    await group.done(producer.initTransactions());
    await group.until(4);
    let commits = 0;
    a.commit = async () => {
      const offsets = Array.from(a.open, (id) => ({ topic: 'in', partition: Number(id.slice(2)), offset: 0n }));
      await producer.beginTransaction();
      await producer.sendOffsetsToTransaction(offsets, a.membership.consumer.groupMetadata());
      await producer.commitTransaction();
      commits++;
    };
    for (const gone of [[], [0], [0, 0]]) {
      const other = group.join(`other${gone.length}`);
      await group.until(2, ...gone, 2);
      await group.done(other.close());
      await group.until(4, ...gone, 0);
    }
    expect([a.error, a.losses]).toEqual([undefined, 0]);
    expect(commits).toBeGreaterThan(3);
  });

  test('the group settles after threads and brokers have failed in the middle of rebalances', async () => {
    const group = await TestGroup.start({ groupProtocol });
    const { cluster } = group;
    const threads = [group.join('a'), group.join('b')];
    for (const broker of cluster.brokerIds) {
      threads.push(group.join(`new${broker}`));
      await group.wait(150 * broker);
      cluster.crashBroker(broker);
      await group.wait(1_000);
      threads.shift()?.kill();
      await cluster.restartBroker(broker);
      await group.wait(12_000);
    }
    await group.until(0, 0, 0, 2, 2);
  });

  test('new partitions become tasks, and a deleted input is an error of every thread', async () => {
    const group = await TestGroup.start({ groupProtocol, topology: copying() });
    const threads = [group.join('a'), group.join('b')];
    await group.until(2, 2);
    await group.done(group.admin.createPartitions([{ topic: 'in', count: 6 }]).settled());
    await group.until(3, 3);
    await group.done(group.admin.deleteTopics(['in']).settled());
    for (const thread of threads)
      expect(String(await group.errorOf(thread))).toMatch(/^TopologyError: .*topics.* in\b/);
  });

  test('an input that outgrows its changelog is an error that names the changelog', async () => {
    const group = await TestGroup.start({ groupProtocol });
    const a = group.join('a');
    await group.until(4);
    await group.done(group.admin.createPartitions([{ topic: 'in', count: 6 }]).settled());
    expect(String(await group.errorOf(a))).toMatch(/^TopologyError: .*app-counts-changelog/);
  });

  test('one thread stops all others, and the application can start again', async () => {
    const group = await TestGroup.start({ groupProtocol });
    const others = ['a', 'b', 'c'].map((name) => group.join(name));
    const last = group.join('d');
    await group.until(1, 1, 1, 1);
    await group.done(last.close({ stopsApplication: true }));
    for (const thread of others) expect(await group.errorOf(thread)).toBeInstanceOf(ApplicationStoppedError);
    await group.wait(1_000);
    group.join('e');
    await group.until(0, 0, 0, 0, 4);
  });

  test("a member with Java's assignor in the group is an error that says what to do", async () => {
    const group = await TestGroup.start({ groupProtocol });
    const { consumer } = stranger(group, { ...rangeAssignor, name: 'stream' });
    await group.cluster.sim.runUntil(() => consumer.assignment().length > 0);
    const error = await group.errorOf(group.join('a'));
    expect(error).toBeInstanceOf(InconsistentGroupProtocolError);
    expect(error.message).toMatch(/Java.*Stop them/);
  });
});

describe('a classic group', () => {
  test('moves a task when its warm-up says so, or when a probing rebalance finds it caught up', async () => {
    const group = await TestGroup.start({
      acceptableRecoveryLag: 0,
      maxWarmupReplicas: 1,
      probingRebalanceIntervalMs: 8_000,
    });
    const a = group.join('a');
    await group.until(4);
    const producer = group.client.producer();
    for (const partition of [0, 1, 2, 3])
      await group.done(producer.send({ topic: 'app-counts-changelog', partition, key: 'k', value: 'v' }));
    const sums = new Map<string, number>();
    const b = group.join('b', { offsetSums: () => sums });
    await group.wait(2_000);
    expect([a.open.size, b.standby]).toEqual([4, ['0_0']]);
    b.membership.caughtUp('0_0');
    await group.wait(2_000);
    expect([[...b.open], b.standby]).toEqual([['0_0'], ['0_1']]);
    sums.set('0_0', 1).set('0_1', 1);
    await group.until(2, 2);
    const generation = generationOf(b);
    await group.wait(9_000);
    expect([generationOf(b), b.standby]).toEqual([generation, []]);
  });

  test('follows the topics of a pattern, and reopens only tasks whose inputs change', async () => {
    const group = await TestGroup.start({ topology: copying(/log-.*/) });
    const a = group.join('a');
    await group.wait(3_000);
    expect(a.assignment?.active.size).toBe(0);
    await group.cluster.createTopic('log-a', 2, 3);
    await group.until(2);
    await group.cluster.createTopic('log-b', 1, 3);
    await group.wait(4_000);
    expect([a.assignment?.active.get('0_0')?.length, a.revoked]).toEqual([2, ['0_0']]);
    await group.done(group.admin.deleteTopics(['log-a']).settled());
    await group.wait(4_000);
    expect(a.assignment?.active).toEqual(new Map([['0_0', [{ topic: 'log-b', partition: 0 }]]]));
  });

  test('notifies a thread whose tasks have other numbers than those of the leader', async () => {
    const group = await TestGroup.start();
    group.join('a');
    await group.until(4);
    const error = await group.errorOf(group.join('b', { topology: copying('other') }));
    expect(error).toBeInstanceOf(TopologyError);
    expect(error.message).toContain('another topology');
    await group.until(4, 0);
  });

  test('continues alongside a member whose user data cannot be read', async () => {
    const group = await TestGroup.start();
    const a = group.join('a');
    await group.until(4);
    const { consumer } = stranger(group, { ...rangeAssignor, name: 'naru-streams-cooperative' });
    await group.wait(2_000);
    expect([consumer.health().status, consumer.assignment(), a.revoked, a.error]).toEqual([
      'stable',
      [],
      [],
      undefined,
    ]);
  });
});

describe('a static member', () => {
  const named = { consumer: { ...session, groupInstanceId: 'a' }, endpoint: 'a:80' };

  async function killedLeader(): Promise<{ group: TestGroup; b: TestThread }> {
    const group = await TestGroup.start({ topology: copying() });
    const a = group.join('a', named);
    await group.until(4);
    const b = group.join('b');
    await group.until(2, 2);
    a.kill();
    return { group, b };
  }

  test('gets its tasks back without a rebalance, and as the leader watches the topics again', async () => {
    const { group, b } = await killedLeader();
    const generation = generationOf(b);
    const again = group.join('again', named);
    await group.wait(2_000);
    expect([again.open.size, generationOf(b)]).toEqual([2, generation]);
    await group.done(group.admin.createPartitions([{ topic: 'in', count: 6 }]).settled());
    await group.until(0, 3, 3);
  });

  test('finds partitions that were added while it was offline', async () => {
    const { group } = await killedLeader();
    await group.done(group.admin.createPartitions([{ topic: 'in', count: 6 }]).settled());
    await group.wait(500);
    group.join('again', named);
    await group.until(0, 3, 3);
  });

  test('notifies the others of its new endpoint', async () => {
    const { group, b } = await killedLeader();
    group.join('again', { ...named, endpoint: '[::1]:81' });
    await group.wait(2_000);
    expect(new Set(b.assignment?.hosts.keys())).toEqual(new Set(['[::1]:81', 'b:80']));
  });

  test('is not stopped by the error of its last run', async () => {
    const group = await TestGroup.start(named);
    const a = group.join('a');
    await group.until(4);
    await group.done(a.close({ stopsApplication: true }));
    group.join('again');
    await group.until(0, 4);
  });
});

test('settings that cannot work are rejected by name', async () => {
  const group = await TestGroup.start();
  const invalid = {
    applicationServer: { endpoint: 'host:80/path' },
    maxWarmupReplicas: { maxWarmupReplicas: 0 },
    acceptableRecoveryLag: { acceptableRecoveryLag: Number.NaN },
    patterns: { groupProtocol: 'streams', topology: copying(/x/) },
    instanceId: { groupProtocol: 'streams', consumer: { groupInstanceId: 'a' } },
    numStandbyReplicas: { groupProtocol: 'streams', numStandbyReplicas: 1 },
  } as const;
  for (const [name, options] of Object.entries(invalid))
    expect(() => group.join(name, options)).toThrow(
      expect.objectContaining({ name: ConfigError.name, message: expect.stringContaining(name) }),
    );
});
