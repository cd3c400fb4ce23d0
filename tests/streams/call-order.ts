// Generates applications whose functions have state, and a backlog in several topics of one task. A plain merge of the
// topics gives the expected calls and results.
import { SeededRandom } from '@naru/runtime/simulated';
import { type KStream, StreamsBuilder, type Topology, windows } from '@naru/streams';
import { text, World } from './simulated-world.ts';

type Text = KStream<string, string>;
/** Returns the new value, or undefined to drop the record. A value begins with an id and a time. */
type Step = (value: string) => string | undefined;

const [sizeMs, graceMs] = [10_000, 10_000];
const topics = ['in-0', 'in-1', 'in-2'];
const inputs = ['ordered', 'disorder within the grace period', 'outliers'] as const;
const clocks = ['timestamps', 'an extractor', 'an asynchronous deserializer'] as const;
const timeOf = (value: string): number => Number(value.split(' ')[1]);
const windowOf = (timestamp: number): number => timestamp - (timestamp % sizeMs);

const steps = {
  'drop outliers': () => (value) => (value.startsWith('outlier') ? undefined : value),
  'drop repetitions': () => {
    const seen = new Set<unknown>();
    return (value) => (seen.size < seen.add(value.split(' ')[0]).size ? value : undefined);
  },
  'drop every fourth': () => {
    let count = 0;
    return (value) => (++count % 4 === 0 ? undefined : value);
  },
  number: () => {
    let count = 0;
    return (value) => `${value} ${count++}`;
  },
} satisfies Record<string, () => Step>;

const sequels = {
  'a window': (stream) => stream,
  'a repartition': (stream) => stream.selectKey(() => 'all'),
  'a table': (stream, builder) => stream.leftJoin(builder.table('rows', text), (value) => value),
  'concurrent calls': (stream) => stream.mapValues(async (value) => value, { concurrency: 4 }),
} satisfies Record<string, (stream: Text, builder: StreamsBuilder) => Text>;

export interface OrderCase {
  readonly seed: number;
  readonly input: (typeof inputs)[number];
  readonly clock: (typeof clocks)[number];
  readonly source: 'names' | 'a merge' | 'a merge with concurrent calls';
  readonly steps: readonly (keyof typeof steps)[];
  readonly sequel: keyof typeof sequels;
  /** How many records are fetched at a time. */
  readonly fetched: number;
}

export interface Outcome {
  /** The calls of the steps, except those for outliers. */
  readonly calls: string[];
  /** The values in each window, in the order of their arrival. */
  readonly results: Record<string, string>;
}

/** Returns every input with every clock. The seed chooses the rest. */
export function orderCases(seed: number): OrderCase[] {
  const random = new SeededRandom(`order-${seed}`);
  const pick = <const T>(items: readonly T[]): T => items[random.nextInt(items.length)] as T;
  const step = (): keyof typeof steps => pick(['drop repetitions', 'drop every fourth', 'number']);
  return inputs.flatMap((input) =>
    clocks.map((clock) => ({
      seed: random.nextInt(1_000_000),
      input,
      clock,
      source: pick(['names', 'a merge', input === 'outliers' ? 'names' : 'a merge with concurrent calls']),
      steps: [input === 'outliers' ? 'drop outliers' : step(), step(), step(), 'drop repetitions'],
      sequel: pick(Object.keys(sequels) as OrderCase['sequel'][]),
      fetched: pick([4, 1_000]),
    })),
  );
}

/** Returns the values of each topic. No two times are equal, and ids recur in other topics. */
function backlogOf({ seed, input }: OrderCase): string[][] {
  const random = new SeededRandom(`backlog-${seed}`);
  const backlog = topics.map((): string[] => []);
  for (let i = 0, nowMs = graceMs; i < 80; i++) {
    const values = backlog[random.nextInt(topics.length)] as string[];
    nowMs += 100 * random.nextInt(random.nextInt(5) === 0 ? 400 : 20);
    const delayMs = input === 'disorder within the grace period' ? 100 * random.nextInt(graceMs / 100) : 0;
    if (input === 'outliers' && random.nextInt(6) === 0)
      values.push(...Array(1 + random.nextInt(3)).fill(`outlier ${nowMs + 600_000}`));
    values.push(`${i - random.nextInt(4)} ${nowMs - delayMs + i}`);
  }
  return backlog;
}

function recordingSteps(given: OrderCase, calls: string[]): Step[] {
  return given.steps.map((name, index) => {
    const step = steps[name]();
    return (value) => {
      if (!value.startsWith('outlier')) calls.push(`${index}: ${value}`);
      return step(value);
    };
  });
}

function topologyOf(given: OrderCase, calls: string[]): Topology {
  const builder = new StreamsBuilder();
  const late = { ...text.value, deserialize: async (bytes: Uint8Array | null) => String(bytes) };
  const read = (names: string[]): Text =>
    builder.stream<string, string>(names, {
      key: text.key,
      value: given.clock === 'an asynchronous deserializer' ? late : text.value,
      ...(given.clock !== 'timestamps' && { timestamp: ({ value }) => timeOf(value) }),
    });
  let stream = read(given.source === 'names' ? topics : topics.slice(1));
  if (given.source === 'a merge with concurrent calls') stream = sequels['concurrent calls'](stream);
  if (given.source !== 'names') stream = stream.merge(read(topics.slice(0, 1)));
  for (const [index, step] of recordingSteps(given, calls).entries()) {
    if (given.steps[index] === 'number') stream = stream.mapValues((value) => step(value) as string);
    else stream = stream.filter(({ value }) => step(value) !== undefined);
  }
  sequels[given.sequel](stream, builder)
    .groupByKey(text)
    .windowedBy(windows.tumbling({ size: sizeMs, grace: graceMs }))
    .reduce((list, value) => `${list}, ${value}`)
    .toStream()
    .map(({ key, value }) => ({ key: `${key.window.start}`, value: String(value) }))
    .to('out', text);
  return builder.build();
}

/** Runs a case on a simulated cluster. */
export async function outcomeOf(given: OrderCase): Promise<Outcome> {
  const [world, calls] = [await World.start(['out', 'rows', ...topics], given.seed), [] as string[]];
  const timestampOf = (value: string): number => (given.clock === 'timestamps' ? timeOf(value) : 0);
  for (const [index, values] of backlogOf(given).entries())
    await world.write(`in-${index}`, ...values.map((value) => ({ key: 'key', value, timestamp: timestampOf(value) })));
  const options = { consumer: { maxPollRecords: given.fetched } };
  await world.run(() => topologyOf(given, calls), options);
  await world.settle();
  return { calls, results: Object.fromEntries((await world.records('out')).map(({ key, value }) => [key, value])) };
}

export function expectedOf(given: OrderCase): Outcome {
  const { calls, results }: Outcome = { calls: [], results: {} };
  const chain = recordingSteps(given, calls);
  let rest = backlogOf(given).map((values) => values.filter((value) => !value.startsWith('outlier')));
  for (; rest.length > 0; rest = rest.filter((values) => values.length > 0)) {
    const first = rest.sort(([a = ''], [b = '']) => timeOf(a) - timeOf(b))[0]?.shift();
    const value = chain.reduce((current, step) => current && step(current), first);
    if (value === undefined) continue;
    const window = windowOf(timeOf(value));
    results[window] = window in results ? `${results[window]}, ${value}` : value;
  }
  return { calls, results };
}
