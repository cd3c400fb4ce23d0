import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { Client } from '@naru/client';
import { npmPackages, prebuiltAddon, Unavailable } from '../../tests/harness/installed.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { type Cluster, release, startApacheCluster } from '../kafka/apache-cluster.ts';
import type { Figure } from '../report.ts';

interface NodeClient {
  readonly title: string;
  /** The name in `node-producer.ts`. */
  readonly name: string;
  readonly modules: string;
}

const topic = 'node-clients';
const program = fileURLToPath(new URL('../kafka/node-producer.ts', import.meta.url));
/** The records of each round. The first round warms up the clients and the brokers, and the last round counts. */
const rounds = [400_000, 400_000];

/** Compares the SDK's producer with other Node clients, on Naru and on Apache Kafka. */
export async function benchNodeClients(): Promise<Figure[]> {
  const figures: Figure[] = [];
  try {
    const kafkaJs = await npmPackages('kafkajs', ['kafkajs', 'kafkajs-snappy']);
    const platformatic = await npmPackages('platformatic', ['@platformatic/kafka@2', 'lz4-napi', 'snappy']);
    // The SDK runs first in each round, so that it does not profit from brokers that the others have warmed up.
    const clients = [
      { title: 'SDK', name: 'naru', modules: import.meta.dirname },
      { title: 'KafkaJS', name: 'kafkajs', modules: kafkaJs },
      { title: '@platformatic/kafka', name: 'platformatic', modules: platformatic },
      ...(await confluentIfAvailable()),
    ];
    figures.push(figureOf('Naru', 3, clients, await measure(() => startLocalCluster(), clients)));
    figures.push(figureOf(`Kafka ${release.version}`, 1.5, clients, await measure(startApacheCluster, clients)));
  } catch (error) {
    if (!(error instanceof Unavailable)) throw error;
    console.error(`the comparison of Node clients is incomplete: ${error.message}`);
  }
  return figures;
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

function figureOf(system: string, aim: number, clients: readonly NodeClient[], rates: readonly number[]): Figure {
  const [own = Number.NaN, ...others] = rates;
  const each = clients.map(({ title }, i) => `${title} ${Math.round(rates[i] as number).toLocaleString('en-US')}`);
  return {
    name: `SDK producer with its defaults, 100 B, on ${system}`,
    value: own,
    unit: 'records/s',
    limit: { name: 'the fastest other client', value: Math.max(...others) },
    aim: { value: aim, bound: 'at least', of: 'limit' },
    note: `records/s: ${each.join('; ')}`,
  };
}

/** Returns the records per second of each client. */
async function measure(start: () => Promise<Cluster>, clients: readonly NodeClient[]): Promise<number[]> {
  await using cluster = await start();
  const { bootstrapServers } = cluster;
  await using client = new Client({ bootstrapServers });
  await createTopic(client, { name: topic, partitions: 3, replicationFactor: 3 });
  // Not every client waits for the leaders of a new topic.
  await client.producer().sendMany([0, 1, 2].map((partition) => ({ topic, partition, value: '' })));
  const producers = clients.map(({ name, modules }) => fork(program, [name, modules, bootstrapServers, topic]));
  try {
    const rates: number[] = [];
    for (const records of rounds) {
      for (const [i, producer] of producers.entries()) rates[i] = await rateOf(producer, records);
    }
    return rates;
  } finally {
    for (const producer of producers) producer.kill();
  }
}

function rateOf(producer: ChildProcess, records: number): Promise<number> {
  return new Promise((resolve, reject) => {
    producer.once('message', resolve);
    producer.once('exit', (code) => reject(new Error(`a producer exited with status ${code}`)));
    producer.send(records, (error) => error && reject(error));
  });
}
