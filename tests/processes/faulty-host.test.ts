// The faults of one host, on real processes. A host is one `naru server`: a broker and a coordinator.
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { freePortOffset } from '../harness/ports.ts';
import { launcher, Program } from '../harness/processes.ts';
import { Server, type Variables } from '../harness/server.ts';

vi.setConfig({ testTimeout: 240_000 });
const patiently = { timeout: 90_000, interval: 250 };
const all = [1, 2, 3];
const servers = new Map<number, Server>();
const partition = { topic: 't', partition: 0 };
let root: string;
let offset: number;
let client: Client;

const portOf = (id: number, base: number) => base + offset + 10 * (id - 1);
const addressOf = (id: number, base = 9092) => `127.0.0.1:${portOf(id, base)}`;
const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i);
const fileOf = (suffix: string, index = 0) =>
  join(root, '1/t-0', readdirSync(join(root, '1/t-0')).filter((name) => name.endsWith(suffix))[index] ?? '');

beforeEach(async () => {
  root = mkdtempSync(join(tmpdir(), 'naru-hosts-'));
  offset = await freePortOffset(3, 3);
  client = new Client({ bootstrapServers: all.map((id) => addressOf(id)), logger: false });
});

afterEach(async () => {
  await client.close();
  await kill(all);
  rmSync(root, { recursive: true });
});

function start(ids: number[], voters = all, variables: Variables = {}): void {
  for (const id of ids) {
    servers.set(
      id,
      new Server({
        KAFKA_NODE_ID: `${id}`,
        KAFKA_CONTROLLER_QUORUM_VOTERS: voters.map((each) => `${each}@${addressOf(each, 9093)}`).join(),
        KAFKA_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
        KAFKA_LISTENERS: `PLAINTEXT://${addressOf(id)},CONTROLLER://${addressOf(id, 9093)}`,
        KAFKA_LOG_DIRS: join(root, `${id}`),
        KAFKA_METRICS_PORT: `${portOf(id, 9404)}`,
        KAFKA_MIN_INSYNC_REPLICAS: '2',
        KAFKA_LOG_RETENTION_CHECK_INTERVAL_MS: '1000',
        ...variables,
      }),
    );
  }
}

async function kill(ids: number[]): Promise<void> {
  await Promise.all(ids.map((id) => servers.get(id)?.[Symbol.asyncDispose]()));
  for (const id of ids) servers.delete(id);
}

async function stop(id: number): Promise<void> {
  await servers.get(id)?.program.stop();
  await kill([id]);
}

const ready = () => Promise.all([...servers.values()].map((server) => server.ready()));

async function untilPrinted(id: number, text: string): Promise<void> {
  const { program } = servers.get(id) as Server;
  await vi.waitFor(() => expect(program.stdout + program.stderr).toMatch(text), patiently);
}

async function create(replicas: number[]): Promise<void> {
  await ready();
  await client
    .admin()
    .createTopics([{ name: 't', assignments: [replicas], configs: { 'segment.bytes': 1_048_576 } }])
    .orThrow();
}

async function write(from: number, to: number): Promise<void> {
  await using producer = client.producer();
  await producer.sendMany(numbers(from, to).map((n) => ({ ...partition, value: `${n}`.padEnd(1_000) })));
}

async function expectRecords(expected: number[]): Promise<void> {
  await using consumer = client.consumer({ autoOffsetReset: 'earliest' });
  consumer.assign([partition]);
  const read: number[] = [];
  await vi.waitFor(
    async () => {
      for (const { value } of await consumer.poll(500)) read.push(Number(`${value}`));
      expect(read.at(-1)).toBe(expected.at(-1));
    },
    { ...patiently, interval: 1 },
  );
  expect(read).toEqual(expected);
}

async function expectOnEveryLeader(expected: number[]): Promise<void> {
  await ready();
  const admin = client.admin();
  for (const id of [2, 3, 1]) {
    await vi.waitFor(async () => {
      await admin.alterPartitionReassignments([{ ...partition, replicas: [...new Set([id, ...all])] }]).orThrow();
      await admin.electLeaders('preferred').settled();
      expect(await admin.describeTopics(['t'])).toMatchObject([{ partitions: [{ leader: id }] }]);
    }, patiently);
    await expectRecords(expected);
  }
}

async function naru(...argv: string[]): Promise<string> {
  const program = new Program(launcher('naru'), argv);
  expect(await program.exited, program.stderr).toBe(0);
  return program.stdout + program.stderr;
}

function coordinatorFile(id: number, voters: number[]): string {
  const members = voters.map((each) => `${each}@${addressOf(each, 10_093)}:${portOf(each, 9093)}`);
  const settings = {
    'node.id': id,
    'data.dir': join(root, `${id}/coordinator`),
    'client.port': portOf(id, 9093),
    'peer.port': portOf(id, 10_093),
    members,
  };
  const path = join(root, `${id}.properties`);
  writeFileSync(
    path,
    Object.entries(settings)
      .map((entry) => entry.join('='))
      .join('\n'),
  );
  return path;
}

async function untilVoters(voters: number[]): Promise<void> {
  const status = () => naru('coordinator', 'status', '--config', coordinatorFile(1, voters));
  await vi.waitFor(async () => expect((await status()).match(/ voter /g)).toHaveLength(voters.length), patiently);
}

test.each(['coordinator add', 'an edited list of voters'])(
  'one host grows by %s, and its copy from before deletes nothing',
  async (way) => {
    start([1], [1]);
    await create([1]);
    await write(0, 5);
    await stop(1);
    cpSync(join(root, '1'), join(root, 'copy'), { recursive: true });
    if (way === 'coordinator add') {
      start([1], [1]);
      for (const voters of [[1, 2], all]) {
        await ready();
        await naru('coordinator', 'add', '--config', coordinatorFile(voters.length, voters));
        start([voters.length], voters);
        await untilVoters(voters);
      }
    } else start(all);
    await untilVoters(all);
    await expectOnEveryLeader(numbers(0, 5));
    await write(5, 1_000);
    await kill(all);
    rmSync(join(root, '1'), { recursive: true });
    renameSync(join(root, 'copy'), join(root, '1'));
    start([1]);
    await untilPrinted(1, 'only voter');
    start([2, 3]);
    await expectOnEveryLeader(numbers(0, 1_000));
  },
);

test.each(['log-state', '.log'])(
  'the file …%s of a deleted topic does not pass for that of its successor',
  async (suffix) => {
    start(all);
    await create(all);
    await write(5_000, 5_900);
    await client
      .admin()
      .deleteRecords([{ ...partition, beforeOffset: 300 }])
      .orThrow();
    const path = fileOf(suffix);
    const content = readFileSync(path);
    expect(await naru('topics', '--bootstrap-server', addressOf(1), '--delete', '--topic', 't')).toMatch(
      'up to 600 records',
    );
    await create(all);
    await write(0, 500);
    await kill(all);
    writeFileSync(path, content);
    start(all);
    await expectOnEveryLeader(numbers(0, 500));
  },
);

test('a clock that is eight days ahead deletes nothing, and a wrong bit costs one segment', async () => {
  const preload = join(root, 'clock.cjs');
  writeFileSync(preload, 'const now = Date.now; Date.now = () => now() + 8 * 86400000;');
  start([1], all, { NODE_OPTIONS: `--require "${preload}"` });
  start([2, 3]);
  await create(all);
  await write(0, 4_000);
  await untilPrinted(1, 'check the clock');
  await stop(1);
  const path = fileOf('.log', 1);
  const intact = readFileSync(path);
  writeFileSync(path, intact.with(5_000, intact.readUInt8(5_000) ^ 1));
  start([1], all, { KAFKA_LOG_SCRUB_INTERVAL_MS: '1000' });
  await vi.waitFor(() => expect(intact.equals(readFileSync(path))).toBe(true), patiently);
  await expectOnEveryLeader(numbers(0, 4_000));
  const files = readdirSync(join(root, '1'), { recursive: true, encoding: 'utf8' });
  expect(files.filter((name) => /-stray.*log$/.test(name))).toHaveLength(1);
});

test('two hosts serve without an operator, although only one of them was in sync', async () => {
  start(all);
  await create(all);
  await stop(1);
  await write(0, 100);
  await kill([2, 3]);
  start([1, 2]);
  await ready();
  await write(100, 200);
  await expectRecords(numbers(0, 200));
  start([3]);
  await expectOnEveryLeader(numbers(0, 200));
});

test.each(['naru log rebuild', 'an unclean election'])(
  'a single replica continues after its oldest segment, and without its state, with %s',
  async (cure) => {
    const resume = async (lostCount: number, printed: string): Promise<void> => {
      start([1], [1]);
      await untilPrinted(1, 'run naru log rebuild');
      await untilPrinted(1, `drops at most ${lostCount} records`);
      if (cure === 'naru log rebuild') {
        await stop(1);
        expect(await naru('log', 'rebuild', join(root, '1/t-0'))).toMatch(printed);
        start([1], [1]);
      } else {
        const flags = ['--bootstrap-server', addressOf(1), '--election-type', 'unclean', '--all-topic-partitions'];
        expect(await naru('leader-election', ...flags)).toMatch(`drops at most ${lostCount} records`);
      }
      await ready();
      await expectRecords(numbers(low, 3_000));
      expect(await client.admin().fetchTopicOffsets('t')).toMatchObject([{ low: BigInt(low), high: 3_000n }]);
      await stop(1);
    };
    start([1], [1]);
    await create([1]);
    await write(0, 3_000);
    await stop(1);
    const low = Number(fileOf('.log', 1).slice(-24, -4));
    for (const suffix of ['.log', '.index', '.timeindex']) rmSync(fileOf(suffix));
    await resume(low, `That offsets 0 to ${low - 1} were deleted on purpose`);
    rmSync(fileOf('log-state'));
    await resume(0, `Records from offset ${low} on can be read`);
  },
);

test('a single replica returns from its quarantine with naru log rebuild', async () => {
  start([1], [1]);
  await create([1]);
  await write(0, 3_000);
  await kill([1]);
  for (const name of ['t-0/log-state', 'log-manifest']) rmSync(join(root, '1', name), { recursive: true });
  await expect(naru('log', 'rebuild', join(root, '1/t-0'))).rejects.toThrow('did not stop cleanly');
  start([1], [1]);
  await untilPrinted(1, 'no intact replica leads');
  const described = await naru('topics', '--bootstrap-server', addressOf(1), '--describe', '--topic', 't');
  const stray = join(root, '1', readdirSync(join(root, '1')).find((name) => name.endsWith('-stray')) ?? '');
  const rebuild = () => naru('log', 'rebuild', stray, `--topic-id=${/TopicId: (\S+)/.exec(described)?.[1]}`);
  await expect(rebuild()).rejects.toThrow('stop its broker first');
  await stop(1);
  expect(await rebuild()).toMatch('offsets 0 to 2999');
  start([1], [1]);
  await ready();
  await write(3_000, 3_001);
  await expectRecords(numbers(0, 3_001));
});

test('a partition directory can be moved to a new data directory by hand', async () => {
  const directories = (...names: string[]) => ({ KAFKA_LOG_DIRS: names.map((name) => join(root, name)).join() });
  start([1], [1], directories('1', 'b'));
  await create([1]);
  await write(0, 100);
  await stop(1);
  mkdirSync(join(root, 'c'));
  renameSync(join(root, '1/t-0'), join(root, 'c/t-0'));
  start([1], [1], directories('1', 'b', 'c'));
  await ready();
  await expectRecords(numbers(0, 100));
});
