import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ConfigError, TransactionalIdAuthorizationError } from '@naru/client';
import { sleep } from '@naru/runtime';
import type { SimulatedNode } from '@naru/runtime/simulated';
import { type KStream, Streams, type StreamsBuilder, stores } from '@naru/streams';
import { expect, test } from 'vitest';
import { Acls, everythingBut } from '../simulation/access/acls.ts';
import { BlockingProcess } from '../simulation/applications/blocking-process.ts';
import { defaults, text, topologyOf, World } from './simulated-world.ts';

const records = (count: number, partition = 0) =>
  Array.from({ length: count }, (_, i) => ({ key: `k${partition}`, value: `${i}`, partition }));
const count = (stream: KStream<string, string>) =>
  stream.groupByKey().count({ store: 'counts' }).toStream().mapValues(String).to('out', text);
const counting = () => topologyOf((builder) => count(builder.stream('in', text)));
const copying = () => topologyOf((builder) => builder.stream('in', text).to('out', text));
const last = async (world: World) => (await world.read('out')).at(-1);

test.each([
  ['stateless', copying, 10],
  ['stateful', counting, 1],
])('a %s application does not see the records of an aborted transaction', async (_, build, results) => {
  const world = await World.start(['in', 'out']);
  const producer = world.client.producer({ ...text, transactionalId: 'writer' });
  const write = async (): Promise<void> => {
    await producer.initTransactions();
    for (const size of [30, 10, 30]) {
      await producer.beginTransaction();
      await producer.sendMany(records(size).map((one) => ({ ...one, topic: 'in' })));
      await (size === 10 ? producer.commitTransaction() : producer.abortTransaction());
    }
  };
  await world.sim.complete(write());
  await world.run(build, defaults);
  await world.settle();
  expect(await world.read('out')).toHaveLength(results);
  expect(await last(world)).toBe(results === 1 ? 'k0=10' : 'k0=9');
});

test.each<[string, (stream: KStream<string, string>) => unknown]>([
  ['a logged store', count],
  [
    'a store without a changelog after a repartition topic',
    (stream) =>
      stream.repartition(text).groupByKey().count({ logging: false }).toStream().mapValues(String).to('out', text),
  ],
])('an exception does not make %s count twice', async (_, declare) => {
  const world = await World.start(['in', 'out']);
  let failures = 1;
  const failing = ({ value }: { value: string }) => (value === 'last' && failures-- > 0 ? expect.unreachable() : 0);
  const build = () => topologyOf((builder) => declare(builder.stream('in', text).peek(failing)));
  using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-state-'));
  const options = { ...defaults, stateDir: directory.path };
  const first = await world.run(build, options);
  await world.write('in', ...records(1_000));
  await world.write('in', { key: 'k0', value: 'last', partition: 0 });
  await world.sim.runUntil(() => first.app.state === 'failed');
  const { app } = await world.run(build, options);
  await world.sim.runFor(2_000);
  await world.sim.complete(app.close());
  expect(await last(world)).toBe('k0=1001');
});

test('a record that fails after a deduplicating processor is delivered after the restart', async () => {
  const world = await World.start(['in']);
  const [seen, delivered] = [stores.keyValue('seen', text), new Set<string>()];
  let failures = 1;
  const run = () =>
    world.run(
      ({ runtime }) =>
        topologyOf((builder) =>
          builder
            .stream('in', text)
            .processValues<string, [typeof seen]>(
              ({ store, forward }) => ({ process: (one) => store(seen).putIfAbsent(one.value, '') ?? forward(one) }),
              { stores: [seen] },
            )
            .forEach(async ({ value }) => {
              await sleep(runtime.timers, 30);
              if (value === '50' && failures-- > 0) throw new Error('down');
              delivered.add(value);
            }),
        ),
      defaults,
    );
  const first = await run();
  await world.write('in', ...records(100));
  await world.sim.runUntil(() => first.app.state === 'failed');
  await run();
  await world.settle();
  expect(delivered.size).toBe(100);
});

test('without the permission for transactions, only a stateful application with the default fails', async () => {
  const authorizer = { 'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer' };
  const world = await World.start([], 1, 1, authorizer);
  const missing = [
    { operation: 'write', type: 'transactional-id' },
    { operation: 'describe-configs', type: 'topic' },
  ] as const;
  await (await Acls.create(world.cluster)).set(everythingBut(missing));
  for (const topic of ['in', 'out']) await world.cluster.createTopic(topic, 2, 1);
  const error = await world.run(counting, defaults).catch((thrown) => thrown);
  expect(error).toBeInstanceOf(TransactionalIdAuthorizationError);
  expect(error.message).toMatch(/grant Write on the transactional ids with the prefix 'app-'.*'at_least_once'/);
  await world.run(counting, { processingGuarantee: 'at_least_once' });
  await world.run(copying, { ...defaults, applicationId: 'copy' });
});

test('a cluster that is too small for transactions fails the start', async () => {
  const world = await World.start(['in', 'out'], 1, 1, { 'transaction.state.log.replication.factor': 3 });
  const instance = world.launch(counting, defaults);
  await world.sim.runFor(70_000);
  expect(String(instance.failure)).toMatch(/1 of the 3 brokers.*replication.factor.*'at_least_once'/);
});

test.each([{ producer: { enableIdempotence: false } }, { consumer: { isolationLevel: 'read_uncommitted' } }] as const)(
  '%j is refused only together with the default for stores',
  (settings) => {
    const options = { applicationId: 'app', bootstrapServers: 'localhost:1', ...settings };
    expect(() => new Streams(counting(), options)).toThrow(ConfigError);
    expect(() => new Streams(counting(), options)).toThrow(/remove the setting, or set processingGuarantee/);
    new Streams(counting(), { ...options, processingGuarantee: 'at_least_once' });
    new Streams(copying(), options);
  },
);

test('a long commitInterval does not hold back the results of the default guarantee', async () => {
  const world = await World.start(['in', 'out']);
  await world.run(counting, { ...defaults, commitInterval: '1h' });
  await world.write('in', ...records(3));
  expect(await last(world)).toBe('k0=3');
});

test('a backlog is committed in few transactions, and later records without delay', async () => {
  const world = await World.start(['in', 'out']);
  await world.write('in', ...records(2_000));
  const process = new BlockingProcess(world.sim, 'busy');
  const declare = (builder: StreamsBuilder) => count(builder.stream('in', text).peek(() => process.block(5)));
  await world.run(() => topologyOf(declare), { ...defaults, runtime: process.runtime });
  await world.settle();
  // The cache emits the count once for each commit, and the backlog lasts for 100 of the usual intervals.
  expect((await world.read('out')).length).toBeLessThan(30);
  await world.write('in', ...records(1));
  expect(await last(world)).toBe('k0=2001');
});

test('a backlog does not flush a large cache because an earlier commit was quick', async () => {
  const world = await World.start(['in', 'out']);
  const keyOf = (i: number): string => String(i % 500).padStart(1_000, 'k');
  await world.write('in', ...records(3_000).map((record, i) => ({ ...record, key: keyOf(i) })));
  const process = new BlockingProcess(world.sim, 'busy');
  const declare = (builder: StreamsBuilder) => count(builder.stream('in', text).peek(() => process.block(0.5)));
  await world.run(() => topologyOf(declare), { ...defaults, runtime: process.runtime });
  await world.settle();
  expect((await world.read('out')).length).toBeLessThan(675);
});

/** Copies each record before the slow function, so that a transaction is open during the call. */
const slowly = (call: (value: string) => unknown) => (builder: StreamsBuilder) => {
  const stream = builder.stream('in', text);
  stream.to('copy', text);
  count(stream.peek(({ value }) => call(value)));
};

test.each([900_000, 25_000])('a call may block for longer than a transaction, with a limit of %i ms', async (limit) => {
  const world = await World.start(['in', 'copy', 'out'], 1, 1, { 'transaction.max.timeout.ms': limit });
  await world.write('in', ...records(6));
  const process = new BlockingProcess(world.sim, 'slow');
  const declare = slowly((value) => process.block(value === '4' ? 15_000 : 11));
  await world.run(() => topologyOf(declare), { ...defaults, runtime: process.runtime, consumer: {} });
  await world.sim.runFor(120_000);
  expect(await last(world)).toBe('k0=6');
  expect(await world.read('copy')).toHaveLength(6);
});

test('a promise may outlast a transaction, and does not hold up the other tasks until it settles', async () => {
  const world = await World.start(['in', 'copy', 'out']);
  const build = ({ runtime }: SimulatedNode) =>
    topologyOf(slowly((value) => (value === 'slow' ? sleep(runtime.timers, 60_000) : undefined)));
  await world.run(build, defaults);
  const producer = world.client.producer({ ...text, lingerMs: 0 });
  // Some of these arrive within one commit interval.
  for (const value of ['a', 'b', 'c', 'slow']) {
    await world.sim.complete(producer.send({ topic: 'in', key: 'k0', value, partition: 0 }));
    await world.sim.runFor(5);
  }
  await world.write('in', ...records(2, 1));
  await world.sim.runFor(15_000);
  expect(await world.read('out')).toContain('k1=2');
  await world.sim.runFor(70_000);
  expect(await world.read('out')).toContain('k0=4');
  expect(await world.read('copy')).toHaveLength(6);
});
