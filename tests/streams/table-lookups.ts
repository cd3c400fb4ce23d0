// Generates applications that look up a table before a repartition topic, and counts their events without Streams.
// The events are ordered, but the table has a clock of its own, and so have the records that the application discards.
import { SeededRandom } from '@naru/runtime/simulated';
import type * as naru from '@naru/streams';
import { type Instance, text, World } from './simulated-world.ts';

export type Library = typeof naru;
type Text = naru.KStream<string, string>;
type Join = (events: Text, builder: naru.StreamsBuilder, count: (stream: Text) => void) => Text;

const [partitions, startMs, stepMs, sizeMs] = [4, 3_600_000, 500, 10_000];
const joined = (event: string, row: string | null): string => `${event} ${row}`;
const rekeyed = (stream: Text): Text => stream.selectKey(({ key }) => key);
const tableOf = (builder: naru.StreamsBuilder): naru.KTable<string, string> => builder.table('rows', text);

const joins = {
  'a table': (events, builder) => events.join(tableOf(builder), joined),
  'a left join': (events, builder) => events.leftJoin(tableOf(builder), joined),
  'a global table': (events, builder) =>
    events.join(builder.globalTable('rows', text), joined, { foreignKey: ({ key }) => key }),
  'an aggregate': (events, builder) => {
    const grouped = builder.stream('rows', text).groupByKey(text);
    return events.join(
      grouped.reduce((_, row) => row),
      joined,
    );
  },
  'a repartitioned table': (events, builder) =>
    events.join(rekeyed(builder.stream('rows', text)).toTable(text), joined),
  'a repartitioned stream': (events, builder) => rekeyed(events).join(tableOf(builder), joined, text),
  'a table that is also counted': (events, builder, count) => {
    const table = tableOf(builder);
    count(table.toStream() as Text);
    return events.join(table, joined);
  },
  'a processor': (events, builder) =>
    events.join(tableOf(builder), joined).processValues<string>(({ forward }) => ({ process: (one) => forward(one) })),
} satisfies Record<string, Join>;

/** The time of the rows relative to the first event, and whether a filter drops some events that are far ahead. */
const clocks = {
  'older rows': { rowsMs: -1_200_000, hasOutliers: false },
  'newer rows': { rowsMs: 1_200_000, hasOutliers: false },
  'dropped outliers': { rowsMs: -1_000, hasOutliers: true },
};

export interface LookupCase {
  readonly seed: number;
  readonly join: keyof typeof joins;
  readonly clock: keyof typeof clocks;
  readonly repartitions: number;
  readonly instances: number;
  readonly maxTaskIdle: number;
  readonly processingGuarantee: 'at_least_once' | 'exactly_once_v2';
}

/** Returns every join with every clock. The seed chooses the rest. */
export function lookupCases(seed: number): LookupCase[] {
  const random = new SeededRandom(`lookups-${seed}`);
  return (Object.keys(joins) as LookupCase['join'][]).flatMap((join) =>
    (Object.keys(clocks) as LookupCase['clock'][]).map((clock) => ({
      seed: random.nextInt(1_000_000),
      join,
      clock,
      repartitions: 1 + random.nextInt(2),
      instances: 1 + random.nextInt(2),
      maxTaskIdle: random.nextInt(4) === 0 ? 500 : 0,
      processingGuarantee: random.nextInt(2) === 0 ? 'at_least_once' : 'exactly_once_v2',
    })),
  );
}

function topologyOf(
  { StreamsBuilder, windows }: Library,
  { join, repartitions }: LookupCase,
  onJoined: () => void,
): naru.Topology {
  const builder = new StreamsBuilder();
  const count = (stream: Text): void =>
    (repartitions === 1 ? stream : stream.selectKey(({ timestamp }) => `${timestamp % 7}`).repartition(text))
      .groupBy(({ value }) => value, text)
      .windowedBy(windows.tumbling({ size: sizeMs, grace: sizeMs }))
      .count({ caching: false })
      .toStream()
      .map(({ key, value }) => ({ key: `${key.key} ${key.window.start}`, value: String(value) }))
      .to('out', text);
  const events = builder.stream('events', text).filter(({ value }) => value !== 'outlier');
  count(joins[join](events, builder, count).peek(onJoined));
  return builder.build();
}

/** One case on a simulated cluster. */
export class LookupRun {
  readonly world: World;
  readonly instances: Instance[] = [];
  /** The plain count of each group and window. */
  readonly expected: Record<string, number> = {};
  readonly #given: LookupCase;
  readonly #random: SeededRandom;
  readonly #rows = new Map(Array.from({ length: 12 }, (_, i) => [`user${i}`, `region${i % 2}`]));
  #joined = 0;
  #timeMs = startMs;

  /** Resolves when instances of `library` have processed the table and the first events. */
  static async start(given: LookupCase, library: Library): Promise<LookupRun> {
    const run = new LookupRun(await World.start(['out'], given.seed), given);
    for (const topic of ['events', 'rows']) await run.world.cluster.createTopic(topic, partitions, 1);
    const rowsMs = startMs + clocks[given.clock].rowsMs;
    const rows = Array.from(run.#rows, ([key, value], i) => ({ key, value, timestamp: rowsMs + i }));
    if (given.join === 'a table that is also counted') for (const row of rows) run.#count(row.value, row.timestamp);
    await run.world.write('rows', ...rows);
    await run.launch(library);
    await run.results();
    await run.write(16);
    await run.results();
    return run;
  }

  private constructor(world: World, given: LookupCase) {
    this.world = world;
    this.#given = given;
    this.#random = new SeededRandom(`events-${given.seed}`);
  }

  async launch(library: Library, count = this.#given.instances): Promise<void> {
    const options: Partial<naru.StreamsOptions> = {
      processingGuarantee: this.#given.processingGuarantee,
      maxTaskIdle: this.#given.maxTaskIdle,
      commitInterval: 100,
      maxTimestampAhead: -1,
      producer: { transactionTimeoutMs: 2_000 },
    };
    const build = (): naru.Topology => topologyOf(library, this.#given, () => void this.#joined++);
    for (let left = count; left > 1; left--) this.instances.push(this.world.launch(build, options, library.Streams));
    this.instances.push(await this.world.run(build, options, library.Streams));
  }

  /** Closes the oldest instances. */
  async stop(count = this.instances.length): Promise<void> {
    await this.world.sim.complete(Promise.all(this.instances.splice(0, count).map(({ app }) => app.close())));
  }

  async write(count: number): Promise<void> {
    await this.world.write('events', ...this.#nextEvents(count));
  }

  /** Adds events, and closes instances while some of the events are in a repartition topic. */
  async leaveRecords(count: number, instances?: number): Promise<void> {
    const { client, sim } = this.world;
    const [producer, before] = [client.producer(text), this.#joined];
    const sent = producer.sendMany(this.#nextEvents(count).map((one) => ({ topic: 'events', ...one })));
    await sim.runUntil(() => this.#joined > before);
    await this.stop(instances);
    await sim.complete(sent.finally(() => producer.close()));
  }

  /** Some of the events have no row. */
  #nextEvents(count: number): { key: string; value: string; timestamp: number }[] {
    const { join, clock } = this.#given;
    return Array.from({ length: count }, (_, i) => {
      const key = `user${this.#random.nextInt(this.#rows.size + 2)}`;
      this.#timeMs += stepMs;
      if (clocks[clock].hasOutliers && i % 100 === 15)
        return { key, value: 'outlier', timestamp: this.#timeMs + 600_000 };
      const [value, row = null] = [`page${this.#random.nextInt(2)}`, this.#rows.get(key)];
      if (row !== null || join === 'a left join') this.#count(joined(value, row), this.#timeMs);
      return { key, value, timestamp: this.#timeMs };
    });
  }

  /** Returns the last count of each group and window, once all input is processed. */
  async results(): Promise<Record<string, number>> {
    await this.world.settle(this.#given.join === 'a global table' ? ['rows'] : []);
    return Object.fromEntries((await this.world.records('out')).map(({ key, value }) => [key, Number(value)]));
  }

  #count(group: string, timestamp: number): void {
    const key = `${group} ${timestamp - (timestamp % sizeMs)}`;
    this.expected[key] = (this.expected[key] ?? 0) + 1;
  }
}

/** Stops the instances of `before`, adds a backlog, and starts instances of `after`. */
export async function restartWithBacklog(given: LookupCase, before: Library, after = before): Promise<LookupRun> {
  const run = await LookupRun.start(given, before);
  await run.stop();
  await run.write(200);
  await run.launch(after);
  return run;
}
