import { setTimeout } from 'node:timers/promises';
import { consoleUrl } from '@naru/cli';
import { Client } from '@naru/client';
import type { RecordPage } from '../../services/console/src/api/records.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { type Figure, quantile } from '../report.ts';
import { costOf, cpuSecondsOf, residentMebibytesOf } from '../usage.ts';

const topic = 'orders';
const valueBytes = 500;
const searches = { text: { text: 'refunded' }, field: { where: 'status = refunded' } };

/** Searches 1 GB of JSON for its oldest message as the page does, while another client uses the broker. */
export async function benchConsoleSearch(scale: number): Promise<Figure[]> {
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1 });
  await using client = new Client({ bootstrapServers: cluster.bootstrapServers });
  const count = Math.ceil((scale * 1e9) / valueBytes);
  await fill(client, count);
  const pid = cluster.supervisor.statuses.find(({ name }) => name === 'broker-1')?.pid as number;
  const url = `${consoleUrl(cluster.layout)}/api/topics/${topic}/records`;
  const admin = client.admin();
  await admin.describeCluster();
  const before = residentMebibytesOf(pid);
  const delays: number[] = [];
  const figures: Figure[] = [];
  let [peak, isSearching] = [before, true];
  const watch = async (): Promise<void> => {
    for (; isSearching; await setTimeout(5)) {
      const startMs = performance.now();
      await admin.describeCluster();
      delays.push(performance.now() - startMs);
      peak = Math.max(peak, residentMebibytesOf(pid));
    }
  };
  const searchAll = async (): Promise<void> => {
    for (const [name, filter] of Object.entries(searches)) {
      const { seconds, cpuSeconds } = await costOf([pid], async () => {
        const { found, scanned } = await search(url, filter);
        if (found !== 1 || scanned !== count) throw new Error(`found ${found} in ${scanned} of ${count} messages`);
      });
      figures.push(
        { name: `console: search by ${name}`, value: (1_000 * scale) / seconds, unit: 'MB/s' },
        { name: `console: search by ${name}, CPU time of the broker`, value: cpuSeconds / scale, unit: 's/GB' },
      );
    }
  };
  await Promise.all([watch(), searchAll().finally(() => (isSearching = false))]);
  await search(url, searches.field, AbortSignal.timeout(100)).catch(() => {});
  const cpuAtStop = cpuSecondsOf([pid]);
  await setTimeout(1_000);
  const atMost = (name: string, value: number, unit: string, limit: number): Figure => {
    return { name: `console: ${name}`, value, unit, aim: { value: limit, bound: 'at most' } };
  };
  return [
    ...figures,
    atMost(`memory that searching ${scale} GB adds to the broker`, (peak - before) * 1.048576, 'MB', 100),
    atMost("another client's request during a search, p99", quantile(Float64Array.from(delays).sort(), 0.99), 'ms', 20),
    atMost("the broker's CPU time after a search is stopped", 1_000 * (cpuSecondsOf([pid]) - cpuAtStop), 'ms', 100),
  ];
}

async function fill(client: Client, count: number): Promise<void> {
  await client
    .admin()
    .createTopics([{ name: topic, partitions: 6 }])
    .orThrow();
  const producer = client.producer({ compressionType: 'none' });
  const items = JSON.stringify([1, 2, 3, 4, 5].map((n) => ({ sku: `SKU-100${n}`, quantity: n, price: 9.5 * n })));
  for (let id = 0; id < count; id++) {
    const start = `{"id":${id},"status":"${id === 0 ? 'refunded' : 'paid'}","items":${items},"note":"`;
    void producer.send({
      topic,
      key: `order-${id}`,
      value: `${start.padEnd(valueBytes - 2, 'Leave it at the door. ')}"}`,
    });
    if (id % 5_000 === 0) await producer.flush();
  }
  await producer.close();
}

async function search(
  url: string,
  filter: object,
  signal: AbortSignal | null = null,
): Promise<Record<'found' | 'scanned', number>> {
  const total = { found: 0, scanned: 0 };
  for (let after: string | null = ''; after !== null; ) {
    const response = await fetch(`${url}?${new URLSearchParams({ ...filter, after, progress: 'true' })}`, { signal });
    if (!response.ok) throw new Error(await response.text());
    const page = (await response.json()) as RecordPage;
    total.found += page.records.length;
    total.scanned += page.scanned;
    after = page.next;
  }
  return total;
}
