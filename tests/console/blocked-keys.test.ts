import { once } from 'node:events';
import { PostponeError } from '@naru/client';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { BlockedKeysView } from '../../services/console/src/api-types.ts';
import { findChromium, launchChromium } from '../harness/chromium.ts';
import type { ApiClient } from './api-client.ts';
import { ConsoleTab, markup, patience, phone } from './console-browser.ts';
import { ConsoleCluster } from './console-cluster.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });
const [group, topic] = ['orders-shop', 'orders-steps'];
const chromium = findChromium();
let cluster: ConsoleCluster;

const listOf = (api: ApiClient) => api.get<BlockedKeysView>(`group/blocked-keys?id=${group}`);

beforeAll(async () => {
  cluster = await ConsoleCluster.startSecured(1);
  const client = cluster.client();
  await client
    .admin()
    .createTopics([{ name: topic, partitions: 1 }])
    .orThrow();
  const lines = [
    ['order-17', 'fail', 6],
    [`${markup}\u202e\u001b`, 'hang', 5],
    [Buffer.of(0xff, 0, 1), 'postpone', 4],
    ['k'.repeat(100_000), 'postpone', 3],
  ] as const;
  const producer = client.producer();
  for (const [key, value, length] of lines)
    await producer.sendMany(Array.from({ length }, () => ({ topic, key, value })));
  const options = { groupId: group, topics: [topic], concurrency: 5, retry: { backoffMs: 3_600_000 } };
  client.worker({ ...options, orderBy: 'key' }, async ({ value }, { signal }) => {
    if (`${value}` === 'hang') await once(signal, 'abort');
    else throw `${value}` === 'fail' ? new Error('failed') : new PostponeError(3_600_000);
  });
  const api = await cluster.signIn('admin');
  const states = async () => (await listOf(api).catch(() => undefined))?.keys.map(({ state }) => state).join();
  await vi.waitUntil(async () => (await states()) === 'awaiting-retry,running,postponed,postponed', patience);
});
afterAll(() => cluster[Symbol.asyncDispose]());

test('only a user who may read the topic sees the keys', async () => {
  const list = await listOf(await cluster.signIn('admin'));
  expect(list).toMatchObject({ waiting: 14, isOrdered: true, gaps: [] });
  expect(list.keys.map(({ key }) => key).slice(2)).toMatchObject([
    { kind: 'binary', text: 'ff0001' },
    { bytes: 100_000, isCut: true, text: 'k'.repeat(200) },
  ]);
  await expect(listOf(await cluster.signIn('nobody'))).rejects.toThrow('403');
  const entry = { principal: 'User:nobody', operation: 'describe' } as const;
  const patterns = [
    { type: 'group', name: group },
    { type: 'topic', name: topic },
  ] as const;
  await cluster
    .client()
    .admin()
    .createAcls(patterns.map((pattern) => ({ pattern, entry })))
    .orThrow();
  const hidden = list.keys.map(({ key: _, ...rest }) => ({
    ...rest,
    timestampMs: null,
    keyProblem: 'needs Read on the topic',
  }));
  const nobody = await cluster.signIn('nobody');
  await expect.poll(async () => (await listOf(nobody)).keys, patience).toEqual(hidden);
});

test.skipIf(!chromium)('the page shows the keys as text, and links to the blocking record', async () => {
  await using browser = await launchChromium(chromium as string);
  for (const options of [{}, phone]) {
    await using tab = await ConsoleTab.open(browser, cluster, 'admin', options);
    await tab.visit(`/groups?id=${group}`);
    await tab.see('14 jobs wait');
    expect(await tab.row('order-17').textContent()).toMatch(/^order-175orders-steps-0 at 0waiting for a retry until /);
    expect(await tab.row('running on').textContent()).toContain(`${markup}U+202EU+001B4`);
    await tab.see('ff0001binary, 3 bytes');
    expect([await tab.flaws(), tab.surprises]).toEqual([[], []]);
    await tab.row('running on').getByRole('link').click();
    expect(await tab.page.locator('.message').first().textContent()).toContain('hang');
  }
});
