// Row 78: a replica whose files are older than a deletion does not undo it, and spares records written after a loss.

import { Client } from '@naru/client';
import { openSession } from '@naru/coordinator-client';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { StorageError } from '../../../services/broker/src/log/log-errors.ts';
import { paths } from '../../../services/broker/src/metadata/znode-paths.ts';
import { valuesOf } from '../../conformance/on-kafka/stage.ts';
import { Operator } from '../coordinators/operator.ts';

const place = { topic: 't', partition: 0 };
const noRetentionCheck = { 'log.retention.check.interval.ms': 3_600_000 };

async function start(brokerConfig = {}, configs = {}, replicas = [1, 2, 3]) {
  const settings = { ...noRetentionCheck, 'offsets.topic.num.partitions': 1, ...brokerConfig };
  const operator = await Operator.start(1, settings, 1);
  const { cluster } = operator;
  const { sim } = cluster;
  onTestFinished(() => expect(cluster.failures).toEqual([]));
  await operator.create('t', [replicas], configs);
  const stopAll = async (): Promise<void> => {
    await sim.runFor(1_000);
    for (const id of cluster.brokerIds) cluster.crashBroker(id);
    await sim.runFor(20_000);
  };
  const restart = async (...ids: number[]): Promise<void> => {
    for (const id of ids) await cluster.restartBroker(id);
  };
  const untilLeads = (id: number): Promise<unknown> =>
    sim.runUntil(() => {
      const found = cluster.broker(id).replicas.find('t', '', 0);
      return found.kind === 'partition' && found.partition.isLeader;
    }, 120_000);
  return {
    operator,
    cluster,
    restart,
    untilLeads,
    starts: () => cluster.brokers.map(({ id }) => cluster.logOf(id, 't')?.logStartOffset),
    state: () => cluster.brokers[0]?.publisher.image.topics.get('t')?.partitions[0]?.state,
    async send(values: string): Promise<void> {
      for (const value of values) await operator.send('t', value);
    },
    /** Copies the disk of a broker. The result stops all brokers, and puts the copy back. */
    async copyOf(id: number): Promise<() => Promise<void>> {
      await sim.runFor(1_000);
      const { disk } = cluster.node(`b${id}`);
      const copy = disk.image();
      return () => stopAll().then(() => disk.restore(copy));
    },
    deleteBefore: (beforeOffset: number) =>
      operator.admin((admin) => admin.deleteRecords([{ ...place, beforeOffset }]).orThrow()),
    async read(protocol: 'naru' | 'kafka' = 'naru'): Promise<string> {
      const bootstrapServers = cluster.brokers.map(({ id }) => `b${id}:9092`);
      const client = new Client({ bootstrapServers, protocol, runtime: cluster.client.runtime, logger: false });
      const pause = (ms: number): Promise<void> => new Promise((resolve) => sim.at(ms, resolve));
      return (await sim.complete(valuesOf({ client, pause }, [place]))).join('');
    },
  };
}

/** Broker 1 has all four records, but not the deletion of the first two. All brokers are stopped. */
async function outdated(...options: Parameters<typeof start>) {
  const world = await start(...options);
  await world.send('abcd');
  const revert = await world.copyOf(1);
  await world.deleteBefore(2);
  await revert();
  return world;
}

describe('a replica from before a deletion', () => {
  test.each([
    ['with a second replica', {}, [1, 2]],
    ['with flush.before.ack=false', { 'flush.before.ack': 'false' }, [1, 2, 3]],
  ])('repeats it when it is elected %s', async (_, configs, ids) => {
    const world = await outdated({}, configs);
    await world.restart(...ids);
    await world.untilLeads(1);
    expect(await world.read()).toBe('cd');
    await world.cluster.sim.runFor(1_000);
    expect(world.starts()).toEqual(ids.map(() => 2));
  });

  test('repeats it after an election without a comparison', async () => {
    const world = await outdated({ 'recovery.wait.max.ms': 1_000 }, {}, [1, 2]);
    await world.restart(1);
    await world.untilLeads(1);
    expect([await world.read(), world.state()?.uncomparedEpoch]).toEqual(['cd', world.state()?.leaderEpoch]);
  });

  test('hides the records while its disk is full, and deletes them afterwards', async () => {
    const world = await outdated({ 'log.retention.check.interval.ms': 1_000 });
    const { cluster, operator } = world;
    await world.restart(1);
    const { lifecycle } = cluster.logOf(1, 't') ?? expect.unreachable();
    const refusal = vi.spyOn(lifecycle, 'deleteRecordsBefore').mockRejectedValue(new StorageError('full', 'no space'));
    await world.restart(2, 3);
    await world.untilLeads(1);
    expect([await world.read('naru'), await world.read('kafka')]).toEqual(['cd', 'cd']);
    await expect(operator.read('t')).rejects.toThrow();
    const jobs: unknown[] = [];
    const worker = operator.client.worker(
      { groupId: 'g', topics: ['t'] },
      ({ value }) => void jobs.push(String(value)),
    );
    await cluster.sim.runUntil(() => jobs.length >= 2, 60_000);
    await cluster.sim.complete(worker.close());
    expect([jobs.sort(), world.starts()]).toEqual([
      ['c', 'd'],
      [0, 2, 2],
    ]);

    const found = cluster.broker(1).replicas.find('t', '', 0);
    const search = () =>
      cluster.sim.complete(
        (found.kind === 'partition' ? found.partition : expect.unreachable()).retained.offsetForTimestamp(0),
      );
    await expect(search()).rejects.toThrow('free disk space');
    refusal.mockRestore();
    await cluster.sim.runFor(3_000);
    expect([(await search())?.offset, world.starts()]).toEqual([2, [2, 2, 2]]);
  });

  test('repeats it if a controller of release 0.9.1 had dropped its record', async () => {
    const world = await start({ 'log.retention.check.interval.ms': 1_000 });
    const { sim, client } = world.cluster;
    await world.send('abcd');
    const revert = await world.copyOf(1);
    await world.deleteBefore(2);
    const path = paths.partitionState('t', 0);
    const session = await sim.complete(openSession(client.runtime, { servers: ['c1:2181'] }));
    const { data = [] } = (await sim.complete(session.getData(path))) ?? {};
    const state = { ...JSON.parse(Buffer.from(data).toString()), leader_deletion: undefined };
    await sim.complete(session.write([{ kind: 'set-data', path, data: Buffer.from(JSON.stringify(state)) }]));
    await sim.runFor(2_000);
    await revert();
    await world.restart(1, 2);
    await world.untilLeads(1);
    expect(await world.read()).toBe('cd');
  });
});

describe('records that a loss has given offsets below the recorded start', () => {
  /** Both replicas have lost `cde`, of which `cd` were deleted. `xyz` take their offsets. */
  async function afterLoss() {
    const configs = { 'unclean.leader.election.enable': 'true' };
    const world = await start({ 'log.retention.check.interval.ms': 1_000 }, configs, [1, 2]);
    await world.send('ab');
    const reverts = [await world.copyOf(1), await world.copyOf(2)];
    await world.send('cde');
    await world.deleteBefore(4);
    for (const revert of reverts) await revert();
    await world.restart(1, 2, 3);
    await world.untilLeads(1);
    await world.send('xyz');
    await world.cluster.sim.runFor(3_000);
    return world;
  }

  test('stay through further elections', async () => {
    const world = await afterLoss();
    expect([await world.read(), world.state()?.deletedBelow]).toEqual(['xyz', 4]);
    await world.cluster.sim.complete(world.cluster.closeBroker(1));
    await world.untilLeads(2);
    await world.cluster.sim.runFor(3_000);
    expect([await world.read(), world.starts()[0]]).toEqual(['xyz', 2]);
  });

  test('stay deleted after a deletion of their own', async () => {
    const world = await afterLoss();
    const revert = await world.copyOf(1);
    await world.deleteBefore(3);
    await revert();
    await world.restart(1, 2, 3);
    await world.untilLeads(1);
    expect(await world.read()).toBe('yz');
  });
});
