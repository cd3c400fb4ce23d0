import { Client } from '@naru/client';
import { Unavailable } from '../../tests/harness/installed.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { lastLine, run } from '../../tests/harness/processes.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { type Cluster, release, startApacheCluster } from '../kafka/apache-cluster.ts';
import type { Figure } from '../report.ts';

/** Records per second. */
interface Rates {
  readonly produce: number;
  readonly consume: number;
}

const topic = 'perf';
const records = 2_000_000;
/** The best round counts, so that the JVMs of Kafka's brokers have time to compile their code. */
const rounds = 3;

/** Runs Kafka's own load tools against three Apache Kafka brokers, and then against three Naru brokers. */
export async function benchBesideKafka(): Promise<Figure[]> {
  try {
    await release.classPath();
  } catch (error) {
    if (!(error instanceof Unavailable)) throw error;
    console.error(`throughput is not measured beside Kafka: ${error.message}`);
    return [];
  }
  const kafka = await measure(startApacheCluster, {});
  const figures: Figure[] = [];
  for (const isSynced of [false, true]) {
    const naru = await measure(() => startLocalCluster(), { 'flush.before.ack': String(isSynced) });
    for (const kind of ['produce', 'consume'] as const) {
      const limit = { name: `Kafka ${release.version}`, value: kafka[kind] };
      figures.push({
        name: `Kafka's tools: ${kind}, flush.before.ack=${isSynced}`,
        value: naru[kind],
        unit: '/s',
        limit,
      });
    }
  }
  return figures;
}

async function measure(start: () => Promise<Cluster>, configs: Readonly<Record<string, string>>): Promise<Rates> {
  await using cluster = await start();
  const { bootstrapServers } = cluster;
  await using client = new Client({ bootstrapServers, protocol: 'kafka' });
  const settings = { 'min.insync.replicas': '2', ...configs };
  await createTopic(client, { name: topic, partitions: 3, replicationFactor: 3, configs: settings });
  const common = `--bootstrap-server ${bootstrapServers} --topic ${topic}`;
  const load = `--num-records ${records} --record-size 100 --throughput -1`;
  const producer = '--command-property acks=all batch.size=131072 linger.ms=5';
  let produce = 0;
  for (let round = 0; round < rounds; round++) {
    const summary = await tool('ProducerPerformance', `${common} ${load} ${producer}`);
    produce = Math.max(produce, rateIn(summary, new RegExp(`^${records} records sent, ([\\d.]+) records/sec`)));
  }
  const summary = await tool('ConsumerPerformance', `${common} --num-records ${rounds * records}`);
  // The column `nMsg.sec` follows the number of records.
  return { produce, consume: rateIn(summary, new RegExp(`, ${rounds * records}, ([\\d.]+),`)) };
}

/** Returns the last line of the tool's output. */
async function tool(name: string, args: string): Promise<string> {
  const java = ['-Xmx512M', '-cp', await release.classPath(), `org.apache.kafka.tools.${name}`];
  const { status, stdout, stderr } = await run('java', [...java, ...args.split(' ')], { timeoutMs: 600_000 });
  if (status !== 0) throw new Error(`${name} exited with status ${status}: ${stderr}`);
  return lastLine(stdout);
}

function rateIn(summary: string, pattern: RegExp): number {
  const [, rate] = pattern.exec(summary) ?? [];
  if (rate === undefined) throw new Error(`the tool did not process all records: ${summary}`);
  return Number(rate);
}
