import assert from 'node:assert';
import { Client } from '@naru/client';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { runTool } from '../../tests/harness/processes.ts';
import { createTopic } from '../../tests/harness/topics.ts';
import { atLeast, type Figure } from '../report.ts';

const partitions = 4;
const recordsPerWrite = 10_000;
const runs = 3;

/** Both programs read a topic and its copy from one broker. Their times include the start of the process. */
export async function benchVerify(scale: number): Promise<Figure[]> {
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1 });
  const servers = cluster.bootstrapServers;
  await using client = new Client({ bootstrapServers: servers, logger: false });
  const [producer, timestamp] = [client.producer(), Date.now()];
  const records = Math.ceil(400 * scale) * recordsPerWrite;
  for (const topic of ['orders', 'copy.orders']) {
    await createTopic(client, { name: topic, partitions });
    for (let first = 0; first < records; first += recordsPerWrite) {
      const keys = Array.from({ length: recordsPerWrite }, (_, i) => String(first + i));
      await producer.sendMany(keys.map((key) => ({ topic, key, timestamp, value: key.padEnd(100, ' some text') })));
    }
  }
  const rateOf = async (command: string): Promise<number> => {
    const rates: number[] = [];
    while (rates.length < runs) {
      const startedAtMs = performance.now();
      const { status, stdout, stderr } = await runTool('naru', command.split(' '));
      assert.strictEqual(status, 0, stdout + stderr);
      rates.push((2 * records * 1_000) / (performance.now() - startedAtMs));
    }
    return rates.sort((a, b) => a - b)[runs >> 1] as number;
  };
  const value = await rateOf(`verify --source ${servers} --target ${servers} --prefix copy.`);
  const plain = await rateOf(
    `consumer-perf-test --bootstrap-server ${servers} --include .*orders --num-records ${2 * records}`,
  );
  const limit = { name: 'plain consumer', value: plain };
  return [
    { name: 'naru verify: records read from both sides', value, limit, unit: 'records/s', aim: atLeast(0.5, 'limit') },
  ];
}
