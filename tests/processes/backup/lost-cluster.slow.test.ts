import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { Client, type ClientOptions, type ConsumerRecord, TopicAuthorizationError } from '@naru/client';
import { afterAll, expect, test, vi } from 'vitest';
import { askControl, successOf } from '../../../services/cli/src/local-cluster/control.ts';
import { S3Server } from '../../connect/stores/servers.ts';
import { ifAvailable, Unavailable } from '../../harness/installed.ts';
import { keepLogs } from '../../harness/logs.ts';
import { freePortOffset } from '../../harness/ports.ts';
import { launcher, Program, runTool } from '../../harness/processes.ts';
import type { Entry } from './bank.ts';
import { readCommitted } from './read-committed.ts';

const intervalMs = 5_000;
const patience = { timeout: 120_000, interval: 1_000 };
const cwd = mkdtempSync(join(tmpdir(), 'naru-lost-'));
const data = join(cwd, '.naru');
const offset = await freePortOffset(3, 3);
const bootstrapServers = `localhost:${9092 + offset}`;
const asAdmin = ['--bootstrap-server', bootstrapServers, '--command-config', '.naru/client.properties'];
const env: Record<string, string> = { AWS_EC2_METADATA_DISABLED: 'true' };
const stack = new AsyncDisposableStack();

afterAll(async () => {
  await stack.disposeAsync();
  keepLogs(data);
  rmSync(cwd, { recursive: true, force: true });
}, 120_000);

const secret = (name: string): string => readFileSync(join(data, 'security', name), 'utf8').trim();

async function naru(...argv: string[]): Promise<string> {
  const { status, stdout, stderr } = await runTool('naru', argv, { cwd, env, timeoutMs: patience.timeout });
  expect(status, `naru ${argv.join(' ')}: ${stderr}`).toBe(0);
  return stdout;
}

async function startCluster(): Promise<Program> {
  mkdirSync(join(data, 'connect'), { recursive: true });
  writeFileSync(join(data, 'connect/connect.properties'), 'exactly.once.source.support=enabled\n');
  const argv = ['cluster', 'start', '--secure', '--connect', '--port-offset', `${offset}`];
  const cluster = new Program(launcher('naru'), argv, { cwd, env });
  stack.defer(async () => void (await cluster.stop()));
  await cluster.waitUntilReady('the cluster', () => cluster.stdout.includes('Connect: '), patience.timeout);
  return cluster;
}

function loginOf(username: 'admin' | 'bank'): ClientOptions {
  const password = username === 'admin' ? secret('password') : 'password of the bank';
  return { bootstrapServers, ssl: { ca: secret('ca.pem') }, sasl: { mechanism: 'scram-sha-512', username, password } };
}

/** Creates the topics, the user, the ACLs and the connector. Only the backup brings them into the second cluster. */
async function setUp(): Promise<void> {
  await using client = new Client(loginOf('admin'));
  const admin = client.admin();
  const topics = ['bank-entries', 'bank-balances', 'bank-notices'].map((name) => ({ name, partitions: 3 }));
  await admin.createTopics([...topics, { name: 'bank-rates', partitions: 1 }, { name: 'private' }]).orThrow();
  const user = { user: 'bank', mechanism: 'SCRAM-SHA-512', password: 'password of the bank' } as const;
  await admin.alterUserScramCredentials([user]).orThrow();
  for (const type of ['topic', 'group', 'transactional-id'] as const) {
    const entry = { principal: 'User:bank', operation: 'all' } as const;
    await admin.createAcls([{ pattern: { type, name: 'bank-', patternType: 'prefixed' }, entry }]).orThrow();
  }
  const set = { 'share.isolation.level': 'read_committed', 'share.auto.offset.reset': 'earliest' };
  await admin.incrementalAlterConfigs([{ resource: { type: 'group', name: 'bank-notices' }, set }]).orThrow();
  const source = { file: join(cwd, 'rates.txt'), topic: 'bank-rates', 'value.converter': 'StringConverter' };
  const access = { ca: secret('ca.pem'), auth: `admin:${secret('password')}` };
  const status = await new Promise((resolve, reject) => {
    const options = { ...access, method: 'PUT', headers: { 'content-type': 'application/json' } };
    request(`https://localhost:${8083 + offset}/connectors/rates/config`, options)
      .on('response', (response) => resolve(response.resume().statusCode))
      .on('error', reject)
      .end(JSON.stringify({ 'connector.class': 'FileStreamSource', ...source }));
  });
  expect(status).toBe(201);
}

/** The applications keep their local state, which is ahead of the restored cluster. */
function startBank(): Program {
  const argv = [join(import.meta.dirname, 'bank.ts'), JSON.stringify(loginOf('bank')), join(cwd, 'state')];
  return stack.use(new Program(process.execPath, argv));
}

function commitsOf(bank: Program): { transfer: string; atMs: number }[] {
  expect(bank.isRunning, bank.stderr).toBe(true);
  return [...bank.stdout.matchAll(/^committed (\S+) (\d+)$/gm)].map(([, transfer = '', atMs]) => ({
    transfer,
    atMs: Number(atMs),
  }));
}

const entryOf = ({ value }: ConsumerRecord): Entry => JSON.parse(`${value}`);
const placeOf = ({ partition, offset, value }: ConsumerRecord): string => `${partition}@${offset} ${value}`;

function sumsBy(records: readonly ConsumerRecord[], keyOf: (record: ConsumerRecord) => string): Map<string, number> {
  const sums = new Map<string, number>();
  for (const record of records) sums.set(keyOf(record), (sums.get(keyOf(record)) ?? 0) + entryOf(record).amount);
  return sums;
}

async function expectConsistency(client: Client, rates: readonly string[]): Promise<void> {
  const values = async (topic: string): Promise<string[]> =>
    (await readCommitted(client, topic)).map(({ value }) => `${value}`);
  const isBalanced = async (): Promise<void> => {
    const entries = await readCommitted(client, 'bank-entries');
    const transfers = sumsBy(entries, (record) => entryOf(record).transfer);
    expect([...transfers].filter(([name, sum]) => sum !== 0 || name.startsWith('aborted'))).toEqual([]);
    expect(entries).toHaveLength(2 * transfers.size);
    const balances = new Map(
      (await readCommitted(client, 'bank-balances')).map(({ key, value }) => [`${key}`, Number(`${value}`)]),
    );
    expect(balances).toEqual(sumsBy(entries, ({ key }) => `account-${key}`));
    const notices = await values('bank-notices');
    expect(new Set(notices)).toEqual(new Set(entries.map(({ value }) => `${value}`)));
    expect(await values('bank-rates')).toEqual(rates);
  };
  await vi.waitFor(isBalanced, patience);
}

/** Runs the applications until each has worked for three intervals, and then destroys every node. */
async function workUntilDisaster(url: string) {
  const cluster = await startCluster();
  await setUp();
  await naru('backup', 'enable', url, '--interval', `${intervalMs / 1_000}s`, ...asAdmin);
  const bank = startBank();
  await using client = new Client({ ...loginOf('bank'), logger: false });
  for (const topic of ['bank-balances', 'bank-notices', 'bank-rates']) {
    await expect
      .poll(async () => commitsOf(bank) && (await readCommitted(client, topic)).length, patience)
      .toBeGreaterThan(0);
  }
  const early = [...(await readCommitted(client, 'bank-entries')), ...(await readCommitted(client, 'bank-rates'))].map(
    placeOf,
  );
  await delay((3 + Math.random()) * intervalMs);
  const { nodes } = successOf(await askControl(data, { command: 'status' }), data);
  const pids = nodes.flatMap(({ pid }) => pid ?? []);
  const [commits, lostMs] = [commitsOf(bank), Date.now()];
  expect(pids.length).toBeGreaterThanOrEqual(6);
  for (const pid of pids) process.kill(pid, 'SIGKILL');
  await Promise.all([bank.kill(), cluster.stop()]);
  keepLogs(data);
  rmSync(data, { recursive: true });
  return { early, due: commits.filter(({ atMs }) => atMs < lostMs - 2 * intervalMs).map(({ transfer }) => transfer) };
}

test('a secured cluster loses every disk, and its applications continue after a restore from S3', {
  timeout: 900_000,
}, async ({ skip }) => {
  const s3 = await ifAvailable(() => S3Server.start());
  if (s3 instanceof Unavailable) return skip(s3.message);
  Object.assign(env, stack.use(s3).environment());
  const url = s3.storeUrl('bank');
  const rates: string[] = [];
  const feeder = setInterval(() => {
    rates.push(`rate ${rates.length}`);
    appendFileSync(join(cwd, 'rates.txt'), `${rates.at(-1)}\n`);
  }, 300);
  stack.defer(() => clearInterval(feeder));
  const { early, due } = await workUntilDisaster(url);

  await naru('backup', 'list', url);
  await naru('backup', 'verify', url);
  const saved = await s3.paths('bank');
  await naru('backup', 'restore', url, '--secure', '--port-offset', `${offset}`);
  await startCluster();
  await using client = new Client({ ...loginOf('bank'), logger: false });
  const restored = await readCommitted(client, 'bank-entries');
  expect([...restored, ...(await readCommitted(client, 'bank-rates'))].map(placeOf)).toEqual(
    expect.arrayContaining(early),
  );
  expect(restored.map((record) => entryOf(record).transfer)).toEqual(expect.arrayContaining(due));
  await expect(readCommitted(client, 'private')).rejects.toThrow(TopicAuthorizationError);

  const bank = startBank();
  await expect.poll(() => commitsOf(bank).length, patience).toBeGreaterThan(20);
  bank.child.stdin.end();
  await bank.waitUntilReady('the last transfer', () => bank.stdout.includes('ended'));
  clearInterval(feeder);
  await expectConsistency(client, rates);

  expect(await s3.paths('bank')).toEqual(saved);
  await naru('backup', 'resume', ...asAdmin);
  await naru('backup', 'now', ...asAdmin);
  await naru('backup', 'verify', url);
});
