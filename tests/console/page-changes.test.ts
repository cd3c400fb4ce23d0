import { BatchBuilder } from '@naru/record';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { findChromium, launchChromium } from '../harness/chromium.ts';
import type { ApiClient } from './api-client.ts';
import { ConsoleTab, markup, patience, phone } from './console-browser.ts';
import { ConsoleCluster } from './console-cluster.ts';

const chromium = findChromium();
vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });

type Fields = Parameters<ConsoleTab['fill']>[0];

async function preview(tab: ConsoleTab, title: string, fields?: Fields): Promise<void> {
  await tab.button(title).click();
  if (fields === undefined) return;
  await tab.fill(fields);
  expect(await tab.flaws()).toEqual([]);
  await tab.button('Preview').click();
}

/** Applies the preview, and verifies that only the exact confirmation enables a destructive change. */
async function apply(tab: ConsoleTab, confirmation?: string): Promise<void> {
  await tab.see('Apply', 'dialog');
  expect(await tab.flaws()).toEqual([]);
  if (confirmation !== undefined) {
    await tab.page.keyboard.insertText(`${confirmation}x`);
    expect(await tab.button('Apply').isDisabled()).toBe(true);
    await tab.page.keyboard.press('Backspace');
  }
  await tab.button('Apply').click();
}

async function change(tab: ConsoleTab, title: string, fields?: Fields, confirmation?: string): Promise<void> {
  await preview(tab, title, fields);
  await apply(tab, confirmation);
  await expect.poll(() => tab.page.locator('dialog').allTextContents(), patience).toEqual([]);
}

describe.skipIf(chromium === undefined)('changes in Chromium', () => {
  let cluster: ConsoleCluster;
  let browser: Browser;
  let api: ApiClient;
  let admin: ConsoleTab;
  let reader: ConsoleTab;

  beforeAll(async () => {
    browser = await launchChromium(chromium as string);
    cluster = await ConsoleCluster.startSecured(2, {
      'offsets.topic.replication.factor': 1,
      'transaction.state.log.replication.factor': 1,
    });
    api = await cluster.signIn('admin');
    admin = await ConsoleTab.open(browser, cluster, 'admin', phone);
    reader = await ConsoleTab.open(browser, cluster, 'reader');
  });

  afterAll(async () => {
    await browser?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  afterEach(() => expect([...admin.surprises.splice(0), ...reader.surprises.splice(0)]).toEqual([]));

  async function create(topic: string, records: number, partitions = 1): Promise<void> {
    await cluster
      .client()
      .admin()
      .createTopics([{ name: topic, partitions, replicationFactor: 1 }])
      .orThrow();
    const value = 'x'.repeat(1_000);
    await using producer = cluster.client().producer();
    await producer.sendMany(Array.from({ length: records }, (_, i) => ({ topic, partition: i % partitions, value })));
  }

  test('a topic is created, configured, extended, truncated and deleted', async () => {
    await admin.visit('/topics');
    await change(admin, 'Create topic', { Name: 'fresh', Partitions: '2', Settings: 'retention.ms = 3600000\n' });
    await admin.row('fresh').getByRole('link').click();
    await change(admin, 'Add partitions', { 'New number of partitions': '3' });
    await admin.see('Partitions3');
    await cluster
      .client()
      .producer()
      .sendMany(['a', 'b', 'c'].map((value) => ({ topic: 'fresh', partition: 1, value })));
    await change(admin, 'Delete records', { Partition: '1', 'Delete before': ['an offset'], Offset: '2' }, 'fresh');
    await admin.see('Records1estimated');
    await admin.page.getByRole('link', { name: 'Settings' }).click();
    await admin.see('3600000 (60 min)Topic override');
    await change(admin, 'Edit retention.ms', { Value: '600000' }, 'fresh');
    await admin.see('600000 (10 min)Topic override');
    await change(admin, 'Reset retention.ms');
    await admin.row('Topic override').waitFor({ state: 'detached' });
    await change(admin, 'Delete topic', undefined, 'fresh');
    await admin.see('0 topics');
  });

  test('bad input is explained and kept, and a preview changes nothing', async () => {
    await admin.visit('/topics');
    await preview(admin, 'Create topic', { Name: markup, Settings: 'compact' });
    await admin.see('must have the form name=value', 'dialog');
    await admin.fill({ Settings: '' });
    await admin.button('Preview').click();
    await admin.see(markup, 'dialog [role=alert]');
    await admin.fill({ Name: 'draft' });
    await admin.page.keyboard.press('Enter');
    await admin.see('Apply', 'dialog');
    await admin.page.keyboard.press('Enter');
    await admin.button('Back').click();
    expect(await admin.page.locator(':focus').inputValue()).toBe('draft');
    expect(await api.get('topics?search=draft')).toMatchObject({ total: 0 });
  });

  test('a preview that is out of date is replaced and must be applied again', async () => {
    await create('contested', 1);
    await admin.visit('/topics/contested');
    await preview(admin, 'Add partitions', { 'New number of partitions': '4' });
    await admin.see('Apply', 'dialog');
    await api.change('add-partitions', { topic: 'contested', partitions: 2 });
    await expect.poll(() => api.get('topics/contested'), patience).toMatchObject({ total: 2 });
    await apply(admin);
    await admin.see('out of date', 'dialog');
    expect(await api.get('topics/contested')).toMatchObject({ total: 2 });
    await apply(admin);
    await admin.see('Partitions4');
  });

  test('a restricted user resets the offsets of a group, which only an administrator deletes', async () => {
    const group = `orders ${markup}`;
    await create('orders', 10);
    await api.change('reset-offsets', { group, topic: 'orders', to: 'latest' });
    await Promise.all([admin, reader].map((tab) => tab.visit(`/groups?id=${encodeURIComponent(group)}`)));
    await change(reader, 'Reset offsets', { 'Reset to': ['a time'], 'Local time': '2020-01-01T00:00' }, group);
    await reader.see('Lag10');
    expect(await reader.button('Delete group').count()).toBe(0);
    await change(admin, 'Delete group', undefined, group);
    await admin.see('0 groups');
  });

  test('an ACL gives a user a change, and its deletion rejects a preview that is already open', async () => {
    await create('shared', 1);
    await admin.visit('/acls?search=sha');
    const acl: Fields = { Principal: 'reader ', 'Resource name': 'sha ', Match: ['prefixed'], delete: true };
    await change(admin, 'Add ACLs', acl);
    await admin.see('User:readerallowdeletetopic sha prefix');
    await reader.visit('/topics/shared');
    await preview(reader, 'Delete topic');
    await reader.see('Apply', 'dialog');
    await change(admin, 'Delete ACL', undefined, 'delete');
    await admin.see('0 ACLs');
    await apply(reader, 'shared');
    await reader.see('User:reader', 'dialog [role=alert]');
    expect(await api.get('topics/shared')).toMatchObject({ isBeingDeleted: false });
  });

  test('a user is created, given another password and deleted', async () => {
    const twice = (password: string): Fields => ({ Password: password, 'Repeat the password': password });
    await admin.visit('/users');
    await preview(admin, 'Create user', { Name: markup, ...twice('first-secret'), Password: 'mistyped' });
    await admin.see('The passwords differ', 'dialog');
    await admin.button('Cancel').click();
    await change(admin, 'Create user', { Name: `User:${markup} `, ...twice('first-secret') });
    await change(admin, `Change password of ${markup}`, twice('second-secret'), markup);
    await vi.waitFor(() => cluster.api().signIn({ user: markup, password: 'second-secret' }), patience);
    await change(admin, `Delete ${markup}`, undefined, markup);
    await admin.see('3 users');
  });

  test('a quota is added, edited and removed', async () => {
    const name = `User ${markup}, Client id (default)`;
    await admin.visit('/quotas');
    await change(admin, 'Add quota', {
      'Applies to': ['a client id of a user'],
      User: ` User:${markup}`,
      Produce: '2000000',
    });
    await admin.see(`${name}2.0 MB/s`);
    await change(admin, `Edit quota: ${name}`, { Produce: '', Consume: '5000' });
    await admin.see(`${name}5.0 kB/s`);
    await change(admin, `Remove quota: ${name}`);
    await admin.see('0 quotas');
  });

  test('an open transaction and a hanging one are aborted', async () => {
    await create('stuck', 1);
    // The batch is appended without a coordinator's knowledge.
    const builder = new BatchBuilder({ isTransactional: true });
    builder.setProducer(7_000_000, 3, 0);
    builder.append(null, Buffer.from('late'), Date.now());
    const batch = builder.close();
    for (const found of [1, 2].map((id) => cluster.broker(id).replicas.find('stuck', '', 0))) {
      if (found.kind === 'partition') found.partition.append(batch, true, found.partition.prepareVerification(batch));
    }
    const transaction = await cluster.client().producer({ transactionalId: markup }).transaction();
    await transaction.send({ topic: 'stuck', value: 'open' });
    await admin.visit('/transactions');
    await change(admin, `Abort ${markup}`, undefined, markup);
    await expect(transaction.commit()).rejects.toThrow();
    await admin.button('Scan partitions').click();
    await change(admin, 'Abort in stuck-0', undefined, 'stuck');
    await admin.see('No transaction is hanging');
  });

  test('a drain shows its progress, is cancelled and completed, and a rebalance refills the broker', async () => {
    await create('large', 8_000, 2);
    await admin.visit('/brokers/2');
    await change(admin, 'Drain broker 2', { 'Throttle in MB/s': '0.02' });
    await admin.see(/Drain of broker 2running.*Current moves.*large/);
    await change(admin, 'Cancel moves');
    await admin.see('cancelled');
    await change(admin, 'Drain broker 2', {});
    await admin.see(/completed100 %.*Broker 2 +drained/);
    await change(admin, 'Plan a rebalance', { 'Use drained broker 2 again': true });
    await admin.see('Rebalance of the clustercompleted');
    await admin.button('Drain broker 2').waitFor();
  });
});
