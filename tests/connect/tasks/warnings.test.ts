import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createNodeRuntime } from '@naru/runtime/node';
import { expect, it } from 'vitest';
import { source } from '../../../services/connect/src/index.ts';
import { warningViews } from '../../../services/connect/src/rest/warning-views.ts';
import { startTestWorker, type TestWorker } from '../../../services/connect/src/testing/test-worker.ts';
import { eventually, Fixture, offsetsOf } from './fixture.ts';

const fixture = new Fixture();
const shown = ({ worker }: TestWorker, name: string) => warningViews(worker.notes(name), name, 'URL');

it('keeps a warning without its secrets for other workers, and a dismissed one until its text changes', async () => {
  let message = 'hunter22 is wrong';
  const warns = source({
    config: { password: { type: 'string', isSecret: true, doc: '' } },
    async *read({ warnings }) {
      await warnings?.raise({ id: 'w', message, repair: ["it's"] });
      yield { topic: 'warns', value: 'raised' };
    },
  });
  const config = { name: 'warns', 'connector.class': 'Test', password: 'hunter22' };
  const [first, second] = [
    await fixture.worker(warns, { 'group.id': 'g' }),
    await fixture.worker(warns, { 'group.id': 'g' }),
  ];
  const run = async () => {
    const task = await first.start(config);
    await eventually(() => expect(task.topics).toEqual(['warns']));
    await task.stop();
    return shown(second, 'warns');
  };
  const steps = [{ kind: 'command', text: "naru repair warns 'it'\\''s' --url URL" }];
  expect(await run()).toMatchObject([{ message: '[hidden] is wrong', steps }]);
  expect(await offsetsOf(second, config)).toEqual([]);
  await second.worker.notes('warns').dismiss('w');
  expect(await run()).toEqual([]);
  message = 'worse';
  expect(await run()).toMatchObject([{ message }]);
  await first.worker.alterOffsets(config, 'reset');
  expect(await shown(second, 'warns')).toEqual([]);
});

it('shows a damaged warning, which can be dismissed', async () => {
  const file = join((await fixture.worker()).directory, 'damaged.json');
  const entries = [{ warning: 'w' }, { table: 7 }].map((partition) => [
    ['c\tnotes', partition],
    { text: '{', sinceMs: 1e99 },
  ]);
  writeFileSync(file, JSON.stringify(entries));
  const test = await fixture.worker(undefined, { 'offset.storage.file.filename': file });
  expect(await shown(test, 'c')).toMatchObject([{ id: 'w', steps: [{ text: 'naru repair c --dismiss w --url URL' }] }]);
  await test.worker.notes('c').dismiss('w');
  expect(await shown(test, 'c')).toEqual([]);
});

it.for(['kept', 'replaced'])('lets a suspended source of tables write only if it is current: %s', async (name) => {
  const runtime = createNodeRuntime();
  let suspendedMs = 0;
  const clock = { ...runtime.clock, wallMs: Date.now, monotonicMs: () => runtime.clock.monotonicMs() + suspendedMs };
  const Test = source({
    config: {},
    repairsTables: true,
    async *read() {
      yield { topic: name, value: 'before', partition: {}, offset: { next: 1 } };
      suspendedMs += 3_000;
      yield { topic: name, value: 'after', partition: {}, offset: { next: 2 } };
    },
  });
  const properties = { 'bootstrap.servers': fixture.cluster.brokers.bootstrapServers };
  await using test = await startTestWorker({ properties, runtime: { ...runtime, clock }, connectors: { Test } });
  const config = { name, 'connector.class': 'Test', 'errors.restart.max': '0' };
  const confirm = async (): Promise<void> => {
    if (name === 'replaced' && suspendedMs > 0) throw new Error('the task has been replaced');
  };
  const task = await test.start(config, { confirm });
  const outcome = async () => [
    task.status()?.state,
    await fixture.values(name),
    await offsetsOf(test, config),
    (await shown(test, name)).map(({ repair }) => repair),
  ];
  const expected = name === 'kept' ? ['RUNNING', ['before', 'after'], [2], []] : ['FAILED', ['before'], [], [[name]]];
  await eventually(() => expect(task.topics).toEqual([name]));
  await eventually(async () => expect(await outcome()).toEqual(expected));
});

it.for(['key.bytes', 'key.values'])('warns of rows that move to added partitions, by %s', async (name) => {
  const rows = source({
    config: {},
    repairsTables: true,
    async *read({ clock }) {
      for (let key = 0; ; await clock.sleep(10)) yield { topic: name, key: String(key++), value: 'row' };
    },
  });
  const test = await fixture.worker(rows);
  const config = {
    name,
    'connector.class': 'Test',
    'partition.by': name,
    'producer.override.metadata.max.age.ms': '100',
  };
  const task = await test.start(config);
  await eventually(() => expect(task.topics).toEqual([name]));
  expect(await shown(test, name)).toEqual([]);
  await fixture.cluster.client
    .admin()
    .createPartitions([{ topic: name, count: 7 }])
    .orThrow();
  if (name === 'key.values') await task.stop().then(() => test.start(config));
  await eventually(async () =>
    expect(await shown(test, name)).toMatchObject([{ id: `moved:${name}`, repair: [name] }]),
  );
});

it('warns of a skipped row that the brokers have refused', async () => {
  const name = 'refused';
  const rows = source({
    config: {},
    repairsTables: true,
    async *read() {
      yield { topic: name, value: 'x'.repeat(2_000) };
    },
  });
  await fixture.cluster.client
    .admin()
    .createTopics([{ name, configs: { 'max.message.bytes': '1000' } }])
    .orThrow();
  const test = await fixture.worker(rows);
  await test.start({ name, 'connector.class': 'Test', 'errors.tolerance': 'all' });
  await eventually(async () => expect(await shown(test, name)).toMatchObject([{ repair: [name] }]));
});
