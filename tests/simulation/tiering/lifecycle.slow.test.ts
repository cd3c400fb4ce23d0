import { expect, test } from 'vitest';
import { numbers } from '../../conformance/on-kafka/stage.ts';
import { backupWorld, url } from '../backup-rounds/backup-world.ts';
import { place, tieredWorld, topic } from './tiered-world.ts';

test.each(['replaced', 'behind', 'behind without the store'])(
  'a broker that is %s copies only local records',
  async (kind) => {
    const { cluster, sim, bucket, send, offload, followers, read, quarantined } = await tieredWorld();
    const [id = 0] = followers();
    await send(5);
    cluster.crashBroker(id);
    await send(25);
    await offload();
    await send(2);
    if (kind === 'replaced') cluster.node(`b${id}`).disk.replace();
    if (kind === 'behind without the store') bucket.faults = { outage: 'hang' };
    await cluster.restartBroker(id);
    await sim.runUntil(() => cluster.isrOf(topic, 0).length === 3, 10_000);
    expect(cluster.logOf(id, topic)?.logStartOffset).toBe(30);
    expect(quarantined(id).length > 0).toBe(kind === 'behind without the store');
    bucket.heal();
    for (const other of cluster.brokerIds) if (other !== id) cluster.crashBroker(other);
    await cluster.untilLed(topic, 0);
    expect(await read()).toEqual(numbers(32));
  },
);

test.each(['shorter', 'different'])(
  'an unclean leader with a %s log continues after the remote records',
  async (kind) => {
    const world = await tieredWorld({ 'unclean.leader.election.enable': 'true', 'min.insync.replicas': '1' });
    const { cluster, sim, run, send, offload, wire, read, stage } = world;
    const [stale, others] = [world.leader(), world.followers()];
    await send(5);
    if (kind === 'different') {
      for (const id of others) cluster.crashBroker(id);
      const producer = stage().client.producer({ acks: 1, 'enable.idempotence': false });
      await run(producer.sendMany(numbers(40).map(() => ({ topic, value: 'uncommitted' }))));
    }
    cluster.crashBroker(stale);
    if (kind === 'different') for (const id of others) await cluster.restartBroker(id);
    await send(25);
    await sim.runFor(3_000);
    await offload();
    const lostEpoch = cluster.logOf(world.leader(), topic)?.latestEpoch ?? -1;
    await send(3);
    for (const id of others) cluster.crashBroker(id);
    await cluster.restartBroker(stale);
    await send(5);
    for (const id of others) await cluster.restartBroker(id);
    await sim.runUntil(() => cluster.isrOf(topic, 0).length === 3);
    await offload();
    expect(world.localStarts()).toEqual([35, 35, 35]);
    expect(await read()).toEqual([...numbers(30), ...numbers(5, 33)]);
    expect(await run(wire().fetch(33, lostEpoch))).toBe('diverges at 30');
    expect(await run(wire().endOfEpoch(0))).toBe('NONE epoch 0 end 5');
  },
);

test('retention counts remote records, and only their deletion is a loss for a group', async () => {
  const { client, sim, run, send, offload, wire, read, manifest } = await tieredWorld();
  const admin = client.admin();
  await send(60);
  await run(admin.alterConsumerGroupOffsets('late', [{ ...place, offset: 1n }]).orThrow());
  await offload();
  await sim.runFor(10_000);
  expect(await run(admin.listGroupLosses('late'))).toEqual([]);
  const kept = (await manifest()).objects.slice(-2);
  const start = kept[0]?.baseOffset ?? 0;
  await run(wire().alter({ 'retention.bytes': kept.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) }));
  await sim.runFor(10_000);
  expect(await read()).toEqual(numbers(60 - start, start));
  expect(await run(admin.listGroupLosses('late'))).toMatchObject([{ lost: start - 1 }]);
  await offload();
  expect((await manifest()).objects).toEqual(kept);
});

test('the clock of one broker expires no remote record', async () => {
  const { cluster, sim, send, offload, leader, followers, read } = await tieredWorld();
  await send(3);
  await offload();
  cluster.node(`b${leader()}`).setWallOffset(8 * 86_400_000);
  await cluster.untilCondition(leader(), 'removal-withheld');
  expect(await read()).toEqual(numbers(3));
  cluster.node(`b${followers()[0]}`).setWallOffset(8 * 86_400_000);
  await sim.runFor(5_000);
  expect(await read()).toEqual([]);
});

test('a consumer in the rack of a follower reads the remote and the local records', async () => {
  const brokerConfig = { 'replica.selector.class': 'org.apache.kafka.common.replica.RackAwareReplicaSelector' };
  const { send, offload, followers, read } = await tieredWorld({}, { racks: ['r1', 'r2', 'r3'], brokerConfig });
  await send(30);
  await offload();
  await send(5);
  for (const protocol of ['naru', 'kafka'] as const)
    expect(await read({ 'client.rack': `r${followers()[0]}` }, protocol)).toEqual(numbers(35));
});

test('a tiered topic keeps its backup, until it is disabled', async () => {
  const { sim, run, send, offload, wire, call, read } = await tieredWorld();
  await send(3);
  await offload();
  expect((await call('disableBackup')).errorMessage).toContain('tiered');
  expect((await call('enableBackup', { url, excludedTopics: [topic] })).errorMessage).toContain('tiered');
  await run(wire().alter({ 'remote.log.copy.disable': true, 'local.retention.ms': -2 }));
  await send(2);
  await offload();
  expect(await read()).toEqual(numbers(5));
  await run(wire().alter({ 'remote.storage.enable': false, 'remote.log.delete.on.disable': true }));
  await sim.runFor(1_000);
  expect(await read()).toEqual(numbers(2, 3));
  expect((await call('disableBackup')).errorMessage).toBe('');
});

test('a topic cannot be tiered without a backup of it', async () => {
  const { cluster, enable } = await backupWorld({}, { brokers: 1 });
  const create = (): Promise<void> => cluster.createTopic('scratch', 1, 1, { 'remote.storage.enable': 'true' });
  await expect(create()).rejects.toThrow("Run 'naru backup enable' first");
  await enable({ excludedTopics: ['scr*'] });
  await expect(create()).rejects.toThrow('excludes');
});

test('a sequential reader does not wait for each request to the store', async () => {
  const { client, sim, run, bucket, enable, offload, read } = await tieredWorld(
    {},
    { brokers: 1, wrap: (runtime) => runtime },
  );
  await enable({ objectBytes: 8 * 1_048_576 });
  const producer = client.producer();
  for (const value of numbers(40)) await run(producer.send({ topic, key: Buffer.alloc(600_000), value }));
  await offload();
  bucket.faults = { latencyMs: 200 };
  const startMs = sim.nowMs;
  expect(await read()).toEqual(numbers(40));
  expect(sim.nowMs - startMs).toBeLessThan(12 * 200);
});

test('records that are due to leave the disks cause a round of the backup before its interval has passed', async () => {
  const { sim, send, localStarts, read } = await tieredWorld();
  await send(3);
  await sim.runFor(70_000);
  expect([localStarts(), await read()]).toEqual([[3, 3, 3], numbers(3)]);
});
