// The tools that describe a cluster as a whole: API versions, features, the quorum, storage and the coordinators' tree.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import { runTool } from '../harness/processes.ts';
import { TestCluster } from './test-cluster.ts';

const cluster = new TestCluster({ brokers: 2, coordinators: 1 });
let clusterId = '';

beforeAll(async () => {
  await using admin = cluster.client.admin();
  await admin.createTopics([{ name: 'orders', partitions: 2, replicationFactor: 2 }]).orThrow();
  clusterId = (await admin.describeCluster()).clusterId;
}, 60_000);

test('kafka-broker-api-versions lists the APIs of every broker', async () => {
  const { status, stdout } = await cluster.run('kafka-broker-api-versions', []);
  expect(status).toBe(0);
  expect(stdout.match(/^\S+:\d+ \(id: \d rack: \S+ isFenced: false\) -> \($/gm)).toHaveLength(2);
  expect(stdout).toContain('\tMetadata(3): 0 to 13 [usable: 13],\n');
});

describe('kafka-features.sh', () => {
  const features = cluster.tool('kafka-features.sh');

  test('describes metadata.version by the name of its release', async () => {
    const { stdout } = await features('describe');
    expect(stdout).toMatch(/^Feature: metadata\.version .* FinalizedVersionLevel: 4\.4-IV2 +Epoch: 0$/m);
    expect(stdout).toMatch(/^Feature: transaction\.version .* FinalizedVersionLevel: 2 /m);
  });

  test('accepts the current level, and rejects another one', async () => {
    const current = await features('upgrade', '--release-version', '4.4', '--dry-run');
    expect(current).toMatchObject({ status: 0, stdout: 'metadata.version can be upgraded to 33.\n' });
    const other = await features('disable', '--feature', 'group.version');
    expect(other).toMatchObject({ status: 1, stderr: expect.stringContaining('supports only level 1') });
  });
});

describe('kafka-metadata-quorum.sh', () => {
  const quorum = cluster.tool('kafka-metadata-quorum.sh');

  test('--status shows the coordinator as the voter and the brokers as observers', async () => {
    const { stdout } = await quorum('describe', '--status');
    expect(stdout).toContain(`ClusterId:              ${clusterId}\nLeaderId:               1\n`);
    expect(stdout).toMatch(/^CurrentVoters: +\[\{"id": 1, "endpoints": \["COORDINATOR:\/\/\S+"\]\}\]$/m);
    // Broker 1 has the same id as the coordinator, but not its address.
    expect(stdout).toContain('CurrentObservers:       [{"id": 1}, {"id": 2}]\n');
  });

  test('--replication has a row for each node', async () => {
    const { stdout } = await quorum('describe', '--replication', '--human-readable');
    const rows = stdout.trim().split('\n').slice(1);
    expect(rows.map((row) => row.split('\t')[6]?.trim())).toEqual(['Leader', 'Observer', 'Observer']);
    expect(rows[0]).toMatch(/\t0 +\t\d+ ms ago/);
  });
});

describe('kafka-storage.sh', () => {
  const storage = (...argv: string[]) => runTool('kafka-storage.sh', argv);

  test("prepares a directory with the commands of Kafka's quick start, and says what has no effect", async () => {
    const id = (await storage('random-uuid')).stdout.trim();
    expect(id).toMatch(/^\w[\w-]{21}$/);
    const file = cluster.file('new.properties', `broker.id=7\nlog.dirs=${cluster.path('new')}\n`);
    const { status, stderr } = await storage('format', '--standalone', '-t', id, '-c', file);
    expect([status, existsSync(cluster.path('new'))]).toEqual([0, true]);
    expect(stderr).toContain('--cluster-id has no effect');
  });

  test('shows the identity of a directory that is in use, and does not format it again', async () => {
    const directory = join(cluster.local.dataDirectory, 'broker-1', 'data');
    const file = cluster.file('used.properties', `broker.id=1\nlog.dirs=${directory}\n`);
    expect((await storage('info', '-c', file)).stdout).toContain(`cluster.id=${clusterId}`);
    expect(await storage('format', '-c', file)).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('already formatted'),
    });
  });
});

describe('zookeeper-shell', () => {
  const shell = async (argv: readonly string[], input = '') => {
    const [{ port } = { port: 0 }] = (await cluster.client.admin().describeMetadataQuorum()).nodes[0]?.endpoints ?? [];
    return runTool('zookeeper-shell', [`localhost:${port}`, ...argv], { input });
  };

  test('runs the command in its arguments', async () => {
    expect(await shell(['ls', '/brokers/ids'])).toMatchObject({ status: 0, stdout: '[1, 2]\n' });
    const [data = '', ...stat] = (await shell(['get', '-s', '/brokers/ids/2'])).stdout.split('\n');
    expect(JSON.parse(data)).toHaveProperty('endpoints');
    expect(stat).toContain(`dataLength = ${Buffer.byteLength(data)}`);
  });

  test('reads commands from standard input, continues after errors, and changes nothing', async () => {
    const lines = ['rmr /brokers/topics/orders', 'get /missing', 'stat /brokers/ids/', 'ls -R /brokers/topics', 'quit'];
    const { status, stdout, stderr } = await shell([], [...lines, 'ls /'].join('\r\n'));
    expect(status).toBe(1);
    expect(stderr).toMatch(/^rmr is not available.*\nNode does not exist: \/missing\n$/);
    expect(stdout).toContain('numChildren = 2\n/brokers/topics\n');
    expect(stdout).toContain('\n/brokers/topics/orders\n');
    expect(stdout).not.toContain('[');
  });
});
