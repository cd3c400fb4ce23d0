import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { bootstrapServers, type ClusterLayout, httpAddress, nodesOf } from '@naru/cli';
import { Client } from '@naru/client';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { freePortOffset } from '../harness/ports.ts';
import { launcher, runTool } from '../harness/processes.ts';
import { createTopic, partitionsOf } from '../harness/topics.ts';

const openFilesMax = 256;
const patience = { timeout: 120_000, interval: 200 };
const testMsMax = 400_000;
const hasPrlimit = spawnSync('prlimit', ['--version']).status === 0;

let folder: string;
let layout: ClusterLayout;
let supervisor: ChildProcess | undefined;
let client: Client;
/** Broker 3 has a small disk of its own, with its data, node.log and node.pid. */
let hasSmallDisk = false;
const sockets: Socket[] = [];

const pathOf = (node: string, name = ''): string => join(folder, node, name);
const logOf = (node: string): string => readFileSync(pathOf(node, 'node.log'), 'utf8');
const pidOf = (node: string): string => readFileSync(pathOf(node, 'node.pid'), 'utf8').trim();
const pids = (): string[] => nodesOf(layout).map(({ name }) => pidOf(name));
const cluster = (...argv: string[]) => runTool('naru', ['cluster', ...argv, '--data-dir', folder]);

function httpOf(node: string): string {
  const found = nodesOf(layout).find(({ name }) => name === node);
  if (found === undefined) throw new Error(`no node ${node}`);
  return httpAddress(found, layout);
}

/** The body of the response, or the error. */
function get(node: string, path: string): Promise<string> {
  return fetch(`http://${httpOf(node)}${path}`).then((response) => response.text(), String);
}

async function untilCondition(node: string, name: string, value: 0 | 1): Promise<void> {
  await expect.poll(() => get(node, '/metrics'), patience).toContain(`naru_condition{condition="${name}"} ${value}`);
}

async function untilAllRun(): Promise<void> {
  const running = async () => (await cluster('status')).stdout.match(/\brunning\b/g)?.length ?? 0;
  await vi.waitUntil(async () => (await running()) >= nodesOf(layout).length, patience);
}

/** Starts all nodes with few descriptors. The output of the command goes to a device that is always full. */
async function start(): Promise<void> {
  const full = openSync('/dev/full', 'w');
  const size = ['--coordinators', '1', '--port-offset', String(layout.portOffset), '--data-dir', folder];
  const settings = ['--override', 'log.flush.offset.checkpoint.interval.ms=1000'];
  const command = [launcher('naru'), 'cluster', 'start', ...size, ...settings];
  supervisor = spawn('prlimit', [`--nofile=${openFilesMax}`, ...command], { stdio: ['ignore', full, full] });
  closeSync(full);
  await untilAllRun();
}

async function stop(): Promise<void> {
  if (supervisor === undefined || supervisor.exitCode !== null) return;
  const ended = once(supervisor, 'exit');
  supervisor.kill('SIGTERM');
  await ended;
}

async function untilInSync(topic: string): Promise<void> {
  const smallestIsr = async () => Math.min(...(await partitionsOf(client, topic)).map(({ isr }) => isr.length));
  await expect.poll(smallestIsr, patience).toBe(3);
}

/** Writes one value to each partition with acks=all, and returns the values. */
async function write(topic: string, partitions: number, round: string): Promise<string[]> {
  const values = Array.from({ length: partitions }, (_, partition) => `${round}-${partition}`);
  const producer = client.producer();
  await producer.sendMany(values.map((value, partition) => ({ topic, partition, value })));
  await producer.close();
  return values;
}

async function expectValues(topic: string, partitions: number, values: readonly string[]): Promise<void> {
  const consumer = client.consumer({ autoOffsetReset: 'earliest' });
  consumer.assign(Array.from({ length: partitions }, (_, partition) => ({ topic, partition })));
  const read: string[] = [];
  for await (const { value } of consumer) {
    if (read.push(Buffer.from(value ?? []).toString()) === values.length) break;
  }
  await consumer.close();
  expect(read.sort()).toEqual(values.toSorted());
}

/** Opens connections that send nothing, more than the node has descriptors. */
async function flood(port: number): Promise<void> {
  const opened = Array.from({ length: openFilesMax + 4 }, () => connect(port, 'localhost').on('error', () => {}));
  sockets.push(...opened);
  await Promise.allSettled(opened.map((socket) => once(socket, 'connect')));
}

function fillDisk(): void {
  expect(() => writeFileSync(pathOf('broker-3', 'filler'), Buffer.alloc(32 * 1_048_576), { flag: 'a' })).toThrow(
    'ENOSPC',
  );
}

describe.skipIf(!hasPrlimit)(`a cluster whose nodes may open ${openFilesMax} files (needs prlimit)`, () => {
  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'naru-limits-'));
    mkdirSync(pathOf('broker-3'));
    hasSmallDisk = spawnSync('mount', ['-t', 'tmpfs', '-o', 'size=24m', 'tmpfs', pathOf('broker-3')]).status === 0;
    layout = { version: 1, brokers: 3, coordinators: 1, portOffset: await freePortOffset(3, 1) };
    await start();
    client = new Client({ bootstrapServers: bootstrapServers(layout), logger: false });
    await createTopic(client, { name: 'first', partitions: 3, replicationFactor: 3 });
  }, testMsMax);

  afterEach(() => {
    for (const socket of sockets.splice(0)) socket.destroy();
    rmSync(pathOf('broker-3', 'filler'), { force: true });
  });

  afterAll(async () => {
    await client?.close();
    await stop();
    if (hasSmallDisk) spawnSync('umount', ['--lazy', pathOf('broker-3')]);
    rmSync(folder, { recursive: true, force: true });
  }, testMsMax);

  test('idle connections to every port crash no node and stop no write (row 74)', { timeout: testMsMax }, async () => {
    const before = pids();
    const values = await write('first', 3, 'before');
    for (const { name, clientPort } of nodesOf(layout)) {
      await flood(clientPort);
      await flood(Number(httpOf(name).split(':')[1]));
      await untilCondition(name, 'descriptors-exhausted', 1);
    }
    expect(logOf('broker-1')).toMatch(/limit of 256 open files allows \d+ connections/);
    expect(await get('broker-1', '/metrics')).toMatch(/^naru_descriptors_refused_connections_total [1-9]/m);
    values.push(...(await write('first', 3, 'during')));
    expect(pids()).toEqual(before);
    // A broker that starts now can still open its session and connect to its leaders.
    expect(await cluster('restart', 'broker-2')).toMatchObject({ status: 0 });
    await untilInSync('first');
    await expectValues('first', 3, values);
    await untilAllRun();
  });

  test('a broker survives a full disk under its data and its log, and starts on it', { timeout: testMsMax }, async ({
    skip,
  }) => {
    skip(!hasSmallDisk, 'this user may not mount a tmpfs');
    const pid = pidOf('broker-3');
    fillDisk();
    await createTopic(client, { name: 'second', partitions: 30, replicationFactor: 3 });
    await untilCondition('broker-3', 'disk-full', 1);
    const values = await write('second', 30, 'full');
    expect(pidOf('broker-3')).toBe(pid);
    process.kill(Number(pid), 'SIGKILL');
    fillDisk();
    expect(await cluster('restart', 'broker-3')).toMatchObject({ status: 0 });
    await untilCondition('broker-3', 'disk-full', 1);

    rmSync(pathOf('broker-3', 'filler'));
    await untilInSync('first');
    await untilInSync('second');
    await expectValues('second', 30, values);
    await expect.poll(() => existsSync(pathOf('broker-3', 'node.pid')), patience).toBe(true);
    expect(pidOf('broker-3')).not.toBe(pid);
    expect(logOf('broker-3')).toContain('the disk is full');
  });

  test('a topic with more partitions than descriptors works, also after a restart', {
    timeout: testMsMax,
  }, async () => {
    const before = pids();
    await createTopic(client, { name: 'wide', partitions: 300, replicationFactor: 3 });
    const values = await write('wide', 300, 'first');
    expect(pids()).toEqual(before);
    await stop();
    await start();
    values.push(...(await write('wide', 300, 'second')));
    await untilInSync('wide');
    await expectValues('wide', 300, values);
    expect(await get('broker-1', '/metrics')).toMatch(/^naru_descriptors_reopened_files_total [1-9]/m);
    for (const { name } of nodesOf(layout)) expect(logOf(name)).not.toContain('EMFILE');
  });
});
