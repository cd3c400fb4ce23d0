import { appendFileSync, cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { Client } from '@naru/client';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { freePort, freePortOffset } from '../../harness/ports.ts';
import { launcher, type Output, Program, run } from '../../harness/processes.ts';
import { waitUntil } from '../../harness/wait.ts';
import { type CommandLine, introduction, notRun, tutorials } from './command-lines.ts';

const folder = mkdtempSync(join(tmpdir(), 'naru-tutorials-'));
const place = { cwd: folder, env: { PATH: `${launcher('')}${delimiter}${process.env.PATH}` } };
const brokerIds = [0, 1, 2];
/** The usual port of each node, with the free port that replaces it. */
const ports = new Map<string, number>();
let client: Client;

function localized(line: string): string {
  return line
    .replace('/usr/local/kafka', folder)
    .replace('peter-kafka01.foo.bar', 'localhost')
    .replace(/\b(?:218[12]|909[234])\b/g, (port) => String(ports.get(port)));
}

const shell = (line: string): Promise<Output> => run('sh', ['-c', localized(line)], place);

/** Copies a file of config/ and appends settings, which replace its ports and directories. */
function configure(example: string, name: string, settings: readonly string[]): void {
  cpSync(launcher(`../config/${example}`), join(folder, 'config', name));
  appendFileSync(join(folder, 'config', name), localized(`${settings.join('\n')}\n`));
}

beforeAll(async () => {
  for (const port of ['2181', '2182', '9092', '9093', '9094']) ports.set(port, await freePort());
  symlinkSync(launcher(''), join(folder, 'bin'));
  configure('zookeeper.properties', 'zookeeper.properties', ['dataDir=zookeeper', 'clientPort=2181', 'tickTime=2000']);
  expect(await shell('bin/zookeeper-server-start.sh -daemon config/zookeeper.properties')).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('zookeeper-server-stop.sh stops it'),
    stderr: expect.stringContaining('without effect: tickTime'),
  });
  const user = "--entity-type users --entity-name admin --add-config 'SCRAM-SHA-256=[password=admin-secret]'";
  expect(await shell(`bin/kafka-configs.sh --zookeeper localhost:2181 --alter ${user}`)).toMatchObject({ status: 0 });
  const starts = brokerIds.map((id) => {
    configure('server.properties', `server-${id}.properties`, [
      `broker.id=${id}`,
      `listeners=PLAINTEXT://localhost:${9092 + id}`,
      `log.dirs=kafka-logs-${id}`,
      'zookeeper.connect=localhost:2181',
      'offsets.topic.num.partitions=1',
    ]);
    return shell(`bin/kafka-server-start.sh -daemon config/server-${id}.properties`);
  });
  for (const started of await Promise.all(starts)) expect(started).toMatchObject({ status: 0 });
  client = new Client({ bootstrapServers: localized('localhost:9092'), logger: false });
  const admin = client.admin();
  await waitUntil(async () => (await admin.describeCluster()).brokers.length === 3, 60_000);
}, 180_000);

// Each node is named, because the scripts would otherwise stop the nodes of other tests too.
afterAll(async () => {
  await client?.close();
  await Promise.all(brokerIds.map((id) => shell(`bin/kafka-server-stop.sh config/server-${id}.properties`)));
  const stopped = await shell('cd config && ../bin/zookeeper-server-stop.sh zookeeper.properties');
  rmSync(folder, { recursive: true, force: true });
  expect(stopped.stdout).toMatch(/^the coordinator with pid \d+ has stopped\n$/);
}, 120_000);

async function untilInterrupted({ line, prints, feed }: CommandLine): Promise<Output> {
  await using program = new Program('sh', ['-c', `exec ${localized(line)}`], place);
  await using producer = client.producer();
  const isDone = async (): Promise<boolean> => {
    if (feed !== undefined) await producer.send({ topic: feed, value: 'fed' });
    return prints.test(program.stdout) || !program.isRunning;
  };
  await waitUntil(isDone, 50_000, 100);
  const status = await program.stop('SIGINT');
  return { status, stdout: program.stdout, stderr: program.stderr };
}

test.each([...introduction, ...tutorials].map((one) => [one.line, one] as const))(
  '%s',
  async (line, one) => {
    const options = { ...place, input: one.input ?? '' };
    const output = one.isEndless ? await untilInterrupted(one) : await run('sh', ['-c', localized(line)], options);
    expect(`${output.stdout}${output.stderr}`).toMatch(one.prints);
    expect(output.status).toBe(one.status ?? 0);
  },
  90_000,
);

test("no line that is left out runs one of Kafka's tools", () => {
  const lines = Object.values(notRun).flat();
  expect(lines.filter((line) => /(?:^|bin\/)(?:kafka|zookeeper)-/.test(line))).toEqual([]);
});

test('the user that --zookeeper added before any broker ran exists', async () => {
  const [admin] = await client.admin().describeUserScramCredentials(['admin']);
  expect(admin?.credentials).toMatchObject([{ mechanism: 'SCRAM-SHA-256' }]);
});

test('unregistering a stopped broker names the partitions that remain on it', async () => {
  await client
    .admin()
    .createTopics([{ name: 'lonely', assignments: [[2]] }])
    .orThrow();
  expect((await shell('kafka-server-stop --node-id=2 config/server-2.properties')).status).toBe(0);
  const unregister = () => shell('kafka-cluster unregister --bootstrap-server localhost:9092 --id 2');
  await expect.poll(unregister, { timeout: 60_000 }).toEqual({
    status: 0,
    stdout: 'Broker 2 is no longer registered.\n',
    stderr: expect.stringMatching(/only replica of .*lonely-0.*\n.*still has a replica of .*peter-overview01-0/),
  });
}, 120_000);

test('a local cluster announces its start, and keeps the size and the ports of its last start', async () => {
  const portOffset = await freePortOffset(1, 1);
  mkdirSync(join(folder, '.naru'));
  writeFileSync(
    join(folder, '.naru/cluster.json'),
    JSON.stringify({ version: 1, brokers: 1, coordinators: 1, portOffset }),
  );
  await using starter = new Program(launcher('naru'), ['cluster', 'start'], place);
  await starter.waitUntilReady('the cluster', () => starter.stdout.includes('Naru is ready'));
  expect(await starter.stop()).toBe(0);
  expect(starter.stderr).toMatch(/^Starting Naru: 1 brokers, 1 coordinators/);
  expect(starter.stdout).toContain(`bootstrap servers: localhost:${9092 + portOffset}\n`);
}, 120_000);
