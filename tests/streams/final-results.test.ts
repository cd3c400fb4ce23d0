import { type FlushSchedule, StreamsBuilder, TopologyTestDriver, windows } from '@naru/streams';
import { describe, expect, test } from 'vitest';
import { memoryStorage } from '../../services/streams/src/stores/engine/memory-storage.ts';
import { stateOf } from '../../services/streams/src/tasks/state-of.ts';
import { StreamTask } from '../../services/streams/src/tasks/stream-task.ts';
import type { TaskRecord } from '../../services/streams/src/tasks/task-host.ts';
import { recordOf, resultsOf, type Scenario, scenarios, topologyOf } from './final-results.ts';
import { World } from './simulated-world.ts';
import { texts } from './topologies-common.ts';

const windowJoin = scenarios['a join of two windowed counts has every window'];

function pipe(driver: TopologyTestDriver, inputs: readonly string[]): void {
  for (const record of inputs.map(recordOf)) driver.createInputTopic(record.topic, texts).pipeInput(record);
}

function read(driver: TopologyTestDriver): string[] {
  return driver
    .createOutputTopic('out', texts)
    .readRecords()
    .map(({ key, value }) => `${key}=${value}`);
}

describe.each<FlushSchedule | undefined>([undefined, 'on-read', { seed: 2 }])('with the flush schedule %j', (flush) => {
  test.each<[string, Scenario]>(Object.entries(scenarios))('%s', (_, scenario) => {
    using driver = new TopologyTestDriver(topologyOf(scenario), { flush });
    pipe(driver, scenario.inputs);
    expect(resultsOf(scenario, read(driver))).toEqual(scenario.expected);
    expect(driver.droppedRecords).toBe(0);
  });

  test('a joined table may lag by an hour, and the windows that it misses beyond that are logged', () => {
    const warnings: string[] = [];
    const logger = { warn: (_: object, message: string) => warnings.push(message) };
    using driver = new TopologyTestDriver(topologyOf(windowJoin), { flush, logger });
    pipe(driver, ['left a@0', 'left a@3600000', 'left a@7200000', 'right a@0', 'right a@3600000']);
    expect(read(driver)).toEqual(['a@3600000=1/1']);
    expect(warnings).toEqual([expect.stringContaining('has expired from the store lefts')]);
  });

  test('asynchronous functions around a join lose no window of several hours', async () => {
    const pause = async (): Promise<void> => {};
    const declare: Scenario['declare'] = (left, right) =>
      windowJoin.declare(left.peek(pause, { concurrency: 4 }), right).peek(pause);
    using driver = new TopologyTestDriver(topologyOf({ declare }), { flush });
    const times = Array.from({ length: 30 }, (_, i) => i * 600_000);
    pipe(
      driver,
      times.flatMap((time) => [`left a@${time}`, `right a@${time}`]),
    );
    await driver.settled();
    expect(read(driver)).toEqual(times.map((time) => `a@${time}=1/1`));
  });
});

test.each(['at_least_once', 'exactly_once_v2'] as const)(
  'a join of windows in a backlog, %s',
  async (processingGuarantee) => {
    const world = await World.start(['left', 'right', 'out']);
    await world.write('left', ...windowJoin.inputs.map(recordOf));
    const { warnings } = await world.run(() => topologyOf(windowJoin), { processingGuarantee });
    await world.sim.runFor(2_000);
    expect(resultsOf(windowJoin, await world.read('out')).toSorted()).toEqual(windowJoin.expected.toSorted());
    expect(warnings).toEqual([]);
  },
);

test.each([
  { topics: ['left', 'right'], activeMax: 3, standbyMax: 65 },
  { topics: ['left'], activeMax: 65, standbyMax: 1_445 },
])('a joined store deletes its segments, with records in $topics', ({ topics, activeMax, standbyMax }) => {
  const topology = topologyOf(windowJoin);
  const { nodes } = topology;
  const [active, standby] = [memoryStorage(), memoryStorage()];
  const [state, copy] = [active, standby].map((storage) =>
    stateOf(topology, nodes, { applicationId: 'app', storage, isCaching: true }),
  );
  const send = ({ kind, writer, key, value, timestamp }: TaskRecord) =>
    kind === 'change' && copy!.restore(writer, { key: key!, value, timestamp });
  const unused = { handlers: {}, now: () => 0, globalStore() {}, wake() {}, warn() {} };
  const host = { applicationId: 'app', taskId: '0_0', maxTimestampAhead: -1, send, ...unused };
  const task = new StreamTask({ topology, nodes, state: state!, host });
  const key = Buffer.from('a');
  for (let minute = 0; minute < 1_600; minute++)
    for (const topic of topics) {
      task.add({ topic, partition: 0, offset: 0n, key, value: key, timestamp: minute * 60_000, headers: [] });
      task.processNext();
    }
  expect(active.of('lefts').parts().length).toBeLessThanOrEqual(65);
  task.flush();
  expect(active.of('lefts').parts().length).toBeLessThanOrEqual(activeMax);
  expect(standby.of('lefts').parts().length).toBeLessThanOrEqual(standbyMax);
});

test("a count in sliding windows keeps its generated name, and has Java's name without options", () => {
  const storesOf = (options: object): string[] => {
    const builder = new StreamsBuilder();
    builder
      .stream('in', texts)
      .groupByKey(texts)
      .windowedBy(windows.sliding({ difference: 5, grace: 0 }))
      .count(options);
    return [...builder.build().stores.keys()];
  };
  expect(storesOf({ key: texts.key })).toEqual(['KSTREAM-AGGREGATE-STATE-STORE-0000000002']);
  expect(storesOf({})).toEqual(['KSTREAM-AGGREGATE-STATE-STORE-0000000001']);
});

describe('the flush schedule of the test driver', () => {
  const topology = topologyOf({ declare: (left) => left.groupByKey().count().toStream() });
  const countsWith = (flush: FlushSchedule, cacheMaxBytes?: number): string => {
    using driver = new TopologyTestDriver(topology, { flush, cacheMaxBytes });
    pipe(driver, Array(7).fill('left a@0'));
    return read(driver).join('').replaceAll('a=', '');
  };

  test('decides which updates are merged', () => {
    expect(countsWith('each-record')).toBe('1234567');
    expect(countsWith('on-read')).toBe('7');
    expect(countsWith('on-read', 1)).toBe('1234567');
    expect(countsWith({ every: 3 })).toBe('367');
  });

  test('varies with the seed, and repeats for the same seed', () => {
    const all = (): string[] => Array.from({ length: 20 }, (_, seed) => countsWith({ seed }));
    expect(all()).toEqual(all());
    expect(new Set(all()).size).toBeGreaterThan(5);
  });

  test.each(['never', 3, { every: 0 }, { seed: 0.5 }, { every: 1, seed: 1 }])('cannot be %j', (flush) => {
    expect(() => countsWith(flush as never)).toThrow("The option 'flush' of TopologyTestDriver must be");
  });
});

test('the cache still merges updates where no operator can tell', () => {
  using driver = new TopologyTestDriver(topologyOf(windowJoin), { flush: 'on-read' });
  pipe(driver, windowJoin.inputs);
  expect(read(driver)).toEqual(windowJoin.expected);
});
