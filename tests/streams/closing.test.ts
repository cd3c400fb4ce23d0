import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { StreamsBuilder } from '@naru/streams';
import { expect, onTestFinished, test, vi } from 'vitest';
import { text, World } from './simulated-world.ts';

const situations = ['a pending promise', 'a failed thread', 'a silent broker', 'a silent broker at the start'];
const cases = situations.flatMap((one) => (['naru', 'kafka'] as const).map((protocol) => [one, protocol] as const));

test.each(cases)('close keeps the earliest deadline with %s over %s', async (situation, protocol) => {
  const world = await World.start(['in']);
  const builder = new StreamsBuilder();
  builder
    .stream('in', text)
    .filter(() => (situation === 'a failed thread' ? expect.unreachable() : new Promise<boolean>(() => {})));
  const { app, node } = world.launch(() => builder.build(), { protocol, onError: () => 'replace-thread' });
  if (!situation.endsWith('start')) await world.sim.runUntil(() => app.state === 'running');
  if (!situation.includes('silent')) await world.write('in', { key: 'key', value: 'value' });
  else world.cluster.node('b1').pause();
  await world.sim.runFor(200);
  void app.close();
  await world.sim.runFor(10);
  const startMs = node.runtime.clock.monotonicMs();
  await world.sim.complete(app.close({ timeoutMs: 500 }));
  expect(node.runtime.clock.monotonicMs() - startMs).toBeLessThan(600);
});

test('a write that the deadline interrupts is no failure of its record', async () => {
  const world = await World.start(['in', 'out']);
  const [builder, onProductionError] = [new StreamsBuilder(), vi.fn(() => 'skip' as const)];
  await world.write('in', { key: 'key', value: 'value' });
  builder
    .stream('in', text)
    .peek(() => world.cluster.node('b1').pause())
    .to('out', text);
  const { app } = await world.run(() => builder.build(), { onProductionError });
  await world.sim.runFor(1_000);
  await world.sim.complete(app.close({ timeoutMs: 0 }));
  expect(onProductionError).not.toHaveBeenCalled();
});

const numbers = Array.from({ length: 40 }, (_, i) => ({ partition: i % 2, key: `${i % 2}`, value: `${i}` }));
const atLeastOnce = { processingGuarantee: 'at_least_once', cacheMaxBytes: 0, deadLetter: 'dead' } as const;

test.each(['fail', 'never complete'])('close commits the records before calls that %s', async (outcome) => {
  const world = await World.start(['in', 'out', 'dead']);
  await world.write('in', ...numbers);
  const [pool, calls] = [Promise.withResolvers<string>(), [] as string[]];
  const counting = (call: (value: string) => Promise<string>) => () => {
    const builder = new StreamsBuilder();
    const counts = builder.stream('in', text).mapValues(call, { concurrency: 4 }).groupByKey(text).count();
    counts.toStream().mapValues(String).to('out', text);
    return builder.build();
  };
  const { app } = await world.run(
    counting(async (value) => {
      calls.push(value);
      return Number(value) < 20 || Number(value) % 3 === 0 ? value : pool.promise;
    }),
    atLeastOnce,
  );
  await world.sim.runFor(500);
  const [closed, started] = [app.close(), calls.length];
  if (outcome === 'fail') pool.reject(new Error('the pool is closed'));
  await world.sim.complete(closed);
  expect([app.state, calls.length]).toEqual(['closed', started]);
  await world.run(
    counting(async (value) => value),
    atLeastOnce,
  );
  await world.sim.runFor(1_000);
  const counts = [0, 1].flatMap((key) => Array.from({ length: 20 }, (_, i) => `${key}=${i + 1}`));
  expect([(await world.read('out')).sort(), await world.read('dead')]).toEqual([counts.sort(), []]);
});

test.each(['at_least_once', 'exactly_once_v2'] as const)(
  'a processor that catches the errors of forward loses no record during close, with %s',
  async (processingGuarantee) => {
    const world = await World.start(['in', 'out', 'dead']);
    const copying = (action: () => void) => () => {
      const builder = new StreamsBuilder();
      builder
        .stream('in', text)
        .process(({ forward }) => ({ process: (record) => void (async () => forward(record))().catch(() => {}) }))
        .peek(action)
        .to('out', text);
      return builder.build();
    };
    const options = { processingGuarantee, deadLetter: 'dead' };
    const { app } = await world.run(
      copying(() => {
        void app.close();
        throw new Error('the pool is closed');
      }),
      options,
    );
    await world.write('in', { key: 'key', value: 'value' });
    await world.run(
      copying(() => {}),
      options,
    );
    await world.sim.runFor(1_000);
    expect([await world.read('out'), await world.read('dead')]).toEqual([['key=value'], []]);
  },
);

test('a record of a global table that fails during close is read again', async () => {
  const world = await World.start(['in', 'rows']);
  const stateDir = mkdtempSync(join(tmpdir(), 'naru-closing-'));
  onTestFinished(() => rmSync(stateDir, { recursive: true }));
  const loading = (deserialize: (bytes: Buffer) => string) => () => {
    const builder = new StreamsBuilder();
    builder.globalTable('rows', { ...text, value: { ...text.value, deserialize }, store: 'rows' });
    builder.stream('in');
    return builder.build();
  };
  const options = { processingGuarantee: 'at_least_once', onDeserializationError: 'skip', stateDir } as const;
  const failing = (): never => {
    void app.close();
    throw new Error('the pool is closed');
  };
  const { app } = await world.run(loading(failing), options);
  await world.write('rows', { key: 'key', value: 'value' });
  const next = await world.run(loading(String), options);
  expect(await next.app.store('rows').get('key')).toBe('value');
  await world.sim.complete(next.app.close());
});
