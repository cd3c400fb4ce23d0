// Generates a backlog with a run of records that are far ahead, and that a filter drops. No other record may be late.
import { SeededRandom } from '@naru/runtime/simulated';
import { StreamsBuilder, type TimestampExtractor, windows } from '@naru/streams';
import { text, World } from './simulated-world.ts';

const minuteMs = 60_000;
export const keptCount = 120;

/** By how many minutes each record of a run is ahead. */
const shapes = {
  constant: () => 500,
  scattered: (_, random) => 2 + random.nextInt(5_000),
  'ascending like the other records': (index) => 2 + index,
  'ascending in large steps': (index) => 30 * (index + 1),
  descending: (index) => 10_000 - index,
} satisfies Record<string, (index: number, random: SeededRandom) => number>;

const clocks = {
  timestamps: undefined,
  'an extractor': ({ timestamp }) => timestamp,
  'a clamp': ({ timestamp }, partitionTime) => Math.max(timestamp, partitionTime),
  'a clamp with a tolerance': ({ timestamp }, partitionTime) => Math.max(timestamp, partitionTime - 5_000),
} satisfies Record<string, TimestampExtractor<string, string> | undefined>;

export interface RunCase {
  readonly seed: number;
  readonly shape: keyof typeof shapes;
  readonly clock: keyof typeof clocks;
  readonly length: number;
  readonly buffered: number;
}

/** Returns every shape with every clock. The seed chooses the rest. */
export function runCases(seed: number): RunCase[] {
  const random = new SeededRandom(`runs-${seed}`);
  return (Object.keys(shapes) as RunCase['shape'][]).flatMap((shape) =>
    (Object.keys(clocks) as RunCase['clock'][]).map((clock) => {
      const buffered = random.nextInt(5) === 0 ? 1_000 : 30;
      const length = random.nextInt(4) === 0 ? 1 : 1 + random.nextInt(7 * buffered);
      return { seed: random.nextInt(1_000_000), shape, clock, length, buffered };
    }),
  );
}

/** Each minute has two records in one topic, in any order. The run comes between those of one minute. */
function backlogOf({ seed, shape, length }: RunCase) {
  const random = new SeededRandom(`run-${seed}`);
  const at = (value: string, timestamp: number) => ({ key: 'key', value, timestamp });
  const backlog: Record<'a' | 'b', ReturnType<typeof at>[]> = { a: [], b: [] };
  const start = random.nextInt(keptCount / 2);
  for (let minute = 0; minute < keptCount / 2; minute++) {
    const records = backlog[random.nextInt(2) === 0 ? 'a' : 'b'];
    const kept = () => at(`${minute}`, minute * minuteMs + random.nextInt(minuteMs));
    records.push(kept());
    for (let i = 0; minute === start && i < length; i++)
      records.push(at('outlier', (minute + shapes[shape](i, random)) * minuteMs));
    records.push(kept());
  }
  return backlog;
}

/** Returns the number of records that are counted in the window of their own minute. */
export async function countedIn(given: RunCase): Promise<number> {
  const world = await World.start(['a', 'b', 'out'], given.seed);
  for (const [topic, records] of Object.entries(backlogOf(given))) await world.write(topic, ...records);
  const [builder, timestamp] = [new StreamsBuilder(), clocks[given.clock]];
  builder
    .stream(['a', 'b'], { ...text, ...(timestamp && { timestamp }) })
    .filter(({ value }) => value !== 'outlier')
    .groupByKey(text)
    .windowedBy(windows.tumbling({ size: minuteMs, grace: 0 }))
    .reduce((list, value) => `${list},${value}`)
    .toStream()
    .map(({ key, value }) => ({ key: `${key.window.start / minuteMs}`, value: String(value) }))
    .to('out', text);
  const options = { bufferedRecordsPerPartition: given.buffered, consumer: { maxPollRecords: given.buffered } };
  await world.run(() => builder.build(), options);
  await world.settle();
  const results = new Map((await world.records('out')).map(({ key, value }) => [key, String(value).split(',')]));
  return [...results].flatMap(([minute, values]) => values.filter((value) => value === minute)).length;
}
