// Runs the mailer of the page on outages, while its mail service is down and all nodes and workers restart.
// `OUTAGE_SECONDS=600` extends the outage, which lasts at least as long as the restarts.
import { once } from 'node:events';
import { symlink, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as pause } from 'node:timers/promises';
import { Client } from '@naru/client';
import { expect, test } from 'vitest';
import { temporaryDirectory } from '../compatibility/archives.ts';
import { numbers } from '../conformance/on-kafka/stage.ts';
import { freePortOffset } from '../harness/ports.ts';
import { launcher, Program, runTool } from '../harness/processes.ts';
import { createTopic } from '../harness/topics.ts';
import { codeBlocks, read, root } from './pages.ts';

const outageMs = 1_000 * Number(process.env.OUTAGE_SECONDS ?? 25);
const patience = { timeout: 400_000, interval: 500 };
const jobs = numbers(600);

test('every job completes after an outage with a rolling restart', { timeout: outageMs + 900_000 }, async () => {
  await using directory = await temporaryDirectory();
  const portOffset = await freePortOffset(3, 3);
  const bootstrapServers = `localhost:${9092 + portOffset}`;
  const place = ['--data-dir', join(directory.path, 'cluster')];
  await using programs = new AsyncDisposableStack();
  const cluster = new Program(launcher('naru'), ['cluster', 'start', '--port-offset', `${portOffset}`, ...place]);
  programs.defer(async () => void (await cluster.stop()));
  await cluster.waitUntilReady('the cluster', () => /ready/i.test(cluster.stdout), patience.timeout);

  // The service fails in the middle of the backlog, while jobs are running.
  const sent = new Set<string>();
  let capacity = 50;
  await using service = createServer(async (request, response) => {
    const body = await text(request).catch(() => undefined);
    if (body === undefined || sent.size >= capacity) return void response.destroy();
    sent.add(body);
    response.end();
  }).listen(0, '127.0.0.1');
  await once(service, 'listening');

  await using client = new Client({ bootstrapServers, logger: false });
  await createTopic(client, { name: 'emails', partitions: 3, replicationFactor: 3 });
  const add = (values: string[]): Promise<unknown> =>
    client.producer().sendMany(values.map((value) => ({ topic: 'emails', key: value, value })));
  await add(jobs.slice(0, 300));

  const page = read('docs/clients/queue-outages.md')
    .replaceAll('localhost:9092', bootstrapServers)
    .replaceAll('localhost:8025', `127.0.0.1:${(service.address() as AddressInfo).port}`);
  await writeFile(
    join(directory.path, 'mailer.mjs'),
    codeBlocks(page).find(({ code }) => code.includes('fetch('))?.code ?? '',
  );
  await symlink(join(root, 'node_modules'), join(directory.path, 'node_modules'));
  const startUntilPaused = async (): Promise<Program> => {
    const mailer = programs.use(new Program(process.execPath, ['mailer.mjs'], { cwd: directory.path }));
    await expect.poll(() => mailer.output, patience).toContain('the worker is paused');
    return mailer;
  };
  const mailers = [await startUntilPaused(), await startUntilPaused()];
  const outage = pause(outageMs);

  const restart = runTool('naru', ['cluster', 'restart', '--rolling', ...place], { timeoutMs: patience.timeout });
  expect(await restart).toMatchObject({ status: 0 });
  await add(jobs.slice(300));
  for (const mailer of mailers) {
    expect(await mailer.stop()).toBe(0);
    await startUntilPaused();
  }
  await outage;
  capacity = Number.POSITIVE_INFINITY;

  const admin = client.admin();
  await expect
    .poll(() => admin.listShareGroupOffsets('mailers').settled(), patience)
    .toMatchObject(Array(3).fill({ lag: 0n }));
  expect([...sent].sort()).toEqual(jobs.toSorted());
});
