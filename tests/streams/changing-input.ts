// Generates the life of ordered input while an application runs, and counts its events without Streams.
import { SeededRandom } from '@naru/runtime/simulated';
import { type KStream, StreamsBuilder, type StreamsOptions, type Topology, windows } from '@naru/streams';
import { type Instance, text, World } from './simulated-world.ts';

type Text = KStream<string, string>;

const [sizeMs, stepMs, transactionMs] = [1_000, 500, 4_000];
const users = ['ada', 'bo', 'cy', 'di', 'ed', 'flo'];
const rowOf = (_: string, row: string): string => row;
const byValue = (stream: Text): Text => stream.selectKey(({ value }) => value);

/** Each gives the user as the key. Partitions cannot be added to a topic that is joined or counted directly. */
const shapes = {
  'a repartition': { mayGrow: true, build: (events) => byValue(events) },
  'a repartition and a table': {
    mayGrow: true,
    build: (events, builder) => byValue(byValue(events).join(builder.table('rows', text), rowOf, text)),
  },
  'a table': { mayGrow: false, build: (events, builder) => byValue(events.join(builder.table('rows', text), rowOf)) },
  'no repartition': { mayGrow: false, build: (events) => events },
} satisfies Record<string, { mayGrow: boolean; build: (events: Text, builder: StreamsBuilder) => Text }>;

const changes = ['a topic', 'partitions', 'a deletion', 'a commit', 'an abort', 'a timeout'] as const;
type Change = (typeof changes)[number];

export interface LifeCase {
  readonly seed: number;
  readonly shape: keyof typeof shapes;
  /** Streams groups support no patterns. */
  readonly source: 'a pattern' | 'names' | 'a streams group';
  readonly instances: number;
  readonly processingGuarantee: 'at_least_once' | 'exactly_once_v2';
  readonly changes: readonly Change[];
}

/** Returns every shape with a pattern and with names. Each case has all changes that it allows, in a random order. */
export function lifeCases(seed: number): LifeCase[] {
  const random = new SeededRandom(`life-${seed}`);
  return (Object.keys(shapes) as LifeCase['shape'][]).flatMap((shape) =>
    (['a pattern', random.nextInt(2) === 0 ? 'names' : 'a streams group'] as const).map((source) => ({
      seed: random.nextInt(1_000_000),
      shape,
      source,
      instances: 1 + random.nextInt(2),
      processingGuarantee: random.nextInt(2) === 0 ? 'at_least_once' : 'exactly_once_v2',
      changes: changes
        .filter((change) => change !== 'partitions' || shapes[shape].mayGrow)
        .filter((change) => source === 'a pattern' || (change !== 'a topic' && change !== 'a deletion'))
        .map((change) => ({ change, rank: random.nextInt(1_000) }))
        .sort((a, b) => a.rank - b.rank)
        .map(({ change }) => change),
    })),
  );
}

function topologyOf({ shape, source }: LifeCase): Topology {
  const builder = new StreamsBuilder();
  const events = builder
    .stream(source === 'a pattern' ? /in-.*/ : ['in-0', 'in-1'], text)
    .mapValues((value) => value.toLowerCase())
    .filter(({ value }) => value !== 'outlier');
  shapes[shape]
    .build(events, builder)
    .groupByKey(text)
    .windowedBy(windows.tumbling({ size: sizeMs, grace: sizeMs }))
    .count({ caching: false })
    .toStream()
    .map(({ key, value }) => ({ key: `${key.key} ${key.window.start}`, value: String(value) }))
    .to('out', text);
  return builder.build();
}

/** One case on a simulated cluster. */
export class LifeRun {
  readonly world: World;
  readonly instances: Instance[] = [];
  /** The plain count of each user and window. */
  readonly expected: Record<string, number> = {};
  readonly #random: SeededRandom;
  readonly #topics = ['in-0', 'in-1'];
  #partitions = 2;
  #producer;

  static async start(given: LifeCase): Promise<LifeRun> {
    const world = await World.start(['out', 'rows', 'in-0', 'in-1', 'in-unused'], given.seed);
    const run = new LifeRun(world, given.seed);
    await world.write('rows', ...users.map((key) => ({ key, value: key })));
    const options: Partial<StreamsOptions> = {
      processingGuarantee: given.processingGuarantee,
      commitInterval: 200,
      groupProtocol: given.source === 'a streams group' ? 'streams' : 'classic',
      consumer: { isolationLevel: 'read_committed' },
    };
    const build = (): Topology => topologyOf(given);
    if (given.instances > 1) run.instances.push(world.launch(build, options));
    run.instances.push(await world.run(build, options));
    await run.write(1_000);
    return run;
  }

  private constructor(world: World, seed: number) {
    this.world = world;
    this.#random = new SeededRandom(`events-${seed}`);
    this.#producer = world.client.producer(text);
  }

  /** Writes events with the current time. Some are followed by records that are ten minutes ahead. */
  async write(durationMs: number): Promise<void> {
    for (let passedMs = 0; passedMs < durationMs; passedMs += stepMs) {
      const records = users.flatMap((user) => {
        const event = this.#event(this.#pick(this.#topics), user);
        const outlier = { ...event, value: 'OUTLIER', timestamp: event.timestamp + 600_000 };
        this.#count(event);
        return [event, ...(this.#random.nextInt(10) === 0 ? [outlier, outlier] : [])];
      });
      await this.world.sim.complete(this.#producer.sendMany(records));
      await this.world.sim.runFor(stepMs);
    }
  }

  /** Makes a change, and writes events during and after it. */
  async change(change: Change): Promise<void> {
    const { client, sim, cluster } = this.world;
    if (change === 'a topic') {
      await cluster.createTopic(`in-${this.#topics.length}`, this.#partitions, 1);
      this.#topics.push(`in-${this.#topics.length}`);
    } else if (change === 'partitions') {
      this.#partitions += 2;
      // The first topic gives new tasks, and the others give new partitions to those tasks.
      for (const topic of this.#topics) {
        await sim.complete(
          client
            .admin()
            .createPartitions([{ topic, count: this.#partitions }])
            .orThrow(),
        );
        this.#producer = client.producer(text);
        await this.write(3_000);
      }
    } else if (change === 'a deletion') await sim.complete(client.admin().deleteTopics(['in-unused']).orThrow());
    else {
      const end = await this.openTransaction(this.#pick(this.#topics), change === 'a timeout' ? transactionMs : 60_000);
      await this.write(transactionMs);
      if (change !== 'a timeout') await end(change === 'a commit');
    }
    await this.write(change === 'a topic' ? 3_000 : 1_000);
  }

  /** Another producer writes one event. The returned function ends its transaction. */
  async openTransaction(topic: string, transactionTimeoutMs = 60_000): Promise<(commits: boolean) => Promise<void>> {
    const { client, sim } = this.world;
    const transactionalId = `foreign-${this.#random.nextInt(1e9)}`;
    const producer = client.producer({ ...text, transactionalId, transactionTimeoutMs });
    await sim.complete(producer.initTransactions());
    const event = this.#event(topic, 'ada');
    producer.beginTransaction();
    await sim.complete(producer.send(event));
    return async (commits) => {
      await sim.complete(commits ? producer.commitTransaction() : producer.abortTransaction());
      if (commits && topic !== 'rows') this.#count(event);
    };
  }

  /** Returns the last count of each user and window so far. */
  async results(): Promise<Record<string, number>> {
    for (const { failure } of this.instances) if (failure !== undefined) throw failure;
    return Object.fromEntries((await this.world.records('out')).map(({ key, value }) => [key, Number(value)]));
  }

  #event(topic: string, user: string) {
    return { topic, key: user, value: user, timestamp: Math.floor(this.world.cluster.client.runtime.clock.wallMs()) };
  }

  #pick(names: readonly string[]): string {
    return names[this.#random.nextInt(names.length)] as string;
  }

  #count({ key, timestamp }: { key: string; timestamp: number }): void {
    const name = `${key} ${timestamp - (timestamp % sizeMs)}`;
    this.expected[name] = (this.expected[name] ?? 0) + 1;
  }
}
