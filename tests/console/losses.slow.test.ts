import { Client, type NewAcl, TopicAuthorizationError, UnrecoverableError } from '@naru/client';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { DeadJobPage, GroupDetail, GroupHistory, Overview } from '../../services/console/src/api-types.ts';
import { findChromium, launchChromium } from '../harness/chromium.ts';
import type { ApiClient } from './api-client.ts';
import { ConsoleTab, markup, phone } from './console-browser.ts';
import { ConsoleCluster } from './console-cluster.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });
const patiently = { timeout: 60_000, interval: 500 };
const chromium = findChromium();
let cluster: ConsoleCluster;
let api: ApiClient;

const detail = (group: string, as = api) => as.get<GroupDetail>(`group?id=${group}`);
const allow = (operation: NewAcl['entry']['operation'], type: NewAcl['pattern']['type'], name: string): NewAcl => ({
  pattern: { type, name, patternType: 'literal' },
  entry: { principal: 'User:reader', operation },
});

beforeAll(async () => {
  cluster = await ConsoleCluster.startSecured(1, { 'console.history.interval.ms': 1_000 });
  api = await cluster.signIn('admin');
  const client = cluster.client();
  const [admin, producer] = [client.admin(), client.producer()];
  await admin
    .createTopics(['orders', 'secret', 'orders-jobs', 'orders-letters'].map((name) => ({ name, partitions: 1 })))
    .orThrow();
  await admin
    .createAcls([
      allow('describe', 'cluster', 'kafka-cluster'),
      allow('alter-configs', 'group', 'orders-w'),
      allow('write', 'topic', 'dlq.own'),
    ])
    .orThrow();
  for (const topic of ['orders', 'secret']) {
    await producer.sendMany(Array.from({ length: 100 }, () => ({ topic, value: 'x' })));
    const offsets = [{ topic, partition: 0, offset: 10n }];
    for (const group of ['orders-billing', 'hidden']) await admin.alterGroupOffsets(group, offsets).orThrow();
    await admin.alterShareGroupOffsets('orders-queue', offsets).orThrow();
    await admin.deleteRecords([{ topic, partition: 0, beforeOffset: 70n }]).orThrow();
  }
  await producer.sendMany(Array.from({ length: 12 }, () => ({ topic: 'orders-jobs', value: markup })));
  for (const options of [{ groupId: 'orders-plain' }, { groupId: 'orders-careful', deadLetter: 'orders-letters' }]) {
    const worker = client.worker({ ...options, topics: ['orders-jobs'] }, ({ offset }) =>
      Promise.reject(
        new UnrecoverableError(`550 invalid address ${offset} ${markup}`, { cause: new Error('refused') }),
      ),
    );
    await vi.waitFor(
      async () => expect((await detail(options.groupId)).offsets[0]?.deadJobs?.retryable).toBe(12),
      patiently,
    );
    await worker.close();
  }
});
afterAll(() => cluster[Symbol.asyncDispose]());

test.for(['orders-billing', 'orders-queue'])('the page, its chart and the metrics agree about %s', async (group) => {
  await expect.poll(() => detail(group), patiently).toMatchObject({ lag: 60, losses: [{ lost: 60 }, { lost: 60 }] });
  const charted = async () => (await api.get<GroupHistory>(`group/history?id=${group}`)).series.lag.at(-1);
  await expect.poll(charted, patiently).toBe(60);
  const { text } = await api.request('GET', '/metrics');
  expect(text).toContain(`kafka_consumergroup_lag_sum{consumergroup="${group}",topic="orders"} 30\n`);
  expect(text).toContain(`naru_group_discarded_jobs{consumergroup="${group}",topic="orders"} 0\n`);
  expect(text).toContain(`naru_group_lost_records{consumergroup="${group}",topic="orders"} 60\n`);
});

test('the overview has discarded jobs as a note instead of a problem', async () => {
  const notes = [{ text: expect.stringContaining('orders-plain has discarded 12 jobs') }];
  await expect.poll(() => api.get('overview'), patiently).toMatchObject({ notes });
  expect(JSON.stringify((await api.get<Overview>('overview')).problems)).not.toContain('discarded');
});

test('a user sees and clears only the losses of permitted groups in permitted topics', async () => {
  const [reader, admin] = [await cluster.signIn('reader'), cluster.client('reader').admin()];
  expect(JSON.stringify(await api.get('overview'))).toContain('hidden has lost 60');
  for (const seen of [await reader.get('overview'), await admin.describeConditions({ broker: 1 })]) {
    expect(JSON.stringify(seen)).toContain('orders-billing has lost 60');
    expect(JSON.stringify(seen)).not.toMatch(/hidden|secret/);
  }
  await expect(admin.clearGroupLosses('hidden')).rejects.toThrow('on Group');
  await reader.change('clear-losses', { group: 'orders-billing' });
  expect((await detail('orders-billing', reader)).losses).toEqual([]);
  expect((await detail('orders-billing')).losses).toMatchObject([{ topic: 'secret' }]);
});

test.for(['naru', 'kafka'] as const)('dead letters need Write on their topic, over %s', async (protocol) => {
  await using client = new Client({ ...cluster.clientSettings('reader'), protocol, logger: false });
  const [name, copy] = ['errors.deadletterqueue.topic.name', 'errors.deadletterqueue.copy.record.enable'];
  const alter = (set: Record<string, string>, by = client) =>
    by
      .admin()
      .incrementalAlterConfigs([{ resource: { type: 'group', name: 'orders-w' }, set }])
      .orThrow();
  await alter({ [name]: 'dlq.own', [copy]: 'true' });
  await expect(alter({ [name]: ' dlq.other ' })).rejects.toThrow(TopicAuthorizationError);
  await alter({ [name]: 'dlq.other', [copy]: 'false' }, cluster.client());
  await expect(alter({ [copy]: 'TRUE' })).rejects.toThrow(TopicAuthorizationError);
  await alter({ 'share.retry.backoff.ms': '5' });
  await alter({ [name]: '' });
});

test('the list of dead jobs has pages, and rejects what is not a dead job', async () => {
  const page = (after: unknown) => api.get<DeadJobPage>(`group/dead-jobs?id=orders-plain&after=${after}`);
  expect(await page((await page('')).next)).toMatchObject({ jobs: [{ offset: 10 }, { offset: 11 }], next: null });
  await expect(page('x')).rejects.toThrow('400');
  const job = { group: 'orders-plain', topic: 'orders-jobs', partition: 0, offset: 12 };
  await expect(api.preview('retry-dead-job', job)).rejects.toThrow('404');
  await expect((await cluster.signIn('nobody')).preview('retry-dead-jobs', { group: job.group })).rejects.toThrow(
    '403',
  );
});

test('a letter is found although the clock of its worker is minutes off, and only with Read on its topic', async () => {
  const path = (job: string) => `topics/orders-letters/letters?group=orders-careful&jobs=${job}`;
  const [job, error] = ['orders-jobs:0:7', expect.stringMatching(/550 invalid address 7.*caused by Error: refused/)];
  expect(await api.get(path(`${job}@${Date.now() - 240_000}`))).toMatchObject([{ job, error }]);
  expect(await api.get(path(`${job}@0,orders-jobs:0:12@${Date.now() + 3_600_000}`))).toEqual([]);
  await expect(api.get(path(job))).rejects.toThrow('400');
  await expect((await cluster.signIn('nobody')).get(path(`${job}@0`))).rejects.toThrow('403');
});

test.skipIf(!chromium)(
  'a user finds dead jobs in the list of groups, reads their errors, and selects some',
  async () => {
    await using browser = await launchChromium(chromium as string);
    for (const options of [{}, phone]) {
      await using tab = await ConsoleTab.open(browser, cluster, 'reader', options);
      await tab.visit('/groups');
      await tab.row('orders-careful').filter({ hasText: '12 dead jobs' }).getByRole('link').click();
      const error = tab.row('orders-jobs-0 at 3').getByRole('link', { name: /550 invalid address 3/ });
      expect(await error.textContent()).toContain(markup);
      expect(await tab.flaws()).toEqual([]);
      await tab.page.getByLabel('Jobs of').selectOption('orders-jobs');
      await tab.page.getByLabel('Died since').fill('2100-01-01T00:00');
      await tab.see('No further dead jobs.');
      await tab.button('Retry selection').click();
      await tab.button('Apply').click();
      await tab.see('0 jobs returned to the queue.', 'body');
      await tab.visit('/groups?id=orders-careful');
      await error.click();
      await tab.see('orders-letters', 'h1');
      expect(tab.surprises).toEqual([]);
    }
  },
);

test.skipIf(!chromium)('a user retries one job, all jobs, and the job of a letter', async () => {
  await using browser = await launchChromium(chromium as string);
  await using tab = await ConsoleTab.open(browser, cluster, 'reader', phone);
  const lags = () => Promise.all(['orders-plain', 'orders-careful'].map(async (group) => (await detail(group)).lag));
  const apply = async (button: string, expected: readonly number[]): Promise<void> => {
    await tab.button(button).click();
    await tab.button('Apply').click();
    await expect.poll(lags, patiently).toEqual(expected);
  };
  await tab.visit('/');
  await tab.see('orders-plain has discarded 12 jobs');
  await tab.visit('/groups?id=orders-plain');
  for (const text of [markup, 'discarded 12 jobs', '12 without a letter']) await tab.see(text);
  expect(await tab.flaws()).toEqual([]);
  await apply('Retry orders-jobs-0 at 3', [1, 0]);
  await apply('Retry all', [12, 0]);
  await tab.visit('/groups?id=orders-careful');
  await tab.see('12 letters in orders-letters');
  await tab.visit('/topics/orders-letters/messages');
  await tab.page.getByText(markup).first().click();
  await tab.button('Retry job').click();
  await tab.fill({ Group: ['orders-careful'] });
  await apply('Preview', [12, 1]);
  expect(tab.surprises).toEqual([]);
});
