import { Client } from '@naru/client';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { findChromium, launchChromium } from '../harness/chromium.ts';
import { ConsoleCluster } from './console-cluster.ts';

const chromium = findChromium();
if (chromium === undefined) console.log('skipped: no chromium on the PATH, so the page of the console is not tested');

/** A machine that is busy with other tests is slow. */
const patience = { timeout: 20_000 };
const startMs = 180_000;
const group = '<b>billing</b>/..';

describe.skipIf(chromium === undefined)('the page in Chromium', () => {
  let cluster: ConsoleCluster;
  let browser: Browser;
  let page: Page;
  /**
   * Collects script errors, violations of the content security policy and requests to other hosts. A page must cause
   * none of these.
   */
  let surprises: string[] = [];

  beforeAll(async () => {
    [cluster, browser] = await Promise.all([
      ConsoleCluster.start(1, { 'console.write.enable': true }),
      launchChromium(chromium as string),
    ]);
    await fillCluster(cluster);
    page = await browser.newPage({ viewport: { width: 360, height: 700 }, colorScheme: 'dark' });
    page.on('pageerror', (error) => surprises.push(error.message));
    page.on('console', (message) => surprises.push(message.text()));
    page.on('dialog', (dialog) => {
      surprises.push(dialog.message());
      void dialog.dismiss();
    });
    page.on('request', (request) => {
      if (!request.url().startsWith(cluster.url()) && !request.url().startsWith('data:')) surprises.push(request.url());
    });
  }, startMs);

  afterAll(async () => {
    await browser?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  beforeEach(() => {
    surprises = [];
  });

  afterEach(() => expect(surprises).toEqual([]));

  const open = (path: string): Promise<unknown> => page.goto(`${cluster.url()}/console${path}`);

  test.each([
    ['', 'Cluster', 'table'],
    ['/topics', 'Topics', 'table'],
    ['/topics/nasty', 'nasty', '.replica.leads'],
    ['/topics/nasty/messages', 'nasty', '.messages li'],
    ['/topics/nasty/settings', 'nasty', 'details'],
    ['/groups', 'Groups', 'table'],
    [`/groups?id=${encodeURIComponent(group)}`, group, 'table'],
    ['/brokers/1', 'Broker 1', 'table'],
    ['/timeline', 'Timeline', '.timeline li'],
  ])('%s has a title, names for everything, and fits a narrow window', async (path, title, content) => {
    await open(path);
    await page.locator(content).first().waitFor();
    expect(await page.locator('h1').allTextContents()).toEqual([expect.stringContaining(title)]);
    expect(await page.evaluate(namelessElements)).toEqual([]);
    expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(360);
  });

  test('what others wrote into keys, values and headers stays text', async () => {
    await open('/topics/nasty/messages');
    const messages = page.locator('.messages li');
    await expect.poll(() => messages.count(), patience).toBe(7);
    for (const summary of await page.locator('.messages summary').all()) await summary.click();
    // The browser reports the expansion of a message in a later task, which renders the details.
    await expect.poll(() => page.locator('.messages .whole:not(:empty)').count(), patience).toBe(7);
    const text = await page.locator('.messages').textContent();
    for (const written of ['<img src=x onerror=alert(1)>', '<script>alert(2)</script>', '"><svg onload=alert(3)>']) {
      expect(text).toContain(written);
    }
    expect(await page.locator('main :is(img, script, svg, b, iframe)').count()).toBe(0);
    // Characters that reverse the text direction are shown as code points.
    expect(text).toContain('invoiceU+202Efdp.exe');
    expect(text).not.toContain('\u202e');
    expect(text).toContain('null: in a compacted topic this deletes the key');
    expect(text).toContain('00000000  00 01 02 03');
    // Numbers keep all their digits.
    expect(text).toContain('{\n  "id": 12345678901234567890,\n  "tags": []\n}');
  });

  test('a long value is cut, and loaded on request', async () => {
    await open('/topics/nasty/messages?key=long');
    await page.locator('.messages summary').click();
    const value = page.locator('.whole pre').last();
    expect((await value.textContent())?.length).toBe(2_048);
    await page.getByText('Load the full message').click();
    await expect.poll(async () => (await value.textContent())?.length, patience).toBe(100_000);
  });

  test('everything can be done with the keyboard', async () => {
    await open('');
    await page.keyboard.press('Tab');
    expect(await page.evaluate('document.activeElement.textContent')).toBe('Skip to the content');
    await page.keyboard.press('2');
    await page.locator('tbody tr').first().waitFor();
    expect(page.url()).toMatch(/\/console\/topics$/);
    await page.keyboard.press('/');
    await page.keyboard.type('topic-99');
    await expect.poll(() => page.locator('tbody tr').count(), patience).toBe(1);
    expect(page.url()).toContain('search=topic-99');
    for (const _ of ['internal', 'create', 'table', 'name', 'state', 'partitions', 'replicas', 'size', 'link']) {
      await page.keyboard.press('Tab');
    }
    await page.keyboard.press('Enter');
    await page.locator('.replica').first().waitFor();
    expect(page.url()).toMatch(/\/console\/topics\/topic-99$/);
    await page.goBack();
    await expect.poll(() => page.locator('input[type=search]').inputValue(), patience).toBe('topic-99');
  });

  test('a live view shows a message that is written in the page', async () => {
    await open('/topics/live/messages?live=true');
    await page.getByText('Waiting for messages').waitFor();
    await page.getByText('Write a message').first().click();
    await page.getByLabel('Key', { exact: true }).fill('k1');
    await page.getByLabel('Value', { exact: true }).fill('first\nsecond');
    await page.getByRole('button', { name: 'Write a message' }).click();
    await page.locator('.messages summary', { hasText: 'first second' }).waitFor();
    await page.getByText('Written to partition 0 at offset 0').waitFor();
  });

  test('without a response, the last state remains visible with its time', async () => {
    await open('/topics');
    await page.locator('tbody tr').first().waitFor();
    await page.route('**/api/**', (route) => route.abort());
    await page.locator('.stale', { hasText: /^no response; the state is as of \d\d:\d\d:\d\d/ }).waitFor();
    expect(await page.locator('tbody tr').count()).toBe(100);
    // Chromium reports each request that failed.
    surprises = surprises.filter((text) => !text.includes('ERR_FAILED'));
  });
});

/**
 * Finds elements without an accessible name and table headers without a scope. The script is a string, because the DOM
 * types are not available in this program.
 */
const namelessElements = `(() => {
  const controls = [...document.querySelectorAll('a, button, input, select, textarea, [role=region]')];
  const nameless = controls.filter((element) => {
    const labels = [...(element.labels ?? [])].map((label) => label.textContent).join('');
    return (element.textContent + (element.getAttribute('aria-label') ?? '') + labels).trim() === '';
  });
  return [...nameless, ...document.querySelectorAll('th:not([scope])')].map((element) => element.outerHTML);
})()`;

async function fillCluster(cluster: ConsoleCluster): Promise<void> {
  await using client = new Client({ bootstrapServers: cluster.bootstrapServers, logger: false });
  const names = ['nasty', 'live', ...Array.from({ length: 118 }, (_, i) => `topic-${i + 10}`)];
  await client
    .admin()
    .createTopics(names.map((name) => ({ name, partitions: 1 })))
    .orThrow();
  const producer = client.producer();
  const records = [
    {
      key: '<img src=x onerror=alert(1)>',
      value: '<script>alert(2)</script>',
      headers: { '<b>h</b>': '"><svg onload=alert(3)>' },
    },
    { key: 'invoice\u202efdp.exe', value: 'bell \u0007, line\n, \u2066isolated' },
    { key: 'json', value: '{"id":12345678901234567890,"tags":[]}' },
    { key: 'deleted', value: null },
    { key: null, value: '' },
    { key: Buffer.from([0, 0, 1]), value: Buffer.from(Array.from({ length: 64 }, (_, i) => i)) },
    { key: 'long', value: 'x'.repeat(100_000) },
  ];
  for (const record of records) await producer.send({ topic: 'nasty', ...record });
  const consumer = client.consumer({ groupId: group, autoOffsetReset: 'earliest' });
  consumer.subscribe(['nasty']);
  while ((await consumer.poll(1_000)).length === 0);
  await consumer.commitSync();
}
