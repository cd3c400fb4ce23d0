import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Browser } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import { TokenIssuer } from '../../services/broker/src/security/sasl/testing/token-issuer.ts';
import { findChromium, launchChromium } from '../harness/chromium.ts';
import { ConsoleTab, markup, patience, phone } from './console-browser.ts';
import { ConsoleCluster, passwords } from './console-cluster.ts';

const chromium = findChromium();
if (chromium === undefined) console.log('skipped: no chromium on the PATH, so the page of the console is not tested');
vi.setConfig({ testTimeout: 120_000, hookTimeout: 180_000 });

const group = `orders${markup}/..\u202e`;
const shownGroup = `orders${markup}/..U+202E`;
const denied = 'requires the permission';

/** The path of each view, and a text that it shows to an administrator and to a user who may only read `orders*`. */
const views: readonly (readonly [path: string, admin: string | RegExp, reader: string | RegExp])[] = [
  ['', /no problems.*2 of 2.*Topics53.*Produce latency/, '2 topics'],
  ['/brokers', /Broker\s2running.*free/, denied],
  ['/brokers/2', /broker-2online.*Largest replicas/, denied],
  ['/brokers/2/settings', 'super.users', denied],
  ['/rebalance', /Distribution.*Broker 2/, denied],
  ['/timeline', 'Broker 2 joined', denied],
  ['/topics', '1–50 of 53', '2 topics'],
  ['/topics/orders', /Records3.*leader/, /Records3.*leader/],
  ['/topics/orders/groups', shownGroup, shownGroup],
  ['/topics/orders/settings', 'retention.ms', /describe.?configs/i],
  ['/topics/topic-10', 'all in sync', /describe/i],
  ['/groups', `${shownGroup} stable13`, `${shownGroup} stable13`],
  [`/groups?id=${encodeURIComponent(group)}`, /Lag3.*Offsets.*member-1.*Members/, /Lag3.*member-1/],
  ['/transactions', `secret${markup}open`, 'no transactions'],
  ['/acls', 'User:readerallowread', denied],
  ['/users', 'nobodySCRAM-SHA-512', denied],
  ['/quotas', 'no quotas', denied],
];

describe.skipIf(chromium === undefined)('the views in Chromium', () => {
  let folder: string;
  let issuer: TokenIssuer;
  let cluster: ConsoleCluster;
  let browser: Browser;
  let admin: ConsoleTab;
  let reader: ConsoleTab;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'naru-page-'));
    issuer = await TokenIssuer.create();
    await writeFile(join(folder, 'keys.json'), issuer.keySet);
    browser = await launchChromium(chromium as string);
    cluster = await ConsoleCluster.startSecured(2, {
      'console.history.interval.ms': 500,
      'min.insync.replicas': 2,
      'sasl.enabled.mechanisms': 'SCRAM-SHA-512,OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': `file://${folder}/keys.json`,
      'sasl.oauthbearer.expected.audience': issuer.audience,
      'sasl.oauthbearer.expected.issuer': issuer.name,
    });
    await fill(cluster);
    admin = await ConsoleTab.open(browser, cluster, 'admin', phone);
    reader = await ConsoleTab.open(browser, cluster, 'reader');
  });

  afterAll(async () => {
    await browser?.close();
    await cluster?.[Symbol.asyncDispose]();
    await rm(folder, { recursive: true });
  });

  afterEach(() => expect([...admin.surprises.splice(0), ...reader.surprises.splice(0)]).toEqual([]));

  test.each(views)('/console%s fits a phone, and shows each user what the ACLs allow', async (path, all, some) => {
    await Promise.all([admin.visit(path), reader.visit(path)]);
    await Promise.all([admin.see(all), reader.see(some)]);
    expect([...(await admin.flaws()), ...(await reader.flaws())]).toEqual([]);
    expect(await reader.page.textContent('body')).not.toMatch(/secret|topic-11|Security/);
    const offered = await reader.page.locator('main [aria-haspopup]').allTextContents();
    expect(offered.filter((label) => label !== 'Reset offsets')).toEqual([]);
  });

  test('the order and the page of a list are in the URL', async () => {
    await admin.visit('/topics');
    await admin.button('Next').click();
    await expect.poll(() => admin.row('topic-').count(), patience).toBe(3);
    await admin.button('Partitions').click();
    await admin.see('orders.single', 'tbody tr:first-child');
    expect(admin.page.url()).toMatch(/topics\?sort=partitions&descending=true$/);
  });

  test('charts and sparklines show the traffic and the lag', async () => {
    await reader.visit(`/groups?id=${encodeURIComponent(group)}`);
    await reader.page.getByRole('img', { name: 'Peaks: Records 3' }).locator('canvas').hover({ force: true });
    await reader.see(/Lag \d\d:\d\d:\d\d/, 'figcaption');
    await cluster.client().producer().send({ topic: 'orders.single', value: 'traffic' });
    await reader.visit('/topics');
    await reader.row('orders.single').locator('.sparkline path[d*=" 2.0"]').waitFor();
  });

  test('the keyboard reaches views and dialogs, and the focus returns', async () => {
    const { page } = reader;
    await reader.visit('/groups');
    await reader.see('stable');
    await page.keyboard.press('Tab');
    await reader.see('Skip to the content', ':focus');
    await page.keyboard.type('2/single');
    await reader.see('1 topic');
    // The checkbox and the five sortable columns precede the link.
    for (let i = 0; i < 7; i++) await page.keyboard.press('Tab');
    await page.keyboard.press('Enter');
    await reader.see('orders.single', 'h1');
    await page.goBack();
    expect(await page.getByRole('searchbox').inputValue()).toBe('single');
    await page.keyboard.press('Control+k');
    await page.keyboard.type('orders');
    await expect.poll(() => page.getByRole('option').count(), patience).toBe(3);
    for (const key of ['ArrowUp', 'Enter']) await page.keyboard.press(key);
    await reader.see(shownGroup, 'h1');
    await reader.button('Reset offsets').press('Enter');
    await reader.see('orders', 'select:focus');
    await page.keyboard.press('Escape');
    await reader.see('Reset offsets', 'button:focus');
  });

  test('the theme and disabled shortcuts are remembered', async () => {
    const background = (tab: ConsoleTab) => tab.page.evaluate('getComputedStyle(document.body).backgroundColor');
    const dark = await background(admin);
    await admin.visit('/users');
    await admin.button('Menu').click();
    await admin.button('Preferences').click();
    await admin.fill({ Theme: ['Light'], 'Single-key shortcuts': false });
    await admin.page.reload();
    await admin.button('Menu').press('2');
    expect(admin.page.url()).toMatch(/users$/);
    expect(await background(admin)).not.toBe(dark);
    expect(await background(admin)).toBe(await background(reader));
  });

  test('signing in leads to the requested view, and the end of a session removes its data', async () => {
    await using tab = await ConsoleTab.open(browser, cluster, undefined, phone);
    await tab.visit('/topics?search=secret');
    await tab.signIn(markup, 'wrong');
    await tab.page.getByRole('alert').waitFor();
    expect(await tab.flaws()).toEqual([]);
    await tab.signIn('admin', passwords.admin);
    await tab.row('secret').waitFor();
    await tab.page.context().clearCookies();
    await tab.page.keyboard.press('3');
    await tab.see('Your session has ended');
    await tab.button('Use a token').click();
    await tab.fill({ Token: await issuer.token(markup, { nowMs: Date.now() }) });
    await tab.button('Sign in').click();
    await tab.see(/There are no groups|No topic has/);
    await tab.button('Menu').click();
    await tab.see(markup, '.account');
    await tab.button('Sign out').click();
    await tab.see('Sign in', 'h1');
    await tab.page.reload();
    await tab.see('Sign in', 'h1');
    expect(tab.surprises).toEqual([]);
  });

  test('an unsecured console needs no sign-in and offers no change', async () => {
    await using open = await ConsoleCluster.start(1);
    await using tab = await ConsoleTab.open(browser, open);
    await tab.visit('/topics');
    await tab.see('There are no topics yet');
    await tab.see('Read-only', '.account');
    expect(await tab.page.locator('main button').count()).toBe(0);
  });

  test('without a response, the last state remains visible with its time', async () => {
    await admin.visit('/rebalance');
    await admin.row('Broker 2').waitFor();
    await admin.page.route('**/api/reassignments', (route) => route.abort());
    await admin.see(/not responding.*as of \d\d:\d\d:\d\d.*Broker 2/);
    await admin.page.unrouteAll();
    await admin.page.getByRole('alert').waitFor({ state: 'detached' });
  });

  test('a partition without a leader is an error in every view, and the counts agree', async () => {
    await cluster.stopBroker(2);
    await admin.visit('/topics/orders.single');
    await admin.see('2 without a leader', '.page-head .error');
    await admin.see('acks=all requires 1 in sync');
    expect(await admin.row('no leader').locator('.replica.error').allTextContents()).toEqual(['offline', 'offline']);
    await admin.visit('/topics?search=single');
    await admin.see('no leader', '.badge.error');
    await admin.visit('');
    await admin.see('Broker 2 is offline', '.notice.warning');
    const text = (await admin.page.textContent('main')) ?? '';
    expect(text).toMatch(/ (\d+) partitions have no leader.*\1 without a leader/);
    const behind = await admin
      .row(/Broker\s2/)
      .locator('[data-label="Out of sync"]')
      .textContent();
    expect(text).toMatch(new RegExp(` ${behind} partitions have a replica that.*${behind} under-replicated`));
    expect(await admin.flaws()).toEqual([]);
  });
});

async function fill(cluster: ConsoleCluster): Promise<void> {
  const client = cluster.client();
  const secret = `secret${'x'.repeat(240)}`;
  const others = [secret, ...Array.from({ length: 50 }, (_, i) => `topic-${i + 10}`)];
  await client
    .admin()
    .createTopics([
      { name: 'orders', partitions: 1, replicationFactor: 2 },
      { name: 'orders.single', partitions: 4, replicationFactor: 1 },
      ...others.map((name) => ({ name, partitions: 1, replicationFactor: 1 })),
    ])
    .orThrow();
  await client.producer().sendMany(['a', 'b', 'c'].map((value) => ({ topic: 'orders', value })));
  const api = await cluster.signIn('admin');
  await api.change('reset-offsets', { group, topic: 'orders', to: 'earliest' });
  const consumer = client.consumer({ groupId: group, groupInstanceId: 'member-1', enableAutoCommit: false });
  consumer.subscribe(['orders']);
  while ((await consumer.poll(1_000)).length === 0);
  const producer = client.producer({ transactionalId: `secret${markup}`, transactionTimeoutMs: 600_000 });
  await (await producer.transaction()).send({ topic: secret, value: 'open' });
}
