// Times one case. Each side starts one application, which processes the inputs of all sizes in turn. An input counts
// from the moment at which the application can read it until all its effects are committed.
import type { Client, Producer, TopicPartition } from '@naru/client';
import { median } from '../../report.ts';
import { type Cost, repeated } from '../timing.ts';
import type { StreamsCase } from './cases.ts';
import { drawn, keyOf, lines, windowChanges, write } from './input.ts';
import type { Side } from './sides.ts';
import { storeName, windowMs } from './topologies.ts';

export interface Bench {
  readonly client: Client;
  /** Writes the inputs. */
  readonly transactional: Producer;
  readonly signals: Producer;
  readonly random: () => number;
  /** Multiplies the number of rounds. */
  readonly scale: number;
}

/** How often the input of each size is processed. The usual one has a further round as a warm-up. */
const rounds = [3, 2, 1];
/** An input of any size covers this much stream time, so a key has the same number of records in each window. */
const usualSpanMs = 2 * windowMs;
/** The transaction markers that an output topic may have. */
const markersMax = 100;

/** Returns the costs of each side by size. `inputs` is a new prefix for topics. */
export async function measure(
  bench: Bench,
  sides: readonly Side[],
  one: StreamsCase,
  { inputs, sizes }: { readonly inputs: string; readonly sizes: readonly number[] },
): Promise<Cost[][]> {
  const run = new Run(bench, sides, one, inputs);
  const admin = bench.client.admin();
  try {
    const bySize = one.restores === undefined ? await run.process(sizes) : await run.restore(sizes);
    return sides.map((_, side) => bySize.map((costs) => costs[side]!));
  } finally {
    await admin.deleteTopics(await topicsWith(bench.client, `${inputs}.`));
  }
}

class Run {
  readonly #bench: Bench;
  readonly #sides: readonly Side[];
  readonly #case: StreamsCase;
  readonly #inputs: string;
  /** The records that each side has processed. */
  readonly #totals = new Map<Side, number>();
  #timeMs = windowMs * Math.floor((Date.now() - 12 * 3_600_000) / windowMs);
  #written = 0;

  constructor(bench: Bench, sides: readonly Side[], one: StreamsCase, inputs: string) {
    this.#bench = bench;
    this.#sides = sides;
    this.#case = one;
    this.#inputs = inputs;
  }

  /** Returns the costs of each size by side. */
  async process(sizes: readonly number[]): Promise<Cost[][]> {
    const { topology, partitions = 1, lookedUp } = this.#case;
    const own = ['out', 'signals', ...(topology.includes('through') ? ['through'] : [])];
    await this.#create(
      this.#sides.flatMap((side) => own.map((topic) => `${this.#idOf(side)}.${topic}`)),
      1,
    );
    await this.#create(this.#read(), partitions);
    if (lookedUp !== undefined) await this.#writeRows(this.#keysOf(Math.max(...sizes)));
    await Promise.all(this.#sides.map((side) => this.#start(side, this.#idOf(side))));
    await Promise.all(this.#sides.map((side) => side.call({ do: 'pause' })));
    const costs: Cost[][] = [];
    for (const [index, size] of sizes.entries()) {
      if (index === 1 && this.#bench.scale >= 0.5) await this.#round(size);
      const all: Cost[][] = [];
      do all.push(await this.#round(size));
      while (all.length < rounds[index]! * this.#bench.scale);
      costs.push(this.#sides.map((_, side) => medianOf(all.map((round) => round[side]!))));
    }
    await Promise.all(this.#sides.map((side) => side.call({ do: 'close' })));
    for (const side of this.#sides) await this.#checkOutput(side);
    return costs;
  }

  /** The sides restore one changelog under the same application id, which grows from size to size. */
  async restore(sizes: readonly number[]): Promise<Cost[][]> {
    const { transactional, random, client } = this.#bench;
    const id = `${this.#inputs}.both`;
    const changelog = `${id}-${storeName}-changelog`;
    await this.#create([...this.#read(), `${id}.signals`], 1);
    await client.admin().createTopics([{ name: changelog, partitions: 1, configs: { 'cleanup.policy': 'compact' } }]);
    const costs: Cost[][] = [];
    for (const size of sizes) {
      const [records, startMs] = [size - this.#written, this.#timeMs];
      const drawing = { topics: [changelog], records, keys: 1e8, startMs, spanMs: usualSpanMs, random };
      await write(transactional, this.#case.restores === 'windows' ? windowChanges(drawn(drawing)) : drawn(drawing));
      await transactional.commitTransaction();
      this.#written = size;
      const ofSides: Cost[] = [];
      const found: number[] = [];
      for (const side of this.#sides) {
        await this.#start(side, id);
        ofSides.push(await once(side, () => side.reply()));
        if (size === sizes[1] && this.#case.restores === 'keys')
          found.push(await side.call({ do: 'query', query: 'all', calls: 1, keys: 1 }));
        await side.call({ do: 'close' });
      }
      // A few keys are drawn twice.
      if (found.some((rows) => rows < 0.99 * size)) throw new Error(`${found.join(' and ')} of ${size} rows restored`);
      costs.push(ofSides);
    }
    return costs;
  }

  async #round(size: number): Promise<Cost[]> {
    const { transactional, random } = this.#bench;
    const { query, lookedUp, stepMs } = this.#case;
    const [startMs, spanMs] = [this.#timeMs + 1, stepMs === undefined ? usualSpanMs : size * stepMs];
    const keys = this.#keysOf(size);
    const topics = this.#read().filter((topic) => topic !== `${this.#inputs}.${lookedUp}`);
    this.#timeMs += spanMs;
    this.#written += size;
    await write(transactional, drawn({ topics, records: size, keys, startMs, spanMs, random }));
    const costs: Cost[] = [];
    const found = new Set<number>();
    for (const side of this.#sides) {
      const processing = await once(side, async () => {
        // The commit releases Naru. Java waits until it is resumed.
        if (side === this.#sides[0]) await transactional.commitTransaction();
        await this.#untilCommitted(side, size);
      });
      await side.call({ do: 'pause' });
      const calls = query === 'all' ? 5 : size;
      const ask = query && (async () => found.add(await side.call({ do: 'query', query, calls, keys })));
      costs.push(ask === undefined ? processing : await once(side, ask));
    }
    if (found.size > 1 || found.has(0)) throw new Error(`the queries found ${[...found].join(' and ')} rows`);
    return costs;
  }

  /** A commit flushes the caches, which may fill repartition topics, so several may be needed. */
  async #untilCommitted(side: Side, records: number): Promise<void> {
    const id = this.#idOf(side);
    const signal = async (): Promise<void> => {
      await Promise.all([side.reply(), this.#bench.signals.send({ topic: `${id}.signals`, value: '' })]);
    };
    let total = (this.#totals.get(side) ?? 0) + records;
    for (let attempts = 0; attempts < 1_000; attempts++) {
      total = await side.call({ do: 'process', total });
      await signal();
      // The thread reads the second signal only after the commit that the first one has requested.
      await signal();
      this.#totals.set(side, total);
      if (await this.#hasCommittedAll(id)) return;
    }
    throw new Error(`${side.name} does not commit its input`);
  }

  async #hasCommittedAll(id: string): Promise<boolean> {
    const { client } = this.#bench;
    const { partitions = 1, lookedUp } = this.#case;
    const committed = await client.admin().listGroupOffsets(id);
    const between = (await topicsWith(client, id)).filter((name) => !/(changelog|\.out|\.signals)$/.test(name));
    const places = [...this.#read().filter((topic) => topic !== `${this.#inputs}.${lookedUp}`), ...between].flatMap(
      (topic) => Array.from({ length: partitions }, (_, partition) => ({ topic, partition })),
    );
    const ends = await endsOf(client, places);
    return places.every(({ topic, partition }, index) => {
      const { offset = 0n } = committed.find((one) => one.topic === topic && one.partition === partition) ?? {};
      // The last offset may be a transaction's marker.
      return Number(offset) >= ends[index]! - 1;
    });
  }

  async #checkOutput(side: Side): Promise<void> {
    const [written = 0] = await endsOf(this.#bench.client, [{ topic: `${this.#idOf(side)}.out`, partition: 0 }]);
    const [least, most] = this.#case.output.map((share) => Math.round(share * this.#written)) as [number, number];
    if (written < least || written > most + markersMax)
      throw new Error(`${side.name} wrote ${written} records for ${this.#written}; expected ${least} to ${most}`);
  }

  async #writeRows(keys: number): Promise<void> {
    const { transactional, random } = this.#bench;
    const [topic, line] = [`${this.#inputs}.${this.#case.lookedUp}`, lines(keys, random)];
    const row = (_: unknown, n: number) => ({ topic, key: keyOf(n), value: line(), timestamp: this.#timeMs });
    await write(transactional, Array.from({ length: keys }, row));
    await transactional.commitTransaction();
  }

  #start(side: Side, id: string): Promise<number> {
    const { topology, restores } = this.#case;
    return side.call({ do: 'start', topology, inputs: this.#inputs, id, restores: restores !== undefined });
  }

  async #create(names: readonly string[], partitions: number): Promise<void> {
    await this.#bench.client.admin().createTopics(names.map((name) => ({ name, partitions })));
  }

  /** The input topics. */
  #read(): string[] {
    const hasRight = /right|Global/.test(this.#case.topology);
    return (hasRight ? ['left', 'right'] : ['left']).map((topic) => `${this.#inputs}.${topic}`);
  }

  #keysOf(records: number): number {
    return Math.max(1, Math.floor(records / (this.#case.recordsPerKey ?? 10)));
  }

  #idOf({ name }: Side): string {
    return `${this.#inputs}.${name}`;
  }
}

function once({ pid }: Side, execute: () => Promise<unknown>): Promise<Cost> {
  return repeated(execute, { pids: [pid], durationMs: 0 });
}

function medianOf(costs: readonly Cost[]): Cost {
  const of = (field: keyof Cost): number => median(costs.map((cost) => cost[field]));
  return { elapsedMs: of('elapsedMs'), cpuMs: of('cpuMs'), memoryMiB: of('memoryMiB') };
}

async function topicsWith(client: Client, prefix: string): Promise<string[]> {
  return (await client.admin().listTopics()).map(({ name }) => name).filter((name) => name.startsWith(prefix));
}

async function endsOf(client: Client, places: readonly TopicPartition[]): Promise<number[]> {
  const ends = await client.admin().listOffsets(places.map((place) => ({ ...place, spec: 'latest' })));
  return ends.map(({ offset }) => Number(offset));
}
