import { once } from 'node:events';
import { UnrecoverableError, type Worker } from '@naru/client';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import type { GroupDetail, GroupHistory } from '../../services/console/src/api-types.ts';
import { findChromium, launchChromium } from '../harness/chromium.ts';
import type { ApiClient } from './api-client.ts';
import { ConsoleTab, markup, phone } from './console-browser.ts';
import { ConsoleCluster } from './console-cluster.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });
const patiently = { timeout: 60_000, interval: 500 };
const [group, topic, letters] = ['orders-mailers', 'orders-mails', 'dlq.mails'];
const chromium = findChromium();
let cluster: ConsoleCluster;
let api: ApiClient;
let worker: Worker;

const detail = (as = api) => as.get<GroupDetail>(`group?id=${group}`);
const counts = async () => (await detail()).offsets[0]?.counts;
const problems = async () => JSON.stringify(await api.get('overview'));

beforeAll(async () => {
  cluster = await ConsoleCluster.startSecured(1, {
    'console.write.enable': true,
    'console.history.interval.ms': 1_000,
  });
  api = await cluster.signIn('admin');
  const client = cluster.client();
  const admin = client.admin();
  await admin.createTopics([topic, 'secret'].map((name) => ({ name, partitions: 1 }))).orThrow();
  const set = { 'errors.deadletterqueue.topic.name': letters };
  await admin.incrementalAlterConfigs([{ resource: { type: 'group', name: group }, set }]).orThrow();
  await admin.alterShareGroupOffsets(group, [{ topic: 'secret', partition: 0, offset: 0n }]).orThrow();
  // Two jobs fail, one is accepted, three are rejected, one hangs, and four wait behind it.
  await client.producer().sendMany([...'ffarrrhwwww'].map((value) => ({ topic, value })));
  const options = { groupId: group, clientId: markup, topics: [topic], retry: { backoffMs: 3_600_000 } };
  worker = client.worker(options, async ({ value }, { signal }) => {
    if (`${value}` === 'f') throw new Error('failed');
    if (`${value}` === 'r') throw new UnrecoverableError('rejected');
    if (`${value}` === 'h') await once(signal, 'abort');
  });
});
afterAll(() => cluster[Symbol.asyncDispose]());

test('counts the records by state, and reports dead letters until their topic exists', async () => {
  const expected = { waiting: 4, running: 1, delayed: 2, dead: 3 };
  await expect.poll(counts, patiently).toEqual({ ...expected, awaitingDeadLetter: 3 });
  expect(await detail()).toMatchObject({ lag: 10, share: { deadLetterTopic: { name: letters, exists: false } } });
  await expect.poll(problems, patiently).toMatch(/orders-mailers.*orders-mails-0.*create it/);
  expect((await detail()).share?.deadLetterProblem).toContain('create it');
  const configs = { 'errors.deadletterqueue.group.enable': true };
  await cluster
    .client()
    .admin()
    .createTopics([{ name: letters, configs }])
    .orThrow();
  await expect.poll(counts, patiently).toEqual({ ...expected, awaitingDeadLetter: 0 });
  await expect.poll(problems, patiently).not.toContain('dead-letter');
});

test('the lists, the flow and the history include the group', async () => {
  for (const path of ['groups?lag=true', `topics/${topic}/groups`]) {
    expect(await api.get(path)).toMatchObject({ groups: [{ id: group, type: 'Share', members: 1, lag: 7 }] });
  }
  expect(JSON.stringify(await api.get('flow'))).toContain(group);
  await expect
    .poll(async () => (await api.get<GroupHistory>(`group/history?id=${group}`)).series.lag.at(-1), patiently)
    .toBe(7);
});

test('the metrics have the same counts', async () => {
  const { text } = await api.request('GET', '/metrics');
  const labels = `{consumergroup="${group}",topic="${topic}",partition="0"}`;
  const acknowledged = 'kafka_server_sharegroupmetrics_recordacknowledgements_total';
  expect(text.split('\n').filter((line) => /^\w*(share|consumergroup)/.test(line))).toEqual(
    expect.arrayContaining([
      `kafka_consumergroup_lag${labels} 7`,
      `kafka_consumergroup_members{consumergroup="${group}"} 1`,
      `naru_share_locked_records${labels} 1`,
      `naru_share_delayed_records${labels} 2`,
      `${acknowledged}{acktype="Accept"} 1`,
      `${acknowledged}{acktype="Reject"} 3`,
      'naru_share_dead_letters_total 3',
      'naru_share_discarded_records_total 0',
      'kafka_server_sharesessioncache_sharesessionscount 1',
    ]),
  );
  // With this series, a delayed record would raise NaruConsumersStuck.
  expect(text).not.toContain('kafka_consumergroup_current_offset');
});

test('a user sees only the permitted groups, topics and settings', async () => {
  const [reader, nobody] = [await cluster.signIn('reader'), await cluster.signIn('nobody')];
  const seen = await detail(reader);
  expect([seen.share, seen.offsets.map((one) => one.topic)]).toEqual([{}, [topic]]);
  await expect(detail(nobody)).rejects.toThrow('403');
  expect(await nobody.get('groups')).toEqual({ total: 0, groups: [] });
});

test.skipIf(!chromium)('the page fits a desktop and a phone, and links to the dead letters', async () => {
  await using browser = await launchChromium(chromium as string);
  for (const options of [{}, phone]) {
    await using tab = await ConsoleTab.open(browser, cluster, 'admin', options);
    await tab.visit('/groups');
    await tab.row('Share').getByRole('link').click();
    await tab.see(markup);
    // The dead jobs load after the rest of the page, and their errors after the jobs.
    await expect.poll(() => tab.page.getByRole('link', { name: 'rejected' }).count(), patiently).toBe(3);
    expect(await tab.row(topic).last().locator('> *').allTextContents()).toEqual([topic, '0', '0', '4', '1', '2', '3']);
    expect([await tab.flaws(), tab.surprises]).toEqual([[], []]);
    await tab.page.getByRole('link', { name: letters, exact: true }).click();
    await tab.see(letters, 'h1');
  }
});

test('resets and deletes the group once it has no members', async () => {
  await expect(api.preview('delete-group', { group })).rejects.toThrow('409');
  await worker.close({ timeoutMs: 0 });
  await api.change('reset-offsets', { group, topic, to: 'earliest' });
  expect(await counts()).toMatchObject({ waiting: 11, delayed: 0, dead: 0 });
  expect((await api.request('GET', '/metrics')).text).toContain(
    `lag_sum{consumergroup="${group}",topic="${topic}"} 11`,
  );
  await api.change('delete-group', { group });
  await expect(detail()).rejects.toThrow('404');
});
