import { once } from 'node:events';
import { expect, it } from 'vitest';
import {
  RetriableError,
  type SinkContext,
  type SinkTask,
  sink,
  type TargetOffset,
} from '../../../services/connect/src/index.ts';
import { eventually, Fixture, numbers, offsetsOf } from './fixture.ts';

const fixture = new Fixture();
const json = { 'value.converter': 'JsonConverter', 'value.converter.schemas.enable': 'false' };
const sinkWith = (start: (context: SinkContext<unknown>) => SinkTask) =>
  sink({ config: { size: { type: 'int', withoutEffect: 'it adapts' } }, start });
const into = (values: unknown[]): SinkTask => ({ put: (records) => void values.push(...records.map((r) => r.value)) });

it('keeps its position before a poison record, and continues where an operator sets it', async () => {
  const values: unknown[] = [];
  const test = await fixture.worker(sinkWith(() => into(values)));
  const config = { ...(await fixture.sinkOf('poison', ['1', '{', '3'])), ...json, 'errors.restart.max': '1' };
  const task = await test.start({ ...config, colour: 'red', size: '1' });
  await eventually(() => expect(task.status()?.state).toBe('FAILED'));
  expect(task.statuses.map(({ state }) => state)).toEqual(['RUNNING', 'RESTARTING', 'FAILED']);
  expect(task.status()?.trace).toContain('the record at offset 1 of poison-0 failed in VALUE_CONVERTER');
  expect(test.logs()).toContain('"settings":["colour","size (it adapts)"]');
  expect(await offsetsOf(test, config)).toEqual([1]);

  const partition = { kafka_topic: 'poison', kafka_partition: 0 };
  await expect(test.worker.alterOffsets(config, [{ partition, offset: {} }])).rejects.toThrow('kafka_offset');
  await test.worker.alterOffsets(config, [{ partition, offset: { kafka_offset: 2 } }]);
  const next = await test.start(config);
  await eventually(() => expect(values).toEqual([1, 3]));
  await next.stop();
  await test.worker.alterOffsets(config, 'reset');
  expect(await offsetsOf(test, config)).toEqual([]);
});

it('writes each skipped record once to the dead letter queue, and counts it', async () => {
  let calls = 0;
  const test = await fixture.worker(
    sinkWith(({ errors }) => ({
      put(records) {
        for (const record of records) if (record.value === 3) errors.report(record, new Error('no sesame'));
        if (calls++ === 0) throw new RetriableError('busy');
      },
    })),
  );
  const config = {
    ...(await fixture.sinkOf('tolerant', ['1', '{', '3', '4'])),
    ...json,
    password: 'sesame',
    'errors.tolerance': 'all',
    'errors.deadletterqueue.topic.name': 'dead',
    'errors.deadletterqueue.context.headers.enable': 'true',
  };
  await test.start(config);
  await eventually(async () => expect(await offsetsOf(test, config)).toEqual([4]));
  const letters = (await fixture.records('dead')).map(({ value, headers }) => ({
    value: String(value),
    ...Object.fromEntries(headers.map(([name, text]) => [name.replace('__connect.errors.', ''), String(text)])),
  }));
  expect(letters).toMatchObject([
    { value: '{', topic: 'tolerant', offset: '1', stage: 'VALUE_CONVERTER' },
    { value: '3', offset: '2', stage: 'TASK_PUT', 'exception.message': 'no [hidden]' },
  ]);
  for (const [name, count] of Object.entries({ records_read: 4, records_skipped: 2, dead_letters: 2, retries: 1 })) {
    expect(test.metrics.format()).toContain(
      `naru_connect_task_${name}_total{connector="tolerant",task="0"} ${count}\n`,
    );
  }
});

it.each(['classic', 'consumer'])('loses nothing if a %s group rebalances during an outage', async (protocol) => {
  const values: string[] = [];
  const failing = new Set<number>();
  const connector = sinkWith(({ task }) => ({
    put(records) {
      if (failing.add(task).size < 2) throw new RetriableError('the target is down');
      return into(values).put(records);
    },
  }));
  const test = await fixture.worker(connector, { 'consumer.group.protocol': protocol });
  const config = { ...(await fixture.sinkOf(protocol, numbers(2_000), 2)), 'tasks.max': '2' };
  const first = await test.start(config);
  await eventually(() => expect(first.status()).toMatchObject({ state: 'RUNNING', trace: expect.any(String) }));
  await test.start(config, { task: 1 });
  await eventually(async () => expect(await offsetsOf(test, config)).toEqual([1_000, 1_000]));
  const byPartition = (all: string[]) => Object.groupBy(all, (value) => Number(value) % 2);
  expect(byPartition(values)).toEqual(byPartition(numbers(2_000)));
  expect(first.status()).toEqual({ state: 'RUNNING' });
});

it('reads its batch again after it was removed from the group during an outage', async () => {
  const values: unknown[] = [];
  let opened = 0;
  const put: SinkTask['put'] = (all) =>
    opened < 2 ? Promise.reject(new RetriableError('down')) : into(values).put(all);
  const test = await fixture.worker(sinkWith(() => ({ put, open: () => void opened++ })));
  const task = await test.start(await fixture.sinkOf('lost', numbers(3)));
  await eventually(() => expect(task.status()?.trace).toContain('down'));
  await fixture.cluster.expireMembers('connect-lost');
  await eventually(() => expect(values).toEqual(numbers(3)));
  expect(task.statuses.map(({ state }) => state)).not.toContain('RESTARTING');
});

it('restarts with the records of a failed flush', async () => {
  const stored: unknown[] = [];
  let flushes = 0;
  const connector = sinkWith(() => {
    const buffer: unknown[] = [];
    const flush = (): void => {
      const taken = buffer.splice(0);
      if (flushes++ === 0) throw new Error('the disk is full');
      stored.push(...taken);
    };
    return { ...into(buffer), flush };
  });
  const task = await (await fixture.worker(connector)).start(await fixture.sinkOf('buffered', numbers(3)));
  await eventually(() => expect(stored).toEqual(numbers(3)));
  // The task reports its recovery after the flush has returned.
  await eventually(() => expect(task.statuses.map(({ state }) => state)).toEqual(['RUNNING', 'RESTARTING', 'RUNNING']));
});

it.runIf(process.platform === 'linux')('commits nothing if the disk of FileStreamSink is full', async () => {
  const test = await fixture.worker();
  const config = {
    ...(await fixture.sinkOf('full', numbers(3))),
    'connector.class': 'FileStreamSink',
    file: '/dev/full',
  };
  const task = await test.start(config);
  await eventually(() => expect(task.status()?.trace).toContain('ENOSPC'));
  expect((await offsetsOf(test, config))[0] ?? 0).toBe(0);
});

it('starts at the offset of the target, and counts restarts that only commit that offset', async () => {
  const connector = sinkWith(() => ({
    open: (partitions) => partitions.map((partition) => ({ ...partition, offset: 2n })),
    put: ([first]) => Promise.reject(new Error(`refused ${first?.value}`)),
  }));
  const config = { ...(await fixture.sinkOf('positioned', numbers(3))), 'errors.restart.max': '1' };
  const task = await (await fixture.worker(connector)).start(config);
  await eventually(() => expect(task.status()?.state).toBe('FAILED'));
  expect(task.status()?.trace).toContain('refused 2');
});

it('does not commit the records of a call that was aborted', async () => {
  const called = Promise.withResolvers<void>();
  const connector = sinkWith(({ signal }) => ({
    async put() {
      called.resolve();
      await once(signal, 'abort');
    },
  }));
  const test = await fixture.worker(connector, { 'task.shutdown.graceful.timeout.ms': '500' });
  const config = await fixture.sinkOf('aborted', numbers(3));
  const task = await test.start(config);
  await called.promise;
  await task.stop();
  expect(await offsetsOf(test, config)).toEqual([0]);
});

it('commits when it is paused, and receives nothing until it is resumed', async () => {
  const values: unknown[] = [];
  const test = await fixture.worker(
    sinkWith(() => into(values)),
    { 'offset.flush.interval.ms': '600000' },
  );
  const config = await fixture.sinkOf('paused', ['a']);
  const task = await test.start(config);
  await eventually(() => expect(values).toEqual(['a']));
  task.setPaused(true);
  await fixture.write('paused', ['b']);
  await eventually(async () => expect(await offsetsOf(test, config)).toEqual([1]));
  expect([task.status()?.state, task.topics, values]).toEqual(['PAUSED', ['paused'], ['a']]);
  task.setPaused(false);
  await eventually(() => expect(values).toEqual(['a', 'b']));
});

it('does not apply the offset of the target to a topic that is created again while the task runs', async () => {
  const values: unknown[] = [];
  let stored: TargetOffset[] | undefined;
  const connector = sinkWith(() => ({
    ...into(values),
    open(partitions) {
      stored ??= partitions.map((partition) => ({ ...partition, offset: 1n }));
      return stored;
    },
  }));
  const task = await (await fixture.worker(connector)).start(await fixture.sinkOf('again', [...'abc']));
  await eventually(() => expect(values).toEqual([...'bc']));
  await fixture.cluster.client.admin().deleteTopics(['again']).orThrow();
  await fixture.sinkOf('again', numbers(8));
  await eventually(() => expect(task.status()?.trace).toContain('the target has again-0 up to offset 1'));
  expect(values).toEqual([...'bc']);
});
