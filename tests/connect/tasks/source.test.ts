import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it } from 'vitest';
import { type SourceDefinition, source, transaction } from '../../../services/connect/src/index.ts';
import { eventually, Fixture, numbers, offsetsOf } from './fixture.ts';

const fixture = new Fixture();
const partition = { shard: 1, table: 't' };
const sourceWith = (read: SourceDefinition['read']) => source({ config: {}, definesTransactions: true, read });
const configOf = (name: string) => ({ name, 'connector.class': 'Test', topic: name });
const exactlyOnce = { 'group.id': 'workers', 'exactly.once.source.support': 'enabled' };

/** Yields the values after the stored offset. It reuses the object of the offset, as a connector may. */
function sourceOf(values: readonly string[], before: (index: number) => unknown = () => {}) {
  return sourceWith(async function* ({ offsets }) {
    const offset = { next: Number(offsets.get(partition)?.next ?? 0) };
    for (const value of values.slice(offset.next)) {
      await before(offset.next++);
      yield { partition, offset, value };
    }
  });
}

it.each([
  ['file', {}],
  ['topic', { 'group.id': 'workers' }],
  ['transaction', exactlyOnce],
])('restarts at its offset in a %s, which an operator can change', async (name, settings) => {
  let failures = 0;
  const failOnce = (index: number) => index === 2 && failures++ === 0 && Promise.reject(new Error('broken'));
  const test = await fixture.worker(sourceOf(numbers(4), failOnce), settings);
  const config = configOf(name);
  const runToEnd = async (): Promise<void> => {
    const task = await test.start(config);
    await eventually(async () => expect(await offsetsOf(test, config)).toEqual([4]));
    await task.stop();
  };
  await runToEnd();
  await test.worker.alterOffsets(config, [{ partition: { table: 't', shard: 1 }, offset: { next: 3 } }]);
  await runToEnd();
  await eventually(async () => expect(await fixture.values(name)).toEqual([...numbers(4), '3']));
  await test.worker.alterOffsets(config, 'reset');
  expect(await offsetsOf(test, config)).toEqual([]);
});

it('reads no further than its buffer, and stores no offset, while the brokers are down', async () => {
  const { brokers } = fixture.cluster;
  const values = numbers(1_000).map((text) => text.padEnd(1_000));
  let read = 0;
  const connector = sourceOf(values, async (index) => {
    if (index === 1) await brokers.kill(brokers.brokerIds[0] as number);
    read = index;
  });
  const test = await fixture.worker(connector, { 'producer.buffer.memory': '65536' });
  await test.start(configOf('outage'));
  await eventually(() => expect(read > 0 && test.logs()).toContain('"warn"'));
  const [stored = 0] = await offsetsOf(test, configOf('outage'));
  const readInOutage = read;
  await brokers.restart(brokers.brokerIds[0] as number);
  expect(stored).toBeLessThanOrEqual(1);
  expect(readInOutage).toBeLessThan(100);
  await eventually(async () => expect(await offsetsOf(test, configOf('outage'))).toEqual([1_000]));
  expect(await fixture.values('outage')).toEqual(values);
});

it('writes nothing while it is paused', async () => {
  const test = await fixture.worker(sourceOf(numbers(4), (index) => index === 2 && task.setPaused(true)));
  const task = await test.start(configOf('paused'));
  await eventually(async () => expect(await offsetsOf(test, configOf('paused'))).toEqual([2]));
  expect([task.status()?.state, await fixture.values('paused')]).toEqual(['PAUSED', numbers(2)]);
  task.setPaused(false);
  await eventually(async () => expect(await fixture.values('paused')).toEqual(numbers(4)));
});

describe.each([
  ['producer', { 'producer.override.max.request.size': '20000', 'errors.restart.max': '1' }],
  ['brokers', { 'topic.creation.default.max.message.bytes': '20000' }],
])('a record that is too large for the %s', (name, limit) => {
  const connector = sourceOf(['a', 'b'.repeat(19_990), 'c']);

  it('fails the task without duplicates, and before its offset is stored', async () => {
    const test = await fixture.worker(connector);
    const task = await test.start({ ...configOf(name), ...limit });
    await eventually(() => expect(task.status()?.state).toBe('FAILED'));
    expect((await offsetsOf(test, configOf(name)))[0] ?? 0).toBeLessThanOrEqual(1);
    expect((await fixture.values(name)).join('')).toMatch(/^ac?$/);
  });

  it('is skipped with errors.tolerance=all', async () => {
    const test = await fixture.worker(connector);
    const config = { ...configOf(`${name}-all`), ...limit, 'errors.tolerance': 'all' };
    await test.start(config);
    await eventually(async () => expect(await offsetsOf(test, config)).toEqual([3]));
    expect(await fixture.values(config.topic)).toEqual(['a', 'c']);
    expect(test.logs()).toContain('records are being skipped');
  });
});

it.each([
  ['strings, numbers, booleans and null', { partition, offset: { next: 1n }, value: 'a' }],
  ['records with a value', { partition, offset: { next: 1 }, value: undefined }],
  ['records with a value', 'text'],
])('tells a connector to yield %s', async (message, item) => {
  const connector = sourceWith(async function* () {
    yield item as never;
  });
  const task = await (await fixture.worker(connector)).start(configOf('invalid'));
  await eventually(() => expect(task.status()?.trace).toContain(message));
});

it('lets a connector end transactions, and tells it what was committed', async () => {
  const events: unknown[] = [];
  const connector = sourceWith(async function* ({ offsets }) {
    offsets.onCommitted(({ offset }) => void events.push(offset.next));
    const onWritten = (written: unknown): void => void events.push(written ? 'written' : 'discarded');
    yield [{ partition, offset: { next: 1 }, value: 'a', onWritten }, transaction.abort];
    yield [{ partition, offset: { next: 2 }, value: 'b', onWritten }, transaction.commit];
    yield { partition, offset: { next: 3 }, value: 'c' };
  });
  const test = await fixture.worker(connector, exactlyOnce);
  const task = await test.start({ ...configOf('own'), 'transaction.boundary': 'connector' });
  await eventually(() => expect(events).toEqual(['discarded', 1, 'written', 2]));
  await task.stop();
  expect([await offsetsOf(test, configOf('own')), await fixture.values('own')]).toEqual([[2], ['b']]);
});

it('fences a task with an open transaction when its successor starts', async () => {
  const frozen = Promise.withResolvers<void>();
  const old = await fixture.worker(
    sourceOf(numbers(4), (index) => index === 2 && frozen.promise),
    exactlyOnce,
  );
  const interval = { 'transaction.boundary': 'interval', 'transaction.boundary.interval.ms': '600000' };
  const zombie = await old.start({ ...configOf('fenced'), ...interval, 'errors.restart.max': '0' });
  await eventually(() => expect(old.metrics.format()).toMatch(/records_written_total.* 2\n/));
  const next = await fixture.worker(sourceOf(numbers(4)), exactlyOnce);
  await next.start(configOf('fenced'));
  await eventually(async () => expect(await offsetsOf(next, configOf('fenced'))).toEqual([4]));
  frozen.resolve();
  await eventually(() => expect(zombie.status()?.state).toBe('FAILED'));
  expect(await fixture.values('fenced')).toEqual(numbers(4));
});

it('lets other work run inside of a poll', async () => {
  let hasRun = false;
  const value = {
    /** Stands for an expensive conversion. */
    get hasRun(): boolean {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1);
      return hasRun;
    },
  };
  const connector = sourceWith(async function* () {
    yield { value };
    setImmediate(() => {
      hasRun = true;
    });
    yield numbers(100).map(() => ({ value }));
  });
  const json = { 'value.converter': 'JsonConverter', 'value.converter.schemas.enable': 'false' };
  await (await fixture.worker(connector)).start({ ...configOf('busy'), ...json });
  await eventually(async () => expect(await fixture.values('busy')).toHaveLength(101));
  expect((await fixture.values('busy')).at(-1)).toBe('{"hasRun":true}');
});

it('skips no record when errors.retry.timeout elapses during an outage of the registry', async () => {
  await using registry = createServer((_, response) => response.writeHead(503, { connection: 'close' }).end());
  await once(registry.listen(0, '127.0.0.1'), 'listening');
  const test = await fixture.worker(sourceOf(['a']));
  const task = await test.start({
    ...configOf('impatient'),
    'value.converter': 'AvroConverter',
    'value.converter.schema.registry.url': `http://127.0.0.1:${(registry.address() as AddressInfo).port}`,
    'errors.retry.timeout': '0',
    'errors.tolerance': 'all',
  });
  await eventually(() => expect(task.status()?.trace).toContain('RetriableError'));
  await task.stop();
  expect(await offsetsOf(test, configOf('impatient'))).toEqual([]);
});
