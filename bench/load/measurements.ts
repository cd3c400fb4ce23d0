// The measurements that are the same for every client and every system.
import { tmpdir } from 'node:os';
import { setTimeout as delay } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { Client, type PartitionDescription } from '@naru/client';
import { run } from '../../tests/harness/processes.ts';
import { createTopic, partitionsOf } from '../../tests/harness/topics.ts';
import { median, quantile } from '../report.ts';
import { type System, until, untilQuiet } from '../systems.ts';
import {
  compilerSecondsOf,
  costOf,
  cpuSecondsOf,
  deviceWritesOf,
  mainThreadSecondsOf,
  readsAndWritesOf,
  residentMebibytesOf,
} from '../usage.ts';
import { type Load, recordBytes, type Sample, type Workload, workloadOf } from './workloads.ts';

/** The label and the unit of everything that is measured. */
export const metrics = {
  rate: ['acknowledged', 'records/s'],
  consumed: ['consumed', 'records/s'],
  cpu: ['CPU per record', 'µs'],
  cpuConsumed: ['CPU per consumed record', 'µs'],
  mainThread: ['main threads per record', 'µs'],
  mainThreadConsumed: ['main threads per consumed record', 'µs'],
  calls: ['calls of JavaScript functions per record', 'calls'],
  systemCalls: ['reads and writes per record', 'system calls'],
  compiler: ['JVM compilers', '% of CPU'],
  loadCompiler: ["the load's JVM compilers", '% of CPU'],
  p50: ['p50', 'ms'],
  p99: ['p99', 'ms'],
  usualP99: ['p99 of the median second', 'ms'],
  worstP99: ['p99 of the worst second', 'ms'],
  worstWindowP99: ['p99 of the worst 10 s', 'ms'],
  writes: ['device writes per broker', '/s'],
  memory: ['memory of a broker', 'MiB'],
  memoryGrowth: ['peak memory, last third against middle third', '×'],
  restart: ['restart until in sync', 's'],
} as const;
export type Metric = keyof typeof metrics;
export type Result = Record<Metric, number>;

/** Ends a measurement early on a fast machine, which bounds the use of the disk. */
const bytesMax = 4 * 2 ** 30;
const windowSeconds = 10;

/** Runs a load for `leadSeconds` without counting, and then measures it. */
export async function observe(
  system: Pick<System, 'pids' | 'brokerPids'>,
  load: Pick<Load, 'pid' | 'sample'>,
  leadSeconds: number,
  seconds: number,
  valueBytes = recordBytes,
): Promise<Result> {
  const counters = {
    seconds: () => performance.now() / 1_000,
    cpu: () => cpuSecondsOf(system.pids),
    mainThread: () => mainThreadSecondsOf(system.brokerPids),
    systemCalls: () => readsAndWritesOf(system.brokerPids),
    compiler: () => compilerSecondsOf(system.pids),
    loadCompiler: () => compilerSecondsOf([load.pid]),
    writes: () => deviceWritesOf(tmpdir()),
  };
  type Counts = Record<keyof typeof counters, number>;
  const read = (): Counts => Object.fromEntries(Object.entries(counters).map(([key, get]) => [key, get()])) as Counts;
  await delay(1_000 * leadSeconds);
  await load.sample();
  const before = read();
  const samples: Sample[] = [];
  const memory: number[] = [];
  const total = (key: 'acknowledged' | 'consumed'): number => samples.reduce((sum, sample) => sum + sample[key], 0);
  while (samples.length < seconds && total('acknowledged') * valueBytes < bytesMax) {
    await delay(1_000 * Math.min(1, seconds));
    samples.push(await load.sample());
    memory.push(Math.max(...system.brokerPids.map(residentMebibytesOf)));
  }
  const after = read();
  const used = (key: keyof Counts): number => after[key] - before[key];
  const latency = (part: readonly Sample[], q: number): number =>
    quantile(Float64Array.from(part.flatMap(({ latencies }) => latencies)).sort(), q) / 1_000;
  const p99s = samples.map((sample) => latency([sample], 0.99)).filter(Number.isFinite);
  const windows = samples.slice(windowSeconds - 1).map((_, first) => samples.slice(first, first + windowSeconds));
  const third = Math.ceil(memory.length / 3);
  return {
    rate: total('acknowledged') / used('seconds'),
    consumed: total('consumed') / used('seconds'),
    cpu: (1e6 * used('cpu')) / total('acknowledged'),
    cpuConsumed: (1e6 * used('cpu')) / total('consumed'),
    mainThread: (1e6 * used('mainThread')) / total('acknowledged'),
    mainThreadConsumed: (1e6 * used('mainThread')) / total('consumed'),
    calls: Number.NaN,
    systemCalls: used('systemCalls') / total('acknowledged'),
    compiler: (100 * used('compiler')) / used('cpu'),
    loadCompiler: (100 * used('loadCompiler')) / used('cpu'),
    p50: latency(samples, 0.5),
    p99: latency(samples, 0.99),
    usualP99: median(p99s),
    worstP99: Math.max(...p99s),
    worstWindowP99: Math.max(...windows.map((window) => latency(window, 0.99)).filter(Number.isFinite)),
    writes: used('writes') / used('seconds') / system.brokerPids.length,
    memory: Math.max(...memory),
    memoryGrowth: Math.max(...memory.slice(-third)) / Math.max(...memory.slice(-2 * third, -third)),
    restart: Number.NaN,
  };
}

/**
 * A warm-up ends when two rounds in a row have not lowered the CPU time per record by 5 %, and the compilers of the
 * JVMs use less than 10 % of it.
 */
export function hasSettled(costs: readonly number[], compilers: number): boolean {
  return compilers < 10 && Math.min(...costs.slice(-2)) > 0.95 * Math.min(...costs.slice(0, -2));
}

/** Names the systems that had not settled when they were measured. */
export function warmUpNote(titles: readonly string[]): string | undefined {
  return titles.length === 0 ? undefined : `The warm-up ended at its time limit for ${titles.join(' and ')}.`;
}

export type Loads = Readonly<Record<Workload['client'], Load | undefined>>;

/** Runs workloads on one cluster, which has one topic at a time. */
export class Driver implements AsyncDisposable {
  readonly #system: System;
  readonly #loads: Loads;
  readonly #scale: number;
  readonly #client: Client;
  #topics = 0;

  constructor(system: System, loads: Loads, scale: number) {
    this.#system = system;
    this.#loads = loads;
    this.#scale = scale;
    this.#client = new Client({ ...system.clientSettings, logger: false });
  }

  /**
   * Repeats a round of small, medium and large requests, of the light and awaited loads, and of the workloads with
   * groups, whose compression and transactions run other code. Returns false if the time ran out before it had
   * settled.
   */
  async warmUp(workloads: readonly Workload[], secondsMax: number): Promise<boolean> {
    const clients = [
      ...new Set(workloads.flatMap(({ client }) => (client === 'java' || client === 'sdk' ? client : []))),
    ];
    const plain = ['single-24', 'paced-24', 'full-24'].flatMap((name) =>
      clients.map((client): Workload => ({ ...workloadOf(name), client, seconds: 4 / clients.length })),
    );
    const round = [
      ...plain,
      ...workloads
        .filter(({ groups, batchRecords, writers }) => groups + batchRecords + writers > 0)
        .map((each) => ({ ...each, seconds: 3 })),
    ];
    const costs: number[] = [];
    for (const endMs = performance.now() + 1_000 * secondsMax; performance.now() < endMs; ) {
      let [cost, compilers] = [1, 0];
      for (const workload of round) {
        await using _topic = await this.#createTopic(workload);
        const { cpu, compiler, loadCompiler } = await this.#run(workload, 0.3);
        cost *= cpu ** (1 / round.length);
        compilers += ((compiler || 0) + (loadCompiler || 0)) / round.length;
      }
      costs.push(cost);
      console.error(`  warm-up: ${cost.toFixed(0)} µs per record, JVM compilers ${compilers.toFixed(0)} %`);
      if (hasSettled(costs, compilers)) return true;
    }
    return false;
  }

  /** The default interval is scaled like the runs. */
  async enableBackup(directory: string): Promise<void> {
    const intervalMs = Math.ceil(300_000 * this.#scale);
    await this.#client.admin().enableBackup({ url: pathToFileURL(directory).href, intervalMs });
  }

  async measure(workload: Workload): Promise<Result> {
    await using _topic = await this.#createTopic(workload);
    const backlog = Math.ceil(workload.backlog * this.#scale);
    if (backlog > 0) await this.#fill(workload, 3 * backlog);
    // The creation of the topic must not count.
    await untilQuiet(this.#system, 4_000 * this.#scale, 300);
    await run('sync', ['-f', tmpdir()]);
    return await this.#run({ ...workload, backlog, lagMs: Math.ceil(workload.lagMs * this.#scale) }, 3);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#client.close();
  }

  get #topic(): string {
    return `load-${this.#topics}`;
  }

  /** A topic ends with its run, so that the kernel does not write one system's records during the run of another. */
  async #createTopic({ partitions, topicSettings }: Workload): Promise<AsyncDisposable> {
    this.#topics++;
    const configs = { 'min.insync.replicas': '2', ...topicSettings };
    await createTopic(this.#client, { name: this.#topic, partitions, replicationFactor: 3, configs });
    return {
      [Symbol.asyncDispose]: async () => {
        await this.#client.admin().deleteTopics([this.#topic]).orThrow();
        await untilQuiet(this.#system, 15_000 * this.#scale, 300);
      },
    };
  }

  /** The later records displace the first ones from the memory of Naru's brokers. */
  #fill({ partitions, client, jsonBytes }: Workload, records: number): Promise<void> {
    return this.#during({ ...workloadOf(`write-${partitions}`), client, jsonBytes }, async (load) => {
      for (let left = records; left > 0; left -= (await load.sample()).acknowledged) await delay(100);
    });
  }

  async #run(workload: Workload, leadSeconds: number): Promise<Result> {
    const crashes = workload.kind === 'crash';
    const result = await this.#during(workload, async (load) => {
      const observed = await observe(
        this.#system,
        load,
        leadSeconds * this.#scale,
        workload.seconds * this.#scale,
        workload.jsonBytes || recordBytes,
      );
      if (crashes) process.kill(this.#system.brokerPids[2] as number, 'SIGKILL');
      return observed;
    });
    return crashes ? { ...result, restart: await this.#restart(3) } : result;
  }

  async #during<T>(workload: Workload, work: (load: Load) => Promise<T>): Promise<T> {
    const load = this.#loads[workload.client] as Load;
    try {
      await load.start(this.#system, this.#topic, workload);
      return await work(load);
    } finally {
      await load.stop();
    }
  }

  /** Returns the seconds from the start of a killed broker until it is in every ISR. */
  async #restart(id: number): Promise<number> {
    const untilAll = (what: string, holds: (partition: PartitionDescription) => boolean): Promise<void> =>
      until(what, async () => (await partitionsOf(this.#client, this.#topic)).every(holds));
    await untilAll('the broker has left every ISR', ({ isr }) => !isr.includes(id));
    const { seconds } = await costOf([], async () => {
      await this.#system.startBroker(id);
      await untilAll('all replicas are in sync', ({ isr }) => isr.length === 3);
    });
    await this.#client.admin().electLeaders('preferred').settled();
    await untilAll('the preferred replicas lead', ({ leader, replicas }) => leader === replicas[0]);
    return seconds;
  }
}
