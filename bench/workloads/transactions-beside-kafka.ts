import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Unavailable } from '../../tests/harness/installed.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { run } from '../../tests/harness/processes.ts';
import { type Cluster, release, startApacheCluster } from '../kafka/apache-cluster.ts';
import type { Figure } from '../report.ts';

/** The output of `TransactionLoad.java`. */
interface Measured {
  readonly single: number;
  readonly many: number;
  readonly visibleMs: number;
  readonly besidePlainMs: number;
  readonly besideTransactionsMs: number;
  readonly share: number;
}

const source = join(import.meta.dirname, '..', 'kafka', 'TransactionLoad.java');
const timeoutMs = 600_000;

const rows: readonly (readonly [name: string, unit: string, value: (measured: Measured) => number])[] = [
  ['transactions of one record, one producer', '/s', ({ single }) => single],
  ['transactions of one record, 100 producers', '/s', ({ many }) => many],
  ['from the commit response to a consumer, p99', 'ms', ({ visibleMs }) => visibleMs],
  ['produce beside 5 producers with plain writes, p99', 'ms', ({ besidePlainMs }) => besidePlainMs],
  ['produce beside 5 producers with transactions, p99', 'ms', ({ besideTransactionsMs }) => besideTransactionsMs],
  ['throughput with a commit every 100 ms', '%', ({ share }) => 100 * share],
];

/**
 * Measures transactions of Kafka's Java client against three Naru brokers and then against three Apache Kafka brokers.
 */
export async function benchTransactionsBesideKafka(): Promise<Figure[]> {
  let classes: string;
  try {
    classes = await release.compile(source);
  } catch (error) {
    if (!(error instanceof Unavailable)) throw error;
    console.error(`transactions are not measured beside Kafka: ${error.message}`);
    return [];
  }
  try {
    const naru = await measure(() => startLocalCluster(), classes);
    const kafka = await measure(startApacheCluster, classes);
    return rows.map(([name, unit, value]) => {
      const limit = { name: `Kafka ${release.version}`, value: value(kafka) };
      return { name: `Java's client: ${name}`, value: value(naru), unit, limit };
    });
  } finally {
    rmSync(classes, { recursive: true, force: true });
  }
}

async function measure(start: () => Promise<Cluster>, classes: string): Promise<Measured> {
  await using cluster = await start();
  const argv = ['-Xmx512M', '-cp', `${classes}:${await release.classPath()}`, 'TransactionLoad'];
  const { status, stdout, stderr } = await run('java', [...argv, cluster.bootstrapServers], { timeoutMs });
  if (status !== 0) throw new Error(`TransactionLoad.java exited with status ${status}: ${stderr}`);
  return JSON.parse(stdout);
}
