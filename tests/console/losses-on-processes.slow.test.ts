// Losses and repairs as an operator meets them: on the processes of a secured cluster, with the commands and a browser.
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { UnrecoverableError } from '@naru/client';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { clientFile } from '../../services/cli/src/local-cluster/security-files.ts';
import { findChromium, launchChromium } from '../harness/chromium.ts';
import { runTool } from '../harness/processes.ts';
import { type SharedCluster, startSharedCluster } from '../harness/shared-cluster.ts';
import { ApiClient } from './api-client.ts';
import { ConsoleTab } from './console-browser.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 300_000 });
const patiently = { timeout: 60_000, interval: 500 };
const chromium = findChromium();
const letterSetting = 'errors.deadletterqueue.topic.name';
let cluster: SharedCluster;
let connect: ApiClient;

/** Returns both outputs of a command of the administrator. */
async function naru(line: string): Promise<string> {
  const connection = [
    '--bootstrap-server',
    cluster.bootstrapServers,
    '--command-config',
    clientFile(cluster.dataDirectory),
  ];
  const { stdout, stderr } = await runTool('naru', [...line.split(' '), ...connection]);
  return stdout + stderr;
}

beforeAll(async () => {
  const brokerSettings = {
    'min.insync.replicas': '1',
    'offsets.topic.num.partitions': '2',
    'transaction.state.log.num.partitions': '1',
    'log.retention.check.interval.ms': '1000',
  };
  cluster = await startSharedCluster({ brokers: 2, services: ['connect'], brokerSettings });
  connect = new ApiClient(cluster.url(8083), { ca: cluster.ca });
  connect.headers.authorization = cluster.basic('admin');
  await cluster.admin.createTopics(['orders', 'mails', 'letters'].map((name) => ({ name, partitions: 1 }))).orThrow();
});
afterAll(() => cluster?.[Symbol.asyncDispose]());

test('retention passes a stopped worker and a consumer group', async () => {
  const { admin } = cluster;
  const client = cluster.client('admin');
  const send = (length: number) =>
    client.producer().sendMany(Array.from({ length }, () => ({ topic: 'orders', value: 'x' })));
  await send(10);
  let finished = 0;
  const worker = client.worker({ groupId: 'packers', topics: ['orders'] }, () => void finished++);
  await expect.poll(() => finished, patiently).toBe(10);
  await worker.close();
  await send(1_000);
  await admin.alterGroupOffsets('billing', [{ topic: 'orders', partition: 0, offset: 110n }]).orThrow();
  await admin
    .incrementalAlterConfigs([{ resource: { type: 'topic', name: 'orders' }, set: { 'retention.ms': 1_000 } }])
    .orThrow();
  await expect.poll(() => admin.listGroupLosses('packers'), patiently).toMatchObject([{ lost: 1_000 }]);
  await expect.poll(() => admin.listGroupLosses('billing'), patiently).toMatchObject([{ lost: 900 }]);
  expect(await naru('consumer-groups --describe --group billing')).toMatch(/110 +1010 +0 .*has lost 900/s);
  expect(await naru('share-groups --describe --group packers')).toMatch(/1010 +0\n.*has lost 1000/s);
});

test('the doctor names the groups and the connector', async () => {
  expect(await naru(`configs --alter --group blocked --add-config ${letterSetting}=dead`)).toContain(
    "begin with 'dlq.'",
  );
  const client = cluster.client('admin');
  await client
    .producer()
    .sendMany(Array.from({ length: 12 }, (_, i) => ({ topic: 'mails', value: `to user${i}@example.com` })));
  const file = join(cluster.dataDirectory, 'missing', 'out.txt');
  await connect.request('PUT', '/connectors/archive/config', {
    'connector.class': 'FileStreamSink',
    topics: 'mails',
    file,
  });
  for (const options of [
    { groupId: 'blocked' },
    { groupId: 'mailers' },
    { groupId: 'careful', deadLetter: 'letters' },
  ]) {
    client.worker({ ...options, topics: ['mails'] }, () => Promise.reject(new UnrecoverableError('no such user')));
  }
  await expect.poll(() => cluster.admin.listGroupLosses('mailers'), patiently).toMatchObject([{ discarded: 12 }]);
  await vi.waitFor(async () => {
    const { stdout } = await runTool('naru', ['doctor', '--data-dir', cluster.dataDirectory]);
    const texts = [
      'billing has lost 900',
      'packers has lost 1000',
      'mailers has discarded 12',
      'group blocked cannot',
      'failing: archive',
    ];
    for (const text of texts) expect(stdout).toContain(text);
  }, patiently);
});

test.skipIf(!chromium)('the console explains the groups, and copies a table again', async () => {
  const file = join(cluster.dataDirectory, 'shop.db');
  using database = new DatabaseSync(file, { timeout: 10_000 });
  database.exec('CREATE TABLE items (id INTEGER NOT NULL PRIMARY KEY); INSERT INTO items VALUES (1), (2), (3)');
  await connect.request('PUT', '/connectors/shop/config', {
    'connector.class': 'SqlSource',
    'connection.url': `jdbc:sqlite:${file}`,
    mode: 'incrementing',
    'incrementing.column.name': 'id',
    'topic.prefix': 'shop-',
    'poll.interval.ms': '500',
  });
  const copied = async () =>
    (await cluster.admin.fetchTopicOffsets('shop-items')).reduce((sum, { high }) => sum + Number(high), 0);
  await expect.poll(copied, patiently).toBe(3);
  database.exec('DELETE FROM items WHERE id > 1');
  await using browser = await launchChromium(chromium as string);
  await using tab = await ConsoleTab.open(browser, { url: () => cluster.url(9404) });
  await tab.visit('');
  await tab.signIn('admin', cluster.passwordOf('admin'));
  await tab.see('Group billing has lost 900');
  const pages = {
    '/groups': '1,000 lost',
    '/groups?id=billing': 'removed 900 records',
    '/groups?id=blocked': 'must begin with dlq.',
    '/groups?id=careful': '12 letters in letters',
    '/groups?id=mailers': 'user9@example.com',
    '/connectors?name=shop': 'naru repair shop',
  };
  for (const [path, text] of Object.entries(pages)) {
    await tab.visit(path);
    await tab.see(text);
    expect(await tab.flaws()).toEqual([]);
  }
  const doctor = async () => (await runTool('naru', ['doctor', '--data-dir', cluster.dataDirectory])).stdout;
  await expect.poll(doctor, patiently).toContain('need an operator: shop');
  const scraper = new ApiClient(cluster.url(8083), { ca: cluster.ca });
  scraper.headers.authorization = `Bearer ${cluster.read('security/metrics.token')}`;
  expect((await scraper.request('GET', '/metrics')).text).toContain('naru_connect_connectors_with_warnings 1');
  await tab.page.locator('.notice').getByText('Copy again').click();
  await tab.fill({ 'Type shop to confirm': 'shop' });
  await tab.button('Copy again').click();
  await expect.poll(copied, patiently).toBe(4);
  expect(tab.surprises).toEqual([]);
});

test('the losses survive restarts, and the command clears those of one group', async () => {
  for (const name of ['broker-1', 'broker-2']) await cluster.supervisor.restart(name);
  expect(await naru('losses --group billing --clear')).toMatch(/billing +orders +0 +900 +0 /);
  expect(await naru('losses')).toMatch(/^GROUP.*\nmailers.*\npackers.*\n$/);
  expect(await naru('losses --group typo')).toContain('does not exist');
});
