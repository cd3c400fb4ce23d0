import { join } from 'node:path';
import { Client } from '@naru/client';
import { formatProperties } from '@naru/config';
import { compressions } from '@naru/record';
import { startCluster } from '@naru/testing';
import { goProgram } from '../../harness/installed.ts';
import { run } from '../../harness/processes.ts';
import { waitUntil } from '../../harness/wait.ts';
import { release } from '../administration/clusters.ts';
import { kcat } from '../kcat.ts';
import { startApacheBroker } from '../on-kafka/apache-broker.ts';
import type { OwnSuite } from '../suite.ts';

const packages = ['github.com/segmentio/kafka-go@v0.4.51', 'github.com/Shopify/sarama@v1.38.1'];
/** Only a retention that is set goes by the records' timestamps alone. */
const settings = { 'log.retention.check.interval.ms': '500', 'log.retention.hours': '168' };
const day = 24 * 60;

/** The minutes by which the records of a batch are ahead of the clock. */
const batches = {
  'ends-late': [0, 0, 0, -8 * day],
  'begins-and-ends-late': [-9 * day, 0, -8 * day],
  shuffled: [-50, -10, -40, -5, -30],
  'begins-tomorrow': [day, 0],
};
const cases = ['kafka-go', 'sarama'].flatMap((library) =>
  compressions.flatMap((name, codec) =>
    Object.entries(batches).map(([order, minutes]) => ({
      topic: `${library}.${name}.${order}`,
      library,
      codec,
      minutes,
    })),
  ),
);

/** Two libraries whose headers have a wrong largest timestamp write to Apache Kafka and to Naru. */
export const goProducers: OwnSuite = {
  name: 'batches-of-kafka-go-and-sarama',
  runAlone: async (list) => {
    await kcat.prepare();
    const source = join(import.meta.dirname, '../drivers/go-producers/main.go');
    const program = await goProgram('go-producers', source, packages);
    const properties = formatProperties({ ...settings, 'log.initial.task.delay.ms': '500' });
    await using kafka = await startApacheBroker(release.version, properties);
    await using naru = await startCluster({ brokers: 1, settings });
    const nowMs = Date.now();
    const expected = await observe(program, kafka.bootstrapServers, nowMs);
    for (const [topic, result] of await observe(program, naru.bootstrapServers, nowMs)) {
      list.verdict(topic, result === expected.get(topic), `${result} instead of ${expected.get(topic)}`, result);
    }
    return packages.map((name) => name.split('@')[1]).join(', ');
  },
};

/** Returns, for each topic, the error of the write, what kcat reads after retention, and the offsets for some times. */
export async function observe(program: string, servers: string, nowMs: number): Promise<Map<string, string>> {
  await using client = new Client({ bootstrapServers: servers, protocol: 'kafka' });
  const admin = client.admin();
  const timeOf = (minutes: number): number => nowMs + minutes * 60_000;
  const offsetOf = async (topic: string, spec: { timestamp: number } | 'earliest' | 'max-timestamp') =>
    (await admin.listOffsets([{ topic, partition: 0, spec }]))[0]?.offset;
  const names = [...cases.map(({ topic }) => topic), 'expired'];
  await admin.createTopics(names.map((name) => ({ name, partitions: 1 }))).orThrow();
  const results = new Map<string, string>();
  for (const { topic, library, codec, minutes } of cases) {
    // Waits for the leader.
    await offsetOf(topic, 'earliest');
    const argv = [library, servers.split(',')[0], topic, codec, ...minutes.map(timeOf)].map(String);
    results.set(topic, `error ${await outputOf(program, argv)}`);
  }
  // A whole check of the retention lies between the first and the last of these deletions.
  for (const end of [1n, 2n, 3n]) {
    await client.producer().send({ topic: 'expired', value: 'old', timestamp: timeOf(-8 * day) });
    const isDeleted = await waitUntil(async () => (await offsetOf('expired', 'earliest')) === end, 60_000, 100);
    if (!isDeleted) throw new Error('retention has not deleted an old record');
  }
  for (const { topic } of cases) {
    const read = await outputOf('kcat', [
      '-b',
      servers,
      '-Ceq',
      '-X',
      'fetch.wait.max.ms=10',
      '-t',
      topic,
      '-f',
      '%T ',
    ]);
    const minutes = read.match(/\d+/g)?.map((timeMs) => (Number(timeMs) - nowMs) / 60_000) ?? [];
    const times = [
      ...[-10 * day, -60, -35, -7, 1].map((each) => ({ timestamp: timeOf(each) })),
      'max-timestamp' as const,
    ];
    const found = await Array.fromAsync(times, (at) => offsetOf(topic, at));
    results.set(topic, `${results.get(topic)}, read [${minutes}], found [${found}]`);
  }
  return results;
}

async function outputOf(program: string, argv: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await run(program, argv);
  if (status !== 0) throw new Error(`${program} ${argv.join(' ')}: ${stderr}`);
  return stdout.trim();
}
