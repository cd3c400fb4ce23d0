import fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Awaitable, StreamsBuilder, serdes, stores, type Topology, TopologyTestDriver } from '../index.ts';
import { memoryStorage } from '../stores/engine/memory-storage.ts';
import { stateOf } from './state-of.ts';
import { StreamTask } from './stream-task.ts';

const text = { key: serdes.string(), value: serdes.string() };

type Later = <T>(result: () => T) => Awaitable<T>;
type Input = readonly [topic: string, key: string, value: string];

/** Asynchronous functions in sequence, in branches that merge, before and after state, and in a punctuation. */
function tangled(later: Later, concurrency: number): Topology {
  const builder = new StreamsBuilder();
  const table = builder.table('table', text);
  const joined = builder.stream('stream', text).leftJoin(table, (value, row) => `${value}+${row}`);
  const checked = (value: string): string[] => (value.startsWith('bad') ? JSON.parse(value) : [value, `${value}'`]);
  joined
    .flatMapValues((value) => later(() => checked(value)), { concurrency })
    .filter(({ timestamp }) => later(() => timestamp % 4 !== 0), { concurrency })
    .merge(joined)
    .leftJoin(table, (value, row) => `${value}+${row}`)
    .process<string, string, [typeof last]>(
      (context) => {
        context.schedule(7, 'stream-time', (timestamp) =>
          later(() =>
            context.forward({ key: 'tick', value: `${context.store('last').get('a')}`, timestamp, headers: [] }),
          ),
        );
        return {
          process: (record) =>
            later(() => {
              const seen = `${context.store('last').get(record.key)} ${context.streamTime()} ${context.origin()?.offset}`;
              context.store('last').put(record.key, record.value);
              context.forward({ ...record, value: seen });
            }),
        };
      },
      { stores: [last] },
    )
    .mapValues((value) => later(() => value.toUpperCase()), { concurrency })
    .to('out', text);
  joined.to('copy', text);
  return builder.build();
}

const last = stores.keyValue('last', text);

/** Runs a task. `choices` determine which calls are asynchronous, and the order in which they complete. */
async function play(build: (later: Later) => Topology, inputs: readonly Input[], choices: readonly number[]) {
  const open: (() => void)[] = [];
  let [drawn, openMax] = [0, 0];
  const draw = (): number => choices[drawn++ % choices.length] ?? 0;
  const topology = build((result) =>
    draw() === 0 ? result() : new Promise<void>((end) => open.push(end)).then(result),
  );
  const written: Record<string, string[]> = {};
  const task = new StreamTask({
    topology,
    nodes: topology.nodes,
    state: stateOf(topology, topology.nodes, { applicationId: 'app', storage: memoryStorage(), isCaching: false }),
    host: {
      applicationId: 'app',
      taskId: '0_0',
      handlers: { deadLetter: 'dead' },
      send: ({ topic, key, value, timestamp }) => {
        written[topic] = [...(written[topic] ?? []), `${key}=${value}@${timestamp}`];
      },
      globalStore: () => undefined,
      now: () => 0,
      wake: () => {},
      warn: () => {},
    },
  });
  for (const [timestamp, [topic, key, value]] of inputs.entries()) {
    const place = { topic, partition: 0, offset: BigInt(timestamp) };
    task.add({ ...place, key: Buffer.from(key), value: Buffer.from(value), timestamp, headers: [] });
  }
  for (;;) {
    task.advance();
    while (task.processNext());
    if (!task.isBusy) return { written, openMax };
    expect(open.length, 'a busy task waits for a promise').toBeGreaterThan(0);
    openMax = Math.max(openMax, open.length);
    open.splice(draw() % open.length, 1)[0]?.();
    for (let hops = 0; hops < 5; hops++) await undefined;
  }
}

test('results are those of synchronous functions, in whatever order promises settle', async () => {
  const input = fc.tuple(
    fc.constantFrom('stream', 'stream', 'stream', 'table'),
    fc.constantFrom('a', 'b'),
    fc.constantFrom('x', 'y', 'z', 'bad'),
  );
  const inputs = fc.array(input, { minLength: 5, maxLength: 25 });
  await fc.assert(
    fc.asyncProperty(
      inputs,
      fc.array(fc.nat(5), { minLength: 7 }),
      fc.constantFrom(1, 2, 8),
      async (records, choices, calls) => {
        const build = (later: Later): Topology => tangled(later, calls);
        expect((await play(build, records, choices)).written).toEqual((await play(build, records, [0])).written);
      },
    ),
    { numRuns: 200 },
  );
});

test.each([1, 32])('%i calls run concurrently, also after a join', async (concurrency) => {
  const build = (later: Later): Topology => {
    const builder = new StreamsBuilder();
    builder
      .stream('stream', text)
      .leftJoin(builder.table('table', text), (value) => value)
      .mapValues((value) => later(() => value), { concurrency })
      .to('out', text);
    return builder.build();
  };
  const inputs = Array.from({ length: 100 }, (_, index): Input => ['stream', 'a', `${index}`]);
  const { written, openMax } = await play(build, inputs, [3, 17, 32, 9]);
  expect(openMax).toBe(concurrency);
  expect(written.out).toEqual(inputs.map((_, index) => `a=${index}@${index}`));
});

test('the test driver waits for promises, also downstream of a cache, and throws their errors', async () => {
  const builder = new StreamsBuilder();
  builder
    .stream('in', text)
    .groupByKey()
    .count()
    .toStream()
    .mapValues(async (count) => (count === 3n ? Promise.reject(new Error('too many')) : `${count}`), { name: 'ask' })
    .to('out', text);
  using driver = new TopologyTestDriver(builder.build(), { cacheMaxBytes: 1_000 });
  const input = driver.createInputTopic('in', text);
  input.pipeInput({ key: 'a', value: '' }, { key: 'a', value: '' });
  await driver.settled();
  expect(driver.createOutputTopic('out', text).readRecords()).toMatchObject([{ value: '1' }, { value: '2' }]);
  input.pipeInput({ key: 'a', value: '' });
  await expect(driver.settled()).rejects.toThrow('ask: too many');
});
