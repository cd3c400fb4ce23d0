import { Client, UnrecoverableError } from '@naru/client';
import { expect, test } from 'vitest';
import { SimulatedCluster } from '../../../../../tests/simulation/simulated-cluster.ts';

test('letters wait for each setting that is corrected at runtime, and survive the deletion of their record', async () => {
  const cluster = await SimulatedCluster.start({ seed: 1, brokers: 1, coordinators: 1 });
  const { sim } = cluster;
  await cluster.createTopic('jobs', 1, 1);
  await cluster.createTopic('dlq.compacted', 1, 1);
  const client = new Client({ bootstrapServers: 'b1:9092', runtime: cluster.client.runtime, logger: false });
  const admin = client.admin();
  const problemAfter = async (type: 'group' | 'topic' | 'broker', name: string, set: Record<string, string>) => {
    await sim.complete(admin.incrementalAlterConfigs([{ resource: { type, name }, set }]).orThrow());
    // This covers two attempts, because a new topic may not have its leader at the first.
    await sim.runFor(13_000);
    return cluster.broker(1).shares.partitions[0]?.deadLetterProblem;
  };
  const setting = (name: string, value = 'true') => ({ [`errors.deadletterqueue.${name}`]: value });
  await problemAfter('group', 'g', setting('topic.name', 'dlq.compacted'));
  // Together, the copies exceed the size of one append.
  const values = ['a', 'b', 'c'].map((letter) => letter.repeat(600_000));
  await sim.complete(client.producer().sendMany(values.map((value) => ({ topic: 'jobs', value }))));
  client.worker({ groupId: 'g', topics: ['jobs'] }, () => Promise.reject(new UnrecoverableError('no')));

  expect(await problemAfter('topic', 'dlq.compacted', { 'cleanup.policy': 'compact' })).toContain('group.enable=true');
  expect(await problemAfter('topic', 'dlq.compacted', setting('group.enable'))).toContain('cleanup.policy=delete');
  expect(await problemAfter('group', 'g', setting('topic.name', 'jobs'))).toContain('must begin with dlq.');
  expect(await problemAfter('broker', '', setting('topic.name.prefix', 'jobs'))).toContain('its own letters');
  expect(await problemAfter('group', 'g', setting('topic.name', 'jobs.dead'))).toContain('it is missing');
  await sim.complete(admin.deleteRecords([{ topic: 'jobs', partition: 0, beforeOffset: 1n }]).orThrow());
  expect(await problemAfter('broker', '', setting('auto.create.topics.enable'))).toBeUndefined();

  const consumer = client.consumer({ autoOffsetReset: 'earliest' });
  consumer.assign([{ topic: 'jobs.dead', partition: 0 }]);
  const letters = [];
  while (letters.length < 3 && sim.nowMs < 200_000) letters.push(...(await sim.complete(consumer.poll(1_000))));
  expect(letters.map(({ value }) => value?.toString())).toEqual([undefined, ...values.slice(1)]);
  expect(letters[0]?.headers.at(-1)?.[0]).toBe('__dlq.errors.copy.omitted');
});
