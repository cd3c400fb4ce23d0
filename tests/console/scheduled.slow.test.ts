// The console and `naru scheduled` repair the same kinds of loss on a secured cluster.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Admin } from '@naru/client';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { findChromium, launchChromium } from '../harness/chromium.ts';
import { run } from '../harness/processes.ts';
import { root } from '../manual/pages.ts';
import type { ApiClient } from './api-client.ts';
import { ConsoleTab, markup, phone } from './console-browser.ts';
import { ConsoleCluster, passwords } from './console-cluster.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });
const patiently = { timeout: 60_000, interval: 500 };
const chromium = findChromium();
const dayMs = 86_400_000;
/** More than one page of the console, and of the command. */
const failedCounts = { orders: 25, mails: 450 };
let cluster: ConsoleCluster;
let admin: Admin;
let api: ApiClient;

const delivered = async (topic: string) => Number((await admin.fetchTopicOffsets(topic))[0]?.high);
const limitSize = (name: string, bytes: number) =>
  admin
    .incrementalAlterConfigs([{ resource: { type: 'topic', name }, set: { 'max.message.bytes': `${bytes}` } }])
    .orThrow();

function naru(line: string): ReturnType<typeof run> {
  const connection = [
    '--bootstrap-server',
    cluster.bootstrapServers,
    '--command-config',
    join(cluster.directory, 'cli'),
  ];
  return run(join(root, 'bin/naru'), [...line.split(' '), ...connection], { timeoutMs: 120_000 });
}

beforeAll(async () => {
  cluster = await ConsoleCluster.startSecured(1);
  [api, admin] = [await cluster.signIn('admin'), cluster.client().admin()];
  await writeFile(join(cluster.directory, 'cli.pem'), cluster.ca ?? '');
  const settings = [
    'security.protocol=SASL_SSL',
    'ssl.truststore.type=PEM',
    `ssl.truststore.location=${join(cluster.directory, 'cli.pem')}`,
    'sasl.mechanism=SCRAM-SHA-512',
    `sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="${passwords.admin}";`,
  ];
  await writeFile(join(cluster.directory, 'cli'), settings.join('\n'));
  const producer = cluster.client().producer();
  for (const topic of ['orders', 'mails', 'gone']) {
    await admin.createTopics([{ name: topic, partitions: 1 }]).orThrow();
    await producer.schedule({ topic, value: `${markup}\u001b[2J` }, { id: `${markup}\n`, delayMs: dayMs });
    await producer.schedule({ topic, value: 'report' }, { id: 'report', everyMs: dayMs });
  }
  for (const [topic, length] of Object.entries(failedCounts)) {
    const record = { topic, value: 'large '.repeat(400) };
    await Promise.all(Array.from({ length }, (_, i) => producer.schedule(record, { id: `r${i}`, delayMs: 10_000 })));
    await limitSize(topic, 1_000);
  }
  const losses = [{ lost: 0 }, { lost: 450 }, { lost: 25 }];
  await vi.waitFor(async () => expect(await api.get('scheduled')).toMatchObject(losses), patiently);
});
afterAll(() => cluster[Symbol.asyncDispose]());

test('the deletion of a topic announces its waiting records, and reports their loss', async () => {
  expect((await api.preview('delete-topic', { topic: 'gone' })).warnings.join()).toContain('2 scheduled records');
  expect((await naru('topics --delete --topic gone')).stderr).toContain('Deleting 2 scheduled records of gone');
  await expect.poll(async () => (await naru('losses')).stdout, patiently).toMatch(/^The topic gone has lost 2 sch/);
});

test('the command lists and sends all failed records, and no waiting one', async () => {
  const lines = async (flags: string) =>
    (await naru(`scheduled list --topic mails ${flags}`)).stdout.trim().split('\n');
  const table = await lines('--records');
  expect([table.length, table.join().includes('\u001b')]).toEqual([453, false]);
  expect(new Set((await lines('--json --limit 201')).map((line) => JSON.parse(line).id)).size).toBe(201);
  const send = 'scheduled send --topic mails --failed';
  expect(await naru(send)).toMatchObject({ status: 1, stderr: expect.stringContaining('max.message.bytes') });
  await limitSize('mails', 1e6);
  expect(await naru(send)).toMatchObject({ status: 0, stdout: 'Made 450 scheduled records of mails due now.\n' });
  await expect.poll(() => delivered('mails'), patiently).toBe(450);
  expect(await naru(send)).toMatchObject({ status: 0, stdout: expect.stringContaining('Made 0') });
  expect((await naru('scheduled clear-losses --topic mails')).stdout).toBe('Cleared 450 losses of mails.\n');
  expect(JSON.parse((await naru('scheduled --topic mails --json')).stdout)).toMatchObject({ waiting: 2, lost: 0 });
});

test.for([
  ['cancel --topic mails', 'either --id or --failed'],
  ['cancel --topic mails --failed --limit 1', '--limit does not apply'],
  ['cancel --topic mails --id typo', "No record with the id 'typo'"],
  ['clear-losses --topic typo', 'no lost scheduled records'],
  ['list --topic typo', 'does not exist'],
] as const)('naru scheduled %s fails', async ([line, text]) => {
  const { status, stderr } = await naru(`scheduled ${line}`);
  expect([status === 0, stderr]).toEqual([false, expect.stringContaining(text)]);
});

test('the console rejects bad input, a reader, and a record that was replaced after the preview', async () => {
  const input = { topic: 'mails', id: 'replaced' };
  await expect(api.get('topics/mails/scheduled?after=x')).rejects.toThrow('400');
  await expect(api.preview('send-scheduled', { ...input, id: 'é'.repeat(200) })).rejects.toThrow('400');
  await expect(api.preview('send-scheduled', input)).rejects.toThrow('404');
  const reader = await cluster.signIn('reader');
  await expect(reader.preview('cancel-scheduled', { topic: 'orders', id: 'report' })).rejects.toThrow('403');
  const [producer, at] = [cluster.client().producer(), Date.now() + dayMs];
  await producer.schedule({ topic: 'mails', value: 'first' }, { id: input.id, at });
  const preview = await api.preview('cancel-scheduled', input);
  await producer.schedule({ topic: 'mails', value: 'second' }, { id: input.id, at });
  await expect(api.apply(preview)).rejects.toThrow('409');
});

test.skipIf(!chromium)(
  'a user sends and cancels records and clears losses, unless the console is read-only',
  async () => {
    await using browser = await launchChromium(chromium as string);
    await using tab = await ConsoleTab.open(browser, cluster, 'admin', phone);
    const apply = async (button: string, result: string, confirmation?: string): Promise<void> => {
      await tab.button(button).click();
      if (confirmation) await tab.page.locator('dialog input').fill(confirmation);
      await tab.button('Apply').click();
      await tab.see(result, 'body');
    };
    await tab.visit('/scheduled');
    await apply('Clear losses of gone', 'were cleared');
    expect(await tab.flaws()).toEqual([]);
    await tab.page.getByRole('link', { name: 'orders' }).click();
    for (const text of ['r10', markup]) {
      await tab.button('Next').click();
      await tab.see(text);
    }
    expect(await tab.flaws()).toEqual([]);
    await limitSize('orders', 1e6);
    await apply('Send all failed', 'Made 25 of 25');
    await tab.fill({ 'Exact id': 'report' });
    await apply('Send report', 'is due now');
    await expect.poll(() => delivered('orders'), patiently).toBe(26);
    await apply('Cancel report', 'was cancelled', 'orders');
    await tab.see('No scheduled records');
    await tab.visit('/timeline');
    for (const text of ['cancelled a scheduled record of orders', 'scheduled records of gone']) await tab.see(text);
    const entry = expect.objectContaining({ principal: 'User:admin', change: 'cancel-scheduled' });
    await expect.poll(() => cluster.auditEntries(), patiently).toContainEqual(entry);
    expect(tab.surprises).toEqual([]);

    await cluster.startBroker(2, { 'console.write.enable': false });
    await using readOnly = await ConsoleTab.open(browser, { url: () => cluster.url(2) }, 'admin');
    await readOnly.visit('/topics/orders/scheduled');
    for (const text of ['Messages', markup]) await readOnly.see(text);
    expect(await readOnly.row(markup).getByRole('button').count()).toBe(0);
  },
);
