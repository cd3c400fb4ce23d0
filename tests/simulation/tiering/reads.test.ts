import { UnrecoverableError } from '@naru/client';
import { expect, test } from 'vitest';
import { numbers, text } from '../../conformance/on-kafka/stage.ts';
import { accepted, lettersOf, setGroup, startWorker } from '../../conformance/on-kafka/worker.ts';
import { place, tieredWorld, topic } from './tiered-world.ts';

test('read_committed hides remote aborts, and an open transaction stays on the disks', async () => {
  const { client, run, send, offload, localStarts, read } = await tieredWorld({}, { brokers: 1 });
  const producer = client.producer({ 'transactional.id': 'writer' });
  await run(producer.initTransactions());
  await send(2);
  await offload();
  producer.beginTransaction();
  await run(producer.send({ topic, value: 'aborted' }));
  await send(40);
  await offload();
  expect(localStarts()).toEqual([2]);
  await run(producer.abortTransaction());
  producer.beginTransaction();
  await run(producer.send({ topic, value: 'committed' }));
  await run(producer.commitTransaction());
  await offload();
  expect(localStarts()).toEqual([46]);
  for (const protocol of ['naru', 'kafka'] as const)
    expect(await read({ isolationLevel: 'read_committed' }, protocol)).toEqual([...numbers(42), 'committed']);
  expect(await read({ isolationLevel: 'read_uncommitted' })).toContain('aborted');
});

test.each(['refuse', 'hang'] as const)('B3, B5: readers wait for a store that does %s requests', async (outage) => {
  const { cluster, sim, run, bucket, send, offload, wire, stage } = await tieredWorld({}, { brokers: 1 });
  await cluster.createTopic('local', 1, 1);
  await send(30);
  await offload();
  bucket.faults = { outage };
  cluster.crashBroker(1);
  await cluster.restartBroker(1);
  await send(1);
  expect(await run(wire().offset(-2))).toMatch(/^NONE offset 0 /);
  expect(await run(wire().offset(0))).toMatch(/^KAFKA_STORAGE_ERROR/);
  expect(await run(wire().fetch(0))).toBe(outage === 'hang' ? '[] start 0 end 31' : 'KAFKA_STORAGE_ERROR');
  expect(await run(wire().fetch(30, 0))).toBe('[30-30] start 0 end 31');

  const { client } = stage();
  const consumer = client.consumer({ ...text, autoOffsetReset: 'earliest' });
  consumer.assign([place, { topic: 'local', partition: 0 }]);
  expect(await run(consumer.poll(3_000))).toEqual([]);
  await run(client.producer().send({ topic: 'local', value: 'fresh' }));
  expect(await run(consumer.poll(1_100))).toMatchObject([{ value: 'fresh' }]);
  bucket.heal();
  const values: unknown[] = [];
  for (const endMs = sim.nowMs + 90_000; values.length < 31 && sim.nowMs < endMs; )
    values.push(...(await run(consumer.poll(1_000))).map(({ value }) => value));
  expect(values).toEqual(numbers(31));
});

test('a share group waits for remote jobs, and copies one into a dead letter', async () => {
  const { cluster, sim, run, bucket, send, offload, stage } = await tieredWorld(
    {},
    { brokers: 1, brokerConfig: { 'errors.deadletterqueue.topic.name.prefix': topic } },
  );
  await cluster.createTopic(`${topic}-dead`, 1, 1, { 'errors.deadletterqueue.group.enable': 'true' });
  await run(setGroup(stage(), topic, 'share.auto.offset.reset', 'by_duration:PT1H'));
  await run(setGroup(stage(), topic, 'errors.deadletterqueue.topic.name', `${topic}-dead`));
  await run(setGroup(stage(), topic, 'errors.deadletterqueue.copy.record.enable', 'true'));
  await send(30);
  await offload();
  bucket.faults = { outage: 'refuse' };
  const { outcomes, settles } = startWorker(stage(), topic, {}, ({ value }) => {
    if (value === '0') throw new UnrecoverableError('the job fails');
  });
  await sim.runFor(5_000);
  expect(outcomes).toEqual([]);
  bucket.heal();
  await run(settles('0 rejected', ...accepted(numbers(29, 1))));
  expect(await run(lettersOf(stage(), topic, 1))).toMatchObject([{ value: '0' }]);
});

test('a damaged object is neither served nor skipped', async () => {
  const { sim, run, bucket, send, offload, wire, read } = await tieredWorld({}, { brokers: 1 });
  await send(3);
  await offload();
  const [key, bytes] = [...bucket.objects].find(([each]) => each.endsWith('data')) ?? expect.unreachable();
  const intact = Buffer.from(bytes);
  bucket.damage(key, 7);
  expect(await run(wire().fetch(0))).toBe('KAFKA_STORAGE_ERROR');
  expect(await run(wire().fetch(0, -1, 5))).toBe('NOT_LEADER_OR_FOLLOWER');
  bucket.objects.delete(key);
  await sim.runFor(1_000);
  expect(await run(wire().fetch(0))).toBe('KAFKA_STORAGE_ERROR');
  bucket.objects.set(key, intact);
  expect(await read()).toEqual(numbers(3));
});

test('B1: a replica removes nothing that it has not itself found in the store', async () => {
  const { cluster, sim, run, bucket, send, round, wire, leader, followers, localStarts } = await tieredWorld({
    'local.retention.ms': '-2',
  });
  const [blind = 0] = followers();
  await send(10);
  await round();
  bucket.faultsOf.set(`b${blind}`, { outage: 'refuse' });
  await run(wire().alter({ 'local.retention.ms': 0 }));
  await sim.runFor(3_000);
  expect([leader(), blind].map((id) => cluster.logOf(id, topic)?.logStartOffset)).toEqual([10, 0]);
  expect(await run(wire().deleteBefore(4))).toBe('NONE start 4');
  expect(cluster.logOf(blind, topic)?.logStartOffset).toBe(4);
  bucket.heal();
  await sim.runFor(2_000);
  expect(localStarts()).toEqual([10, 10, 10]);
});

test('the SDK lists the offsets of both tiers over both protocols', async () => {
  const { run, send, offload, stage } = await tieredWorld({}, { brokers: 1 });
  await send(3);
  await offload();
  await send(1);
  for (const protocol of ['naru', 'kafka'] as const) {
    const admin = stage(protocol).client.admin();
    const specs = ['earliest', 'earliest-local', 'latest-tiered', 'earliest-pending-upload', 'latest'] as const;
    const listed = await run(Promise.all(specs.map((spec) => admin.listOffsets([{ ...place, spec }]))));
    expect(listed.flat().map(({ offset }) => offset)).toEqual([0n, 3n, 2n, 3n, 4n]);
  }
});
