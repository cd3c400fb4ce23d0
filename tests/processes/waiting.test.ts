import { execFileSync, spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { Client } from '@naru/client';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type LocalCluster, startLocalCluster } from '../harness/local-cluster.ts';
import { freePortOffset } from '../harness/ports.ts';
import { launcher, runTool } from '../harness/processes.ts';

const folder = mkdtempSync(join(tmpdir(), 'naru-waiting-'));

afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Conditions of a node, as shown by `naru cluster status`. */
function conditionsOf({ supervisor }: LocalCluster, name: string): string {
  const status = supervisor.statuses.find((node) => node.name === name);
  return (status?.conditions ?? []).map(({ text }) => text).join('\n');
}

function kill({ supervisor }: LocalCluster, name: string): void {
  process.kill(supervisor.statuses.find((node) => node.name === name)?.pid as number, 'SIGKILL');
}

const soon = { timeout: 15_000, interval: 200 };

describe('a broker without a coordinator', () => {
  test.each([
    ['nothing listens', undefined, 'connection refused; retrying'],
    ['another server responds', 'HTTP/1.1 400 Bad Request\r\n\r\n', 'does not use the protocol of a Naru coordinator'],
  ])('reports what it waits for, also on the metrics port: %s', async (_, greeting, reason) => {
    const server = createServer((socket) => {
      socket.on('error', () => {});
      socket.end(greeting ?? '');
    });
    const port = await new Promise<number>((resolve) => {
      server.listen(0, '127.0.0.1', () => resolve((server.address() as { port: number }).port));
    });
    if (greeting === undefined) await new Promise((resolve) => server.close(resolve));
    const metricsPort = 9404 + (await freePortOffset(1, 1));
    const file = join(folder, 'server.properties');
    const lines = ['broker.id=9', `log.dirs=${folder}/data`, 'listeners=PLAINTEXT://127.0.0.1:0'];
    writeFileSync(
      file,
      [...lines, `metrics.port=${metricsPort}`, `coordinator.connect=127.0.0.1:${port}`, ''].join('\n'),
    );
    const child = spawn(launcher('kafka-server-start.sh'), [file], { stdio: ['ignore', 'ignore', 'pipe'] });
    try {
      const line = await new Promise<string>((resolve) => child.stderr.once('data', (data) => resolve(`${data}`)));
      expect(line).toContain(`broker-9: cannot reach the coordinators 127.0.0.1:${port}: `);
      expect(line).toContain(reason);
      const ready = await fetch(`http://127.0.0.1:${metricsPort}/readyz`);
      expect([ready.status, await ready.text()]).toEqual([503, expect.stringContaining(reason)]);
      expect((await fetch(`http://127.0.0.1:${metricsPort}/healthz`)).status).toBe(200);
    } finally {
      child.kill('SIGKILL');
      server.close();
    }
  });
});

describe('a cluster', () => {
  let cluster: LocalCluster;

  beforeAll(async () => {
    const dataDirectory = join(folder, 'cluster');
    cluster = await startLocalCluster({ brokers: 2, coordinators: 3, dataDirectory });
  }, 60_000);

  afterAll(() => cluster?.[Symbol.asyncDispose](), 60_000);

  test('without a majority of coordinators reports the missing ones, and when they are back', async () => {
    kill(cluster, 'coordinator-1');
    kill(cluster, 'coordinator-2');
    await expect.poll(() => conditionsOf(cluster, 'coordinator-3'), soon).toContain('2 of 3 must run');
    await expect.poll(() => conditionsOf(cluster, 'broker-1'), soon).toContain('the coordinators have no leader');
    const shown = await runTool('naru', ['cluster', 'status', '--data-dir', cluster.dataDirectory]);
    expect(shown.status).toBe(1);
    expect(shown.stdout).toMatch(/broker-1 .*\n {2}error: the coordinators have no leader/);
    await Promise.all(['coordinator-1', 'coordinator-2'].map((name) => cluster.supervisor.restart(name)));
    await expect.poll(() => conditionsOf(cluster, 'broker-1') + conditionsOf(cluster, 'coordinator-3'), soon).toBe('');
  }, 60_000);

  test('a coordinator with a damaged store repairs itself, and can also be replaced', async () => {
    const client = new Client({ bootstrapServers: cluster.bootstrapServers });
    const admin = client.admin();
    for (const name of ['a', 'b', 'c']) await admin.createTopics([{ name, partitions: 60, replicationFactor: 2 }]);
    await client.close();
    const directory = join(cluster.dataDirectory, 'coordinator-2');
    kill(cluster, 'coordinator-2');
    await expect.poll(() => cluster.supervisor.statuses[1]?.state, soon).toBe('down');

    const file = largest(join(directory, 'raft'));
    const damaged = readFileSync(file);
    const at = Math.floor(damaged.length / 3);
    damaged[at] = (damaged[at] ?? 0) ^ 1;
    writeFileSync(file, damaged);
    await cluster.supervisor.restart('coordinator-2');
    await expect.poll(() => readFileSync(join(directory, 'node.log'), 'utf8'), soon).toContain('the log is repaired');
    expect(readFileSync(join(directory, 'replaced-1', 'raft', basename(file))).equals(damaged)).toBe(true);

    const config = ['--config', join(directory, 'coordinator.properties')];
    const whileRunning = await runTool('naru', ['coordinator', 'replace', ...config]);
    expect([whileRunning.status, whileRunning.stderr]).toEqual([1, expect.stringContaining('is running')]);
    kill(cluster, 'coordinator-2');
    await expect.poll(() => cluster.supervisor.statuses[1]?.state, soon).toBe('down');
    const replaced = await runTool('naru', ['coordinator', 'replace', ...config]);
    expect([replaced.status, replaced.stderr]).toEqual([0, '']);
    expect(replaced.stdout).toContain('coordinator 2 is a voter again');
    await cluster.supervisor.restart('coordinator-2');
    // The coordinator is a voter again, so a majority remains when another coordinator is killed.
    kill(cluster, 'coordinator-1');
    await expect.poll(() => conditionsOf(cluster, 'coordinator-2'), soon).toContain('cannot reach coordinator 1');
    await expect.poll(() => conditionsOf(cluster, 'coordinator-2'), soon).not.toContain('no leader');
    await cluster.supervisor.restart('coordinator-1');
  }, 90_000);
});

function largest(directory: string): string {
  const files = readdirSync(directory).map((name) => join(directory, name));
  return files.sort((a, b) => statSync(b).size - statSync(a).size)[0] as string;
}

/** Mounting a file system requires root. */
function canMount(): boolean {
  const place = join(folder, 'probe');
  mkdirSync(place);
  try {
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1m', 'tmpfs', place], { stdio: 'ignore' });
    execFileSync('umount', [place]);
    return true;
  } catch {
    return false;
  }
}

describe.skipIf(!canMount())('a full disk', () => {
  const dataDirectory = join(folder, 'full');
  const disk = join(dataDirectory, 'broker-1', 'data');
  let cluster: LocalCluster | undefined;

  beforeAll(async () => {
    mkdirSync(disk, { recursive: true });
    execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=48m', 'tmpfs', disk]);
    const brokerSettings = { 'log.flush.offset.checkpoint.interval.ms': '1000' };
    cluster = await startLocalCluster({ brokers: 1, coordinators: 1, dataDirectory, brokerSettings });
  }, 60_000);

  afterAll(async () => {
    await cluster?.[Symbol.asyncDispose]();
    execFileSync('umount', [disk]);
  }, 60_000);

  test('is reported with its directory, and records are rejected until there is space again', async () => {
    const running = cluster as LocalCluster;
    const client = new Client({ bootstrapServers: running.bootstrapServers });
    await client.admin().createTopics([{ name: 't', partitions: 1, replicationFactor: 1 }]);
    const filler = join(disk, 'filler');
    try {
      writeFileSync(filler, Buffer.alloc(100 * 1_048_576));
    } catch (error) {
      expect(error).toMatchObject({ code: 'ENOSPC' });
    }
    await expect
      .poll(() => conditionsOf(running, 'broker-1'), soon)
      .toContain(`the disk is full: ${disk} has 0 bytes free`);
    const hurried = client.producer({ 'delivery.timeout.ms': 2_000, 'request.timeout.ms': 1_000, 'linger.ms': 0 });
    await expect(hurried.send({ topic: 't', value: 'x'.repeat(100_000) })).rejects.toThrow('the disk is full');
    // Wait for several checkpoints, which cannot be written either.
    await new Promise((resolve) => setTimeout(resolve, 3_000));
    expect(running.supervisor.statuses.map(({ state }) => state)).toEqual(['running', 'running']);
    rmSync(filler);
    await expect.poll(() => conditionsOf(running, 'broker-1'), soon).toBe('');
    await client.producer().send({ topic: 't', value: 'again' });
    await client.close();
  }, 60_000);
});
