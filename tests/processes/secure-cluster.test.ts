import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { Client, type ClientOptions } from '@naru/client';
import { afterAll, expect, test } from 'vitest';
import { freePortOffset } from '../harness/ports.ts';
import { type Output, runTool } from '../harness/processes.ts';

const folder = mkdtempSync(join(tmpdir(), 'naru-secure-'));
const data = join(folder, 'data');
const clientProperties = join(data, 'client.properties');
const portOffset = await freePortOffset(1, 1);
const servers = `localhost:${9092 + portOffset}`;

const cluster = (...argv: string[]): Promise<Output> => runTool('naru', ['cluster', ...argv, '--data-dir', data]);
const size = ['--brokers', '1', '--coordinators', '1', '--port-offset', `${portOffset}`];
let running: Promise<Output> | undefined;

async function start(...argv: string[]): Promise<void> {
  running = cluster('start', ...size, ...argv);
  await expect.poll(async () => (await cluster('status')).status, { timeout: 60_000, interval: 200 }).toBe(0);
}

/** Stops the cluster and returns its output. */
async function stop(): Promise<string> {
  await cluster('stop');
  const finished = await running;
  running = undefined;
  expect(finished?.status).toBe(0);
  return finished?.stdout ?? '';
}

afterAll(async () => {
  if (running !== undefined) await stop();
  rmSync(folder, { recursive: true, force: true });
}, 60_000);

function tool(name: string, argv: readonly string[], input = ''): Promise<Output> {
  return runTool(name, ['--bootstrap-server', servers, ...argv], { input });
}

/** The options in the program that the cluster prints. */
function printedOptions(output: string): ClientOptions {
  const [, options] = /new Client\((\{.*?\n {2}\})\);/s.exec(output) ?? [];
  return new Function('readFileSync', `return ${options}`)(readFileSync) as ClientOptions;
}

test('clients connect with the printed settings only, also after the next start', async () => {
  await start('--secure');
  const login = ['--command-config', clientProperties];
  const forOthers = ['client.properties', 'security', 'broker-1', 'coordinator-1'].filter(
    (name) => statSync(join(data, name)).mode & 0o077,
  );
  expect(forOthers).toEqual([]);
  expect(await tool('kafka-topics.sh', [...login, '--create', '--topic', 't'])).toMatchObject({ status: 0 });
  expect(await tool('kafka-console-producer.sh', [...login, '--topic', 't'], 'one\n')).toMatchObject({ status: 0 });
  const refused = await tool('kafka-topics.sh', ['--list']);
  expect(refused).toMatchObject({ status: 1, stdout: '' });
  expect(refused.stderr).toContain('expects TLS');

  const doctor = JSON.parse((await runTool('naru', ['doctor', '--data-dir', data, '--json'])).stdout);
  expect(doctor.seen).toContainEqual(expect.stringContaining('brokers 1, controller 1'));
  expect(readFileSync(join(data, '.gitignore'), 'utf8')).toMatch(/^\*$/m);

  const before = readFileSync(clientProperties, 'utf8');
  const printed = await stop();
  expect(printed).toContain(`--command-config ${clientProperties}`);
  expect(printed).not.toContain(readFileSync(join(data, 'security', 'password'), 'utf8'));
  await start();
  expect(readFileSync(clientProperties, 'utf8')).toBe(before);

  const options = printedOptions(printed);
  const client = new Client(options);
  const consumer = client.consumer({ groupId: 'g', autoOffsetReset: 'earliest' });
  consumer.subscribe(['t']);
  const values: string[] = [];
  while (values.length === 0) for (const { value } of await consumer.poll(1_000)) values.push(String(value));
  expect(values).toEqual(['one']);
  // This call opens a connection in Kafka's protocol, which needs TLS and SASL as well.
  expect(await client.admin().describeMetadataQuorum()).toMatchObject({ leaderId: 1, voters: [{ replicaId: 1 }] });
  await client.close();
  const stranger = new Client({ ...options, sasl: { mechanism: 'scram-sha-512', username: 'admin', password: 'x' } });
  await expect(stranger.admin().listTopics()).rejects.toThrow('Authentication failed');
  await stranger.close();
}, 180_000);

const nodes = { 'broker-1': 9404 + portOffset, 'coordinator-1': 9405 + portOffset };
type Node = keyof typeof nodes;

async function ask(node: Node, request: string, token?: string, body?: object): Promise<[number, string]> {
  const [method = '', path] = request.split(' ');
  const headers = { 'content-type': 'application/json', ...(token ? { authorization: `Bearer ${token}` } : {}) };
  const response = await fetch(`http://127.0.0.1:${nodes[node]}${path}`, {
    method,
    headers,
    body: JSON.stringify(body),
  });
  return [response.status, await response.text()];
}

const tokenOf = (node: Node): string => readFileSync(join(data, node, 'admin.token'), 'utf8').trim();

function auditOf(node: Node): unknown[] {
  const lines = readFileSync(join(data, node, 'audit.log'), 'utf8')
    .trim()
    .split('\n');
  return lines.map((line) => JSON.parse(line)).filter(({ listener }) => listener === 'HTTP');
}

test.each(['broker-1', 'coordinator-1'] as const)(
  'the log level of %s changes only with its token',
  async (node) => {
    if (running === undefined) await start('--secure');
    const setLevel = (token?: string) => ask(node, 'PUT /v1/log-level', token, { level: 'silent' });
    expect(await setLevel()).toEqual([401, expect.stringContaining('admin.token')]);
    expect((await setLevel(tokenOf(node === 'broker-1' ? 'coordinator-1' : 'broker-1')))[0]).toBe(401);
    expect(await ask(node, 'GET /v1/log-level')).toEqual([200, '{"level":"info"}\n']);
    expect(await setLevel(tokenOf(node))).toEqual([200, '{"level":"silent"}\n']);
    const refused = { event: 'denied', host: '127.0.0.1', needs: expect.stringContaining('PUT /v1/log-level') };
    const changed = { event: 'changed', principal: 'Token:admin.token', action: 'PUT /v1/log-level', level: 'silent' };
    await expect.poll(() => auditOf(node), { timeout: 30_000 }).toMatchObject([refused, refused, changed]);
    for (const path of ['/metrics', '/livez', '/readyz', '/startupz'])
      expect((await ask(node, `GET ${path}`))[0]).toBe(200);
  },
  120_000,
);

test("maintenance mode needs the broker's token, which the hook for Kubernetes sends", async () => {
  if (running === undefined) await start('--secure');
  const isOn = async (): Promise<boolean> => JSON.parse((await ask('broker-1', 'GET /v1/maintenance'))[1]).maintenance;
  expect([(await ask('broker-1', 'PUT /v1/maintenance'))[0], await isOn()]).toEqual([401, false]);
  const hook = join(import.meta.dirname, '..', '..', 'deploy', 'k8s', 'base', 'before-stop.mjs');
  const env = { ...process.env, ADMIN_TOKEN_FILE: join(data, 'broker-1', 'admin.token') };
  await promisify(execFile)(process.execPath, [hook, String(nodes['broker-1']), '0'], { env });
  expect([(await ask('broker-1', 'DELETE /v1/maintenance'))[0], await isOn()]).toEqual([401, true]);
  expect([(await ask('broker-1', 'DELETE /v1/maintenance', tokenOf('broker-1')))[0], await isOn()]).toEqual([
    200,
    false,
  ]);
  await expect
    .poll(() => auditOf('broker-1').slice(-4), { timeout: 30_000 })
    .toMatchObject([
      { event: 'denied' },
      { event: 'changed', action: 'PUT /v1/maintenance' },
      { event: 'denied' },
      { event: 'changed', action: 'DELETE /v1/maintenance' },
    ]);
}, 120_000);
