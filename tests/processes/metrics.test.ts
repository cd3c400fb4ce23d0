import { beforeAll, expect, test } from 'vitest';
import { createTopic } from '../harness/topics.ts';
import { TestCluster } from './test-cluster.ts';

const topic = 'orders';
const records = 300;
const soon = { timeout: 20_000, interval: 500 };

const cluster = new TestCluster({ brokers: 3, coordinators: 1 });

beforeAll(async () => {
  await createTopic(cluster.client, { name: topic, partitions: 6, replicationFactor: 3, configs: {} });
  await using producer = cluster.client.producer({ acks: 'all' });
  const value = 'x'.repeat(100);
  await Promise.all(Array.from({ length: records }, (_, i) => producer.send({ topic, partition: i % 6, value })));
});

/** Series of one broker, by name with labels. */
type Page = ReadonlyMap<string, number>;

async function scrape(port: number, query = ''): Promise<Page> {
  const response = await fetch(`http://127.0.0.1:${port + cluster.local.layout.portOffset}/metrics${query}`);
  expect(response.status).toBe(200);
  const lines = (await response.text()).split('\n').filter((line) => line !== '' && !line.startsWith('#'));
  return new Map(lines.map((line) => [line.slice(0, line.lastIndexOf(' ')), Number(line.split(' ').at(-1))]));
}

/** Returns the metrics pages of all running brokers. */
async function scrapeBrokers(query = ''): Promise<readonly Page[]> {
  const pages = await Promise.allSettled([9404, 9414, 9424].map((port) => scrape(port, query)));
  return pages.flatMap((page) => (page.status === 'fulfilled' ? [page.value] : []));
}

/** The sum over all brokers of the series that start with `name`, as a dashboard shows it. */
function sum(pages: readonly Page[], name: string): number {
  let total = 0;
  for (const page of pages) for (const [series, value] of page) if (series.startsWith(name)) total += value;
  return total;
}

test('a known load gives known values, under both spellings', async () => {
  const pages = await scrapeBrokers();
  const label = `{topic="${topic}"`;
  const traffic = 'kafka_server_brokertopicmetrics';
  expect(sum(pages, `${traffic}_messagesin_total${label}`)).toBe(records);
  const bytesIn = sum(pages, `${traffic}_bytesin_total${label}`);
  expect(bytesIn).toBeGreaterThan(records * 100);
  expect(bytesIn).toBeLessThan(records * 200);
  expect(sum(pages, `${traffic}_replicationbytesin_total`)).toBeGreaterThanOrEqual(2 * bytesIn);
  expect(sum(pages, `kafka_topic_partition_current_offset${label}`)).toBe(records);
  expect(sum(pages, `kafka_topic_partitions${label}`)).toBe(6);
  expect(sum(pages, `kafka_log_log_size${label}`)).toBe(3 * bytesIn);
  expect(sum(pages, 'kafka_brokers')).toBe(3);
  expect(sum(pages, 'kafka_controller_kafkacontroller_activecontrollercount')).toBe(1);
  expect(sum(pages, 'kafka_server_kafkaserver_brokerstate')).toBe(9);
  expect(sum(pages, 'kafka_network_requestmetrics_requests_total{request="Produce"')).toBeGreaterThan(0);
  expect(sum(pages, 'kafka_network_requestmetrics_totaltimems{request="Produce",quantile="0.99"')).toBeGreaterThan(0);
  const beans = await scrapeBrokers('?names=jmx');
  expect(sum(beans, `kafka_server_BrokerTopicMetrics_Count{name="MessagesInPerSec",topic="${topic}"`)).toBe(records);
  expect(sum(beans, 'kafka_server_ReplicaManager_Value{name="UnderReplicatedPartitions"}')).toBe(0);
  await expect
    .poll(async () => sum(await scrapeBrokers('?names=jmx'), 'kafka_server_BrokerTopicMetrics_OneMinuteRate'), soon)
    .toBeGreaterThan(0);
});

test('the lag of a group counts the records that it has not committed, wherever they are', async () => {
  await using consumer = cluster.client.consumer({ 'group.id': 'billing', 'auto.offset.reset': 'earliest' });
  const offsets = [40, 50, 0, 10, 50, 50].map((offset, partition) => ({ topic, partition, offset }));
  consumer.assign(offsets);
  await consumer.commitSync(offsets);
  const pages = await scrapeBrokers();
  const group = '{consumergroup="billing"';
  expect(sum(pages, `kafka_consumergroup_current_offset${group}`)).toBe(200);
  expect(sum(pages, `kafka_consumergroup_lag${group}`)).toBe(records - 200);
  expect(sum(pages, `kafka_consumergroup_lag_sum${group}`)).toBe(records - 200);
  expect(sum(pages, `kafka_consumergroup_lag${group},topic="${topic}",partition="2"}`)).toBe(50);
});

test('what describes the cluster comes from exactly one broker', async () => {
  const seen = new Set<string>();
  for (const page of await scrapeBrokers()) {
    for (const series of page.keys()) {
      if (!/^kafka_(topic|consumergroup|broker_info|brokers)/.test(series)) continue;
      expect(seen).not.toContain(series);
      seen.add(series);
    }
  }
  expect(seen).toContain(`kafka_topic_partition_leader{topic="${topic}",partition="5"}`);
});

test('partitions are under-replicated while a broker is down, and a deleted topic leaves no series', async () => {
  const { pid } = cluster.local.supervisor.statuses.find(({ name }) => name === 'broker-3') ?? {};
  process.kill(pid as number, 'SIGKILL');
  const underReplicated = 'kafka_topic_partition_under_replicated_partition';
  await expect.poll(async () => sum(await scrapeBrokers(), `${underReplicated}{topic="${topic}"`), soon).toBe(6);
  const pages = await scrapeBrokers();
  expect(sum(pages, 'kafka_server_replicamanager_underreplicatedpartitions')).toBeGreaterThanOrEqual(6);
  expect(sum(pages, 'kafka_server_replicamanager_isrshrinks_total')).toBeGreaterThan(0);
  await cluster.client.admin().deleteTopics([topic]);
  const left = async (): Promise<readonly string[]> => {
    const series = (await scrapeBrokers()).flatMap((page) => [...page.keys()]);
    return series.filter((name) => name.includes(`topic="${topic}"`));
  };
  await expect.poll(left, soon).toEqual([]);
});
