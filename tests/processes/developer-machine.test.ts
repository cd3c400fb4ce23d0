import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { networkInterfaces, tmpdir } from 'node:os';
import { join } from 'node:path';
import { Client } from '@naru/client';
import { expect, onTestFinished, test } from 'vitest';
import { freePortOffset } from '../harness/ports.ts';
import { launcher, Program, run } from '../harness/processes.ts';

const hasIpv6 = Object.values(networkInterfaces()).some((list) => list?.some(({ address }) => address === '::1'));

/** Returns the arguments of `unshare` that run a command with a hosts file that no other process sees. */
function withHosts(file: string, ...command: string[]): string[] {
  return ['--mount', '--propagation=private', 'sh', '-ec', 'mount --bind "$0" /etc/hosts; exec "$@"', file, ...command];
}

test("a cluster runs with ::1 first for localhost, spaces in its path and Finder's files", async ({ skip }) => {
  const folder = mkdtempSync(join(tmpdir(), 'naru on a mac '));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const [hosts, data] = [join(folder, 'hosts'), join(folder, 'data')];
  writeFileSync(hosts, '::1 localhost\n127.0.0.1 localhost\n');
  skip(!hasIpv6 || (await run('unshare', withHosts(hosts, 'true'))).status !== 0, 'needs IPv6 and a mount namespace');
  const offset = await freePortOffset(1, 1);
  const flags = ['--brokers=1', '--coordinators=1', `--port-offset=${offset}`, '--data-dir', data];
  const start = async (...more: string[]): Promise<Program> => {
    const program = new Program('unshare', withHosts(hosts, launcher('naru'), 'cluster', 'start', ...flags, ...more));
    onTestFinished(async () => void (await program.stop()));
    await program.waitUntilReady('the cluster', () => program.stdout.includes('Naru is ready'));
    return program;
  };

  const first = await start('--schema-registry', '--connect');
  for (const host of ['127.0.0.1', '[::1]']) {
    for (const [port, path] of [
      [8081, 'subjects'],
      [8083, 'connectors'],
      [9404, 'metrics'],
      [9405, 'metrics'],
    ] as const)
      expect(await fetch(`http://${host}:${port + offset}/${path}`)).toMatchObject({ status: 200 });
    const coordinator = connect(2181 + offset, host.replace(/[[\]]/g, ''));
    await once(coordinator, 'connect');
    coordinator.destroy();
    await using client = new Client({ bootstrapServers: `${host}:${9092 + offset}` });
    await client.admin().createTopics([{ name: 'hosts', partitions: 1 }]);
    await client.producer().send({ topic: 'hosts', value: host });
  }
  expect((await run(launcher('naru'), ['cluster', 'start', ...flags])).stderr).toContain(`stop --data-dir '${data}'`);
  const onSamePorts = [launcher('naru'), 'cluster', 'start', ...flags.with(-1, join(folder, 'other'))];
  expect((await run('unshare', withHosts(hosts, ...onSamePorts))).stderr).toContain('--port-offset N adds N');
  expect(await first.stop()).toBe(0);

  for (const entry of readdirSync(folder, { recursive: true, withFileTypes: true }))
    if (entry.isDirectory()) writeFileSync(join(entry.parentPath, entry.name, '.DS_Store'), 'Bud1');
  await using other = createServer().listen(9405 + offset, '127.0.0.1');
  await once(other, 'listening');
  const second = await start();
  expect(second.output).toContain(`another server listens on 127.0.0.1:${9405 + offset}`);
  await using client = new Client({ bootstrapServers: `localhost:${9092 + offset}` });
  const consumer = client.consumer({ autoOffsetReset: 'earliest' });
  consumer.assign([{ topic: 'hosts', partition: 0 }]);
  expect((await consumer.poll(30_000)).map(({ value }) => String(value))).toEqual(['127.0.0.1', '[::1]']);
}, 180_000);
