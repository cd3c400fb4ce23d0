import { type ChildProcess, fork } from 'node:child_process';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Client } from '@naru/client';
import { npmPackages, prebuiltAddon, Unavailable } from '../../tests/harness/installed.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { type Cluster, release, startApacheCluster } from '../kafka/apache-cluster.ts';
import type { Task } from '../kafka/node-client.ts';
import { type Figure, median } from '../report.ts';
import type { LoadOptions } from './load.ts';

interface NodeClient {
  readonly title: string;
  /** The name in `node-client.ts`. */
  readonly name: string;
  readonly modules: string;
}

const program = fileURLToPath(new URL('../kafka/node-client.ts', import.meta.url));
const sdk: NodeClient = { title: 'SDK', name: 'naru', modules: import.meta.dirname };
const writing: Task = { role: 'producer', topic: 'written', records: 400_000 };
const reading: Task = { role: 'consumer', topic: 'read', records: 1_000_000 };
/** By the names for `--cases`. */
const allTasks: Readonly<Record<string, Task>> = {
  'one-caller': { ...writing, records: 1_500, callers: 1 },
  callers: { ...writing, records: 4_000, callers: 8 },
  batches: writing,
  consumer: reading,
};

function tasksOf(cases: string | undefined): Task[] {
  return (cases?.split(',') ?? Object.keys(allTasks)).map((name) => {
    if (Object.hasOwn(allTasks, name)) return allTasks[name] as Task;
    throw new Error(`node-clients has no case '${name}'; available: ${Object.keys(allTasks).join(', ')}`);
  });
}

/** Compares the SDK's producer and consumer with other Node clients, on Naru and on Apache Kafka. */
export async function benchNodeClients(
  options: LoadOptions & { readonly cases?: string | undefined },
): Promise<Figure[]> {
  const { runs, withKafka, baseline } = options;
  const tasks = tasksOf(options.cases);
  if (baseline !== undefined) return besideBaseline(tasks, runs, baseline);
  const figures: Figure[] = [];
  try {
    const kafkaJs = await npmPackages('kafkajs', ['kafkajs', 'kafkajs-snappy']);
    const platformatic = await npmPackages('platformatic', ['@platformatic/kafka@2', 'lz4-napi', 'snappy']);
    const clients = [
      sdk,
      { title: 'KafkaJS', name: 'kafkajs', modules: kafkaJs },
      { title: '@platformatic/kafka', name: 'platformatic', modules: platformatic },
      ...(await confluentIfAvailable()),
    ];
    const compare = async (system: string, start: () => Promise<Cluster>, producerAim: number): Promise<void> => {
      const rates = await measure(start, clients, tasks, runs);
      for (const [i, task] of tasks.entries())
        figures.push(figureOf(task, system, task === writing ? producerAim : 1.25, clients, rates[i] ?? []));
    };
    await compare('Naru', startLocalCluster, 3);
    if (withKafka) await compare(`Kafka ${release.version}`, startApacheCluster, 1.5);
  } catch (error) {
    if (!(error instanceof Unavailable)) throw error;
    console.error(`the comparison of Node clients is incomplete: ${error.message}`);
  }
  return figures;
}

async function besideBaseline(tasks: readonly Task[], runs: number, checkout: string): Promise<Figure[]> {
  const clients = [sdk, { ...sdk, title: 'baseline', modules: resolve(checkout) }];
  const rates = await measure(startLocalCluster, clients, tasks, runs);
  return tasks.map((task, i) => figureOf(task, 'Naru', 0.95, clients, rates[i] ?? []));
}

async function confluentIfAvailable(): Promise<NodeClient[]> {
  try {
    const modules = await prebuiltAddon('confluent', '@confluentinc/kafka-javascript');
    return [{ title: "Confluent's client", name: 'confluent', modules }];
  } catch (error) {
    if (!(error instanceof Unavailable)) throw error;
    console.error(`Skipped Confluent's client: ${error.message}`);
    return [];
  }
}

function figureOf(
  { role, callers }: Task,
  system: string,
  aim: number,
  clients: readonly NodeClient[],
  rates: readonly number[],
): Figure {
  const [own = Number.NaN, ...others] = rates;
  const each = clients.map(({ title }, i) => `${title} ${Math.round(rates[i] as number).toLocaleString('en-US')}`);
  const awaited = callers ? `, ${callers === 1 ? 'one caller' : `${callers} callers`} awaiting each record` : '';
  return {
    name: `SDK ${role} with its defaults${awaited}, 100 B, on ${system}`,
    value: own,
    unit: 'records/s',
    limit: { name: 'the fastest other client', value: Math.max(...others) },
    aim: { value: aim, bound: 'at least', of: 'limit' },
    note: `records/s: ${each.join('; ')}`,
  };
}

/** Returns the median records per second of each client, for each of the tasks. */
async function measure(
  start: () => Promise<Cluster>,
  clients: readonly NodeClient[],
  tasks: readonly Task[],
  runs: number,
): Promise<number[][]> {
  await using cluster = await start();
  const { bootstrapServers } = cluster;
  await using client = new Client({ bootstrapServers });
  for (const { topic } of [writing, reading])
    await createTopic(client, { name: topic, partitions: 3, replicationFactor: 3 });
  // Not every client waits for the leaders of a new topic.
  await client.producer().sendMany([0, 1, 2].map((partition) => ({ topic: writing.topic, partition, value: '' })));
  const children = clients.map(({ name, modules }) => fork(program, [name, modules, bootstrapServers]));
  try {
    if (tasks.includes(reading)) await rateOf(children[0] as ChildProcess, { ...reading, role: 'producer' });
    return await Array.fromAsync(tasks, async (task) => {
      const round = async (): Promise<number[]> => {
        const rates = await ratesOf(children, task);
        console.error(`  ${task.role}, ${task.records} records: ${rates.map(Math.round).join(', ')} records/s`);
        return rates;
      };
      const [_warmUp, ...rounds] = await Array.fromAsync({ length: 1 + runs }, round);
      return children.map((_, i) => median(rounds.map((rates) => rates[i] as number)));
    });
  } finally {
    for (const child of children) child.kill();
  }
}

/**
 * One caller leaves the brokers' compilers busy for many rounds, which would favour the client that runs last. Its
 * clients therefore take short turns. In the other tasks the SDK runs first, so that it does not profit from the order.
 */
async function ratesOf(children: readonly ChildProcess[], task: Task): Promise<number[]> {
  const turns = task.callers === 1 ? 15 : 1;
  const part = { ...task, records: task.records / turns };
  const seconds = children.map(() => 0);
  for (let turn = 0; turn < turns; turn++) {
    for (const step of children.keys()) {
      const i = (turn + step) % children.length;
      seconds[i] = (seconds[i] as number) + part.records / (await rateOf(children[i] as ChildProcess, part));
    }
  }
  return seconds.map((total) => task.records / total);
}

function rateOf(child: ChildProcess, task: Task): Promise<number> {
  return new Promise((resolve, reject) => {
    child.once('message', resolve);
    child
      .removeAllListeners('exit')
      .once('exit', (code) => reject(new Error(`a ${task.role} exited with status ${code}`)));
    child.send(task, (error) => error && reject(error));
  });
}
