import { expect, test } from 'vitest';
import { runTool } from '../harness/processes.ts';
import { TestCluster } from './test-cluster.ts';

const cluster = new TestCluster({ brokers: 1, coordinators: 1 });
const [topics, configs] = [cluster.tool('kafka-topics.sh'), cluster.tool('kafka-configs.sh')];
const naru = (...argv: string[]) => runTool('naru', [...argv, '--bootstrap-server', cluster.bootstrapServers]);
const setting = 'log.recompression.enable';

test('the tools name the broker setting until it is on, and the topic is then compressed', async () => {
  const warned = { status: 0, stderr: expect.stringContaining(`${setting}=true`) };
  const options = ['compression.type=zstd', 'retention.bytes=1000000'].flatMap((one) => ['--config', one]);
  const alter = () => configs('--alter', '--topic', 'logs', '--add-config', 'compression.type=zstd');
  const file = cluster.file('cluster.yaml', 'topics: [{name: logs, configs: {compression.type: zstd}}]');
  expect(await topics('--create', '--topic', 'logs', '--partitions', '1', ...options)).toMatchObject(warned);
  expect(await alter()).toMatchObject(warned);
  expect(await naru('apply', file)).toMatchObject(warned);
  expect((await naru('doctor')).stdout).toMatch(/without effect: logs.*retention.bytes.*log.recompression.enable/s);

  await configs('--alter', '--broker-defaults', '--add-config', `${setting}=true`);
  expect(await alter()).toMatchObject({ status: 0, stderr: '' });
  const examined = (await naru('doctor')).stdout;
  expect(examined).toContain(`time zone data ${process.versions.tz}: brokers 1`);
  expect(examined).not.toContain(setting);
  const values = Array.from({ length: 5_000 }, (_, id) => JSON.stringify({ id, text: 'a similar line '.repeat(60) }));
  await cluster.client.producer().sendMany(values.map((value) => ({ topic: 'logs', value })));
  const { stdout } = await cluster.tool('kafka-log-dirs.sh')('--describe', '--topic-list', 'logs');
  expect(Number(/"size":(\d+)/.exec(stdout)?.[1])).toBeLessThan(200_000);
  const consumer = cluster.tool('kafka-console-consumer.sh');
  const read = await consumer('--topic', 'logs', '--partition', '0', '--offset', 'earliest', '--max-messages', '5000');
  expect(read.stdout.trimEnd().split('\n')).toEqual(values);
}, 120_000);
