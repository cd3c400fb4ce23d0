import { silentLogger } from '@naru/observability';
import { createSimulation } from '@naru/runtime/simulated';
import { describe, expect, it } from 'vitest';
import { logConfigDefinition } from '../log/log-config.ts';
import { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { type Member, noLeader } from '../metadata/partition-state.ts';
import { ClusterModel, topicIdOf } from '../metadata/testing/cluster-model.ts';
import type { ModelSession } from '../metadata/testing/coordinator-model.ts';
import { encodeDeleteTopic } from '../metadata/znode-codecs.ts';
import { paths } from '../metadata/znode-paths.ts';
import { type Election, elect, resign } from './controller-election.ts';
import { ControllerTerm } from './controller-term.ts';
import type { ControllerSettings } from './core/controller-settings.ts';
import type { TopicSpec } from './core/topic-spec.ts';
import { FencedControllerError } from './plan-writer.ts';

const settings: ControllerSettings = {
  numPartitions: 1,
  defaultReplicationFactor: 2,
  minInsyncReplicas: 2,
  uncleanLeaderElection: false,
  deleteTopicEnable: true,
  autoLeaderRebalance: true,
  leaderImbalancePercentage: 0,
  leaderImbalanceCheckIntervalMs: 1_000,
};

async function setUp(brokerIds: readonly number[] = [1, 2, 3]) {
  const sim = createSimulation({ seed: 1 });
  const { timers, clock, random } = sim.addNode('b1').runtime;
  const cluster = await ClusterModel.create(brokerIds);
  const becomeController = async (brokerId: number, options: Partial<ControllerSettings> = {}) => {
    const session = cluster.sessions.get(brokerId) as ModelSession;
    const publisher = new MetadataPublisher({ timers, logger: silentLogger });
    publisher.attach(session);
    const result = await elect(session, member(brokerId), 0);
    if (result.kind !== 'elected') throw new Error(result.kind);
    const ends: Error[] = [];
    const term = new ControllerTerm({
      session,
      election: result.election,
      publisher,
      topicConfig: logConfigDefinition,
      dynamicConfig: logConfigDefinition,
      settings: { ...settings, ...options },
      clock,
      timers,
      random,
      logger: silentLogger,
      onEnd: (reason) => ends.push(reason),
    });
    publisher.subscribe((image, delta) => term.onMetadata(image, delta));
    term.start();
    return { session, publisher, term, ends, election: result.election };
  };
  const member = (brokerId: number): Member => ({ brokerId, brokerEpoch: cluster.epoch(brokerId) });
  /** All work is done in promises. A few turns of the event loop settle them. */
  const settle = (): Promise<void> => sim.runFor(10);
  return { sim, cluster, becomeController, member, settle };
}

const spec = (name: string, extra: Partial<TopicSpec> = {}): TopicSpec => ({
  name,
  topicId: topicIdOf(name.replace('.', '-')),
  numPartitions: 2,
  replicationFactor: 2,
  assignments: [],
  configs: new Map(),
  ...extra,
});

describe('controller election', () => {
  it('elects one broker, raises the epoch in the same multi, and requires a live registration', async () => {
    const { cluster, member } = await setUp();
    const sessions = [1, 2].map((id) => cluster.sessions.get(id) as ModelSession);
    const [first, second] = await Promise.all(sessions.map((session, index) => elect(session, member(index + 1), 0)));
    expect(first).toMatchObject({ kind: 'elected', election: { epoch: 1, epochVersion: 0 } });
    expect(second).toEqual({ kind: 'lost' });
    expect(cluster.image).toMatchObject({ controllerId: 1, controllerEpoch: 1, controllerEpochVersion: 0 });
    await resign(sessions[0] as ModelSession, (first as { election: Election }).election);
    const stale = { ...member(2), brokerEpoch: 1 };
    expect(await elect(sessions[1] as ModelSession, stale, 0)).toEqual({ kind: 'not-registered' });
    expect(await elect(sessions[1] as ModelSession, member(2), 0)).toMatchObject({
      election: { epoch: 2, epochVersion: 1 },
    });
  });

  it('a retry finds the election that it has won when the response was lost', async () => {
    const { cluster, member } = await setUp();
    const session = cluster.sessions.get(1) as ModelSession;
    session.faults.push('lose-answer');
    expect(await elect(session, member(1), 0)).toEqual({ kind: 'lost' });
    expect(await elect(session, member(1), 0)).toMatchObject({
      kind: 'elected',
      election: { epoch: 1, epochVersion: 0 },
    });
    expect(cluster.image.controllerEpoch).toBe(1);
  });
});

describe('controller term', () => {
  it('row 23: writes nothing once another controller has raised the epoch, even if its session is alive and it has not seen the change', async () => {
    const { cluster, becomeController, settle } = await setUp();
    const old = await becomeController(1);
    await settle();
    old.session.holdWatch();
    // Another broker becomes controller, and this one does not see it.
    await cluster.admin.write([{ kind: 'delete', path: paths.controller }]);
    await becomeController(2);
    const before = cluster.coordinator.log.length;
    await expect(old.term.createTopic(spec('ghost'), false)).rejects.toBeInstanceOf(FencedControllerError);
    expect(old.ends).toHaveLength(1);
    expect(cluster.coordinator.log.length).toBe(before);
    await expect(old.term.deleteTopic('x')).rejects.toBeInstanceOf(FencedControllerError);
  });

  it('row 24: decides again when a leader changed the ISR at the same time, without delaying the other partitions', async () => {
    const { cluster, becomeController, member, settle } = await setUp();
    const { session, term } = await becomeController(1);
    await term.createTopic(
      spec('t', {
        assignments: [
          [2, 3, 1],
          [2, 3, 1],
          [2, 3, 1],
        ],
        numPartitions: -1,
        replicationFactor: -1,
      }),
      false,
    );
    let interfered = false;
    session.beforeWrite = async (operations) => {
      if (interfered || !operations.some(({ kind }) => kind === 'set-data')) return;
      interfered = true;
      const state = cluster.image.topics.get('t')?.partitions[1]?.state;
      if (state !== undefined)
        await cluster.setState('t', 1, { ...state, isr: [member(3)], leader: 3, leaderEpoch: 1 });
    };
    cluster.kill(2);
    await settle();
    expect(interfered).toBe(true);
    const states = cluster.image.topics
      .get('t')
      ?.partitions.map(({ state }) => [state?.leader, state?.leaderEpoch, state?.isr.length]);
    expect(states).toEqual([
      [3, 1, 2],
      [3, 1, 1],
      [3, 1, 2],
    ]);
  });

  it('writes the decisions of hundreds of partitions in one multi', async () => {
    const { cluster, becomeController, settle } = await setUp();
    const { term } = await becomeController(1);
    await term.createTopic(spec('t', { numPartitions: 1_000, replicationFactor: 3 }), false);
    const before = cluster.coordinator.log.length;
    cluster.kill(3);
    await settle();
    const written = cluster.coordinator.log.slice(before);
    const states = written.map(({ operations }) => operations.filter(({ kind }) => kind === 'set-data').length);
    expect(states.filter((count) => count > 0)).toEqual([200, 200, 200, 200, 200]);
    expect(
      cluster.image.topics.get('t')?.partitions.every(({ state }) => state?.leader !== 3 && state?.isr.length === 2),
    ).toBe(true);
  });

  it('writes one multi at a time, and decides each on the current metadata', async () => {
    const { cluster, becomeController, settle } = await setUp();
    const { session, term } = await becomeController(1);
    const assignments = Array.from({ length: 450 }, () => [3, 2, 1]);
    await term.createTopic(spec('t', { assignments, numPartitions: -1, replicationFactor: -1 }), false);
    await settle();
    let multisCount = 0;
    session.beforeWrite = async (operations) => {
      if (operations.length > 10 && ++multisCount === 2) cluster.kill(2);
    };
    cluster.kill(3);
    await settle();
    const states = cluster.image.topics.get('t')?.partitions.map(({ state }) => [state?.leader, state?.leaderEpoch]);
    expect(states).toEqual([...Array(200).fill([1, 2]), ...Array(250).fill([1, 1])]);
    expect(multisCount).toBe(5);
  });

  it.each(['lose-answer', 'lose-request'] as const)(
    'completes every operation in spite of a lost connection (%s)',
    async (fault) => {
      const { cluster, becomeController, settle } = await setUp();
      const { term, session, ends } = await becomeController(1);
      session.faults.push(fault);
      expect(await term.createTopic(spec('t', { replicationFactor: 3 }), false)).toMatchObject({ ok: true });
      session.faults.push(fault);
      expect(await term.addPartitions('t', { count: 5, assignments: [] }, false)).toMatchObject({ ok: true });
      session.faults.push(fault);
      expect(
        await term.alterTopicConfig('t', { set: new Map([['retention.ms', '5']]), remove: [] }, false),
      ).toMatchObject({ ok: true });
      expect(cluster.image.topics.get('t')?.config).toEqual(new Map([['retention.ms', '5']]));
      session.faults.push(fault);
      cluster.kill(3);
      await settle();
      expect(cluster.image.topics.get('t')?.partitions.map(({ state }) => state?.isr.length)).toEqual([2, 2, 2, 2, 2]);
      session.faults.push(fault, fault);
      expect(await term.deleteTopic('t')).toMatchObject({ ok: true });
      expect(cluster.image.topics.size).toBe(0);
      expect(cluster.image.deletedTopicIds.has(topicIdOf('t'))).toBe(true);
      expect(ends).toEqual([]);
    },
  );

  it('writes the changes of different topics that are queued together in one multi', async () => {
    const { cluster, becomeController, settle } = await setUp();
    const { term } = await becomeController(1);
    await settle();
    const names = Array.from({ length: 30 }, (_, index) => `t${index}`);
    const writesOf = async (change: (name: string) => Promise<{ ok: boolean }>): Promise<number> => {
      const before = cluster.coordinator.log.length;
      expect((await Promise.all(names.map(change))).every(({ ok }) => ok)).toBe(true);
      return cluster.coordinator.log.length - before;
    };
    const set = new Map([['retention.ms', '5']]);
    expect(await writesOf((name) => term.createTopic(spec(name), false))).toBe(1);
    expect(await writesOf((name) => term.addPartitions(name, { count: 3, assignments: [] }, false))).toBe(1);
    expect(await writesOf((name) => term.alterTopicConfig(name, { set, remove: [] }, false))).toBe(1);
    const shapes = [...cluster.image.topics.values()].map(({ partitions, config }) => [partitions.length, config]);
    expect(shapes).toEqual(names.map(() => [3, set]));
    expect(await writesOf((name) => term.deleteTopic(name))).toBe(2);
    expect([cluster.image.topics.size, cluster.image.deletedTopicIds.size]).toEqual([0, 30]);
  });

  it.each([undefined, 'lose-answer', 'lose-request'] as const)(
    'changes that are queued together have the results of changes in turn (%s)',
    async (fault) => {
      const { cluster, becomeController, settle } = await setUp();
      const { term, session, ends } = await becomeController(1);
      await term.createTopic(spec('old'), false);
      await settle();
      const set = (key: string) => term.alterTopicConfig('a.b', { set: new Map([[key, '50000']]), remove: [] }, false);
      if (fault) session.faults.push(fault);
      const results = await Promise.all([
        term.createTopic(spec('a.b'), false),
        term.createTopic(spec('a_b'), false),
        term.createTopic(spec('a.b', { topicId: topicIdOf('again') }), false),
        term.createTopic(spec('same-id', { topicId: topicIdOf('a-b') }), false),
        term.deleteTopic('old'),
        term.addPartitions('a.b', { count: 2, assignments: [] }, false),
        set('retention.ms'),
        set('segment.ms'),
        term.addPartitions('a.b', { count: 3, assignments: [] }, false),
      ]);
      expect(results.map((result) => result.ok || result.error)).toEqual([
        ...[true, 'INVALID_TOPIC_EXCEPTION', 'TOPIC_ALREADY_EXISTS', 'INVALID_REQUEST'],
        ...[true, 'INVALID_PARTITIONS', true, true, true],
      ]);
      expect([...cluster.image.topics.keys()]).toEqual(['a.b']);
      expect(cluster.image.topics.get('a.b')).toMatchObject({ partitions: { length: 3 }, config: { size: 2 } });
      expect(ends).toEqual([]);
    },
  );

  it('a conflict of one change fails no other change of its multi, and no refusal outlives its cause', async () => {
    const { cluster, becomeController, settle } = await setUp();
    const { term, session } = await becomeController(1);
    await settle();
    // The image ignores a znode that it cannot decode, so each attempt to create the topic is rejected.
    await cluster.admin.write([{ kind: 'create', path: paths.topic('a.b'), data: Buffer.from('?') }]);
    const results = await Promise.all(['a.b', 'a_b', 'c'].map((name) => term.createTopic(spec(name), false)));
    expect(results.map((result) => result.ok || result.error)).toEqual(['UNKNOWN_SERVER_ERROR', true, true]);
    session.beforeWrite = async () => term.end(new Error('the broker is stopping'));
    const late = await Promise.allSettled([term.createTopic(spec('a_b2'), false), term.deleteTopic('c')]);
    expect(late).toMatchObject([{ status: 'fulfilled' }, { reason: expect.any(FencedControllerError) }]);
  });

  it('finishes the deletion that another controller has started, in batches', async () => {
    const { cluster, becomeController, settle } = await setUp();
    const first = await becomeController(1);
    await first.term.createTopic(spec('big', { numPartitions: 4_500 }), false);
    expect(cluster.image.topics.get('big')?.partitions.every(({ state }) => state !== undefined)).toBe(true);
    await cluster.admin.write([
      { kind: 'create', path: paths.deleteTopic('big'), data: encodeDeleteTopic(topicIdOf('big')) },
    ]);
    await settle();
    expect(cluster.image.topics.size).toBe(0);
    expect([...cluster.coordinator.nodes.keys()].filter((path) => path.includes('big'))).toEqual([
      paths.deletedTopic(topicIdOf('big')),
    ]);
  });

  it('clears the ELR in the multi that lowers min.insync.replicas, since records may then be acknowledged without it', async () => {
    const { cluster, becomeController, member } = await setUp();
    const { term } = await becomeController(1);
    await term.createTopic(spec('t', { assignments: [[1, 2, 3]], numPartitions: -1, replicationFactor: -1 }), false);
    const state = cluster.image.topics.get('t')?.partitions[0]?.state;
    if (state === undefined) throw new Error('no state');
    await term.alterTopicConfig('t', { set: new Map([['min.insync.replicas', '3']]), remove: [] }, false);
    await cluster.setState('t', 0, { ...state, isr: [member(1), member(2)], elr: [member(3)] });
    const before = cluster.coordinator.log.length;
    await term.alterTopicConfig('t', { set: new Map([['min.insync.replicas', '2']]), remove: [] }, false);
    expect(cluster.coordinator.log[before]?.operations.map(({ path }) => path)).toEqual([
      paths.controllerEpoch,
      paths.topicConfig('t'),
      paths.partitionState('t', 0),
    ]);
    expect(cluster.image.topics.get('t')?.partitions[0]?.state).toMatchObject({ isr: [member(1), member(2)], elr: [] });
  });

  it('the config of a deleted topic does not apply to a new topic of the same name', async () => {
    const { cluster, becomeController } = await setUp();
    await cluster.admin.write([
      {
        kind: 'create',
        path: paths.topicConfig('t'),
        data: Buffer.from('{"version":1,"config":{"retention.ms":"1"}}'),
      },
    ]);
    const { term } = await becomeController(1);
    await term.createTopic(spec('t'), false);
    expect(cluster.image.topics.get('t')?.config.size).toBe(0);
  });

  it('moves leadership to the preferred replicas on request', async () => {
    const { cluster, becomeController, settle, member } = await setUp();
    const { term } = await becomeController(1);
    await term.createTopic(spec('t', { assignments: [[3, 2]], numPartitions: -1, replicationFactor: -1 }), false);
    const state = cluster.image.topics.get('t')?.partitions[0]?.state;
    if (state === undefined) throw new Error('no state');
    await cluster.setState('t', 0, { ...state, leader: 2, leaderEpoch: 1, isr: [member(2), member(3)] });
    await settle();
    expect(cluster.image.topics.get('t')?.partitions[0]?.state?.leader).toBe(2);
    term.electPreferredLeaders();
    await settle();
    expect(cluster.image.topics.get('t')?.partitions[0]?.state).toMatchObject({ leader: 3, leaderEpoch: 2 });
  });

  it('row 58: a topic creation that is retried after the topic was deleted does not use its id again', async () => {
    const { cluster, becomeController } = await setUp();
    const { term } = await becomeController(1);
    await term.createTopic(spec('t'), false);
    expect(await term.createTopic(spec('t'), false)).toMatchObject({ ok: true, replicas: [{}, {}] });
    await term.deleteTopic('t');
    expect(await term.createTopic(spec('t'), false)).toMatchObject({ ok: true, replicas: [] });
    expect(cluster.image.topics.size).toBe(0);
    expect(await term.createTopic(spec('t', { topicId: '' }), false)).toMatchObject({ error: 'INVALID_REQUEST' });
  });

  it('rejects a config value that brokers could not decode', async () => {
    const { becomeController } = await setUp();
    const { term } = await becomeController(1);
    const configs = new Map([['message.timestamp.type', 'x'.repeat(5_000)]]);
    expect(await term.createTopic(spec('t', { configs }), false)).toMatchObject({ error: 'INVALID_CONFIG' });
  });

  it('rejects deletion when it is disabled', async () => {
    const { becomeController } = await setUp();
    const { term } = await becomeController(1, { deleteTopicEnable: false });
    await term.createTopic(spec('t'), false);
    expect(await term.deleteTopic('t')).toMatchObject({ ok: false, error: 'TOPIC_DELETION_DISABLED' });
  });

  it('records the absence of a broker, and removes the record when the broker is back', async () => {
    const { sim, cluster, becomeController, settle } = await setUp();
    await becomeController(1);
    await sim.runFor(5_000);
    cluster.kill(3);
    await settle();
    expect([...cluster.image.absences.keys()]).toEqual([3]);
    expect(cluster.image.absences.get(3)).toMatchObject({ unregistered: false });
    await cluster.start(3);
    await settle();
    expect(cluster.image.absences.size).toBe(0);
  });

  it('an undecodable partition state is left unchanged, without endless retries', async () => {
    const { cluster, becomeController, settle } = await setUp();
    const { term, ends } = await becomeController(1);
    await term.createTopic(spec('t', { assignments: [[3, 2]], numPartitions: -1, replicationFactor: -1 }), false);
    await cluster.admin.write([{ kind: 'set-data', path: paths.partitionState('t', 0), data: Buffer.from('?') }]);
    const before = cluster.coordinator.zxid;
    cluster.kill(3);
    await settle();
    expect(cluster.coordinator.zxid - before).toBeLessThan(20);
    expect(ends).toEqual([]);
    expect(cluster.coordinator.text(paths.partitionState('t', 0))).toBe('?');
    expect(noLeader).toBe(-1);
  });
});
