import { existsSync, globSync, mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { findChromium, launchChromium } from '../harness/chromium.ts';
import { Program, run } from '../harness/processes.ts';

const root = join(import.meta.dirname, '../..');
const dist = join(root, 'site/dist');
/** The pages of a repository are served below its name. */
const base = '/naru/';
const chromium = findChromium();
let server: Program;
let url: string;

beforeAll(async () => {
  server = new Program(process.execPath, ['site/main.ts', '--port', '0', '--base', base], { cwd: root });
  await server.waitUntilReady('the site', () => server.stdout.includes('The site is at'), 600_000);
  url = /at (http\S+)/.exec(server.stdout)?.[1] ?? '';
}, 620_000);

afterAll(() => server?.kill());

const anchors = new Map<string, Set<string | undefined>>();

function exists(address: string): boolean {
  const [name = '', anchor] = decodeURIComponent(address).split('#');
  const file = join(dist, name.replace(/(?<=^|\/)$/, 'index.html'));
  if (!existsSync(file) || !anchor) return existsSync(file);
  if (!anchors.has(file))
    anchors.set(file, new Set(Array.from(readFileSync(file, 'utf8').matchAll(/ id="([^"]*)"/g), ([, id]) => id)));
  return anchors.get(file)?.has(anchor) === true;
}

test('the sources of the site pass the type check', { timeout: 120_000 }, async () => {
  const checked = await run(join(root, 'node_modules/.bin/tsc'), ['-p', 'site'], { cwd: root, timeoutMs: 110_000 });
  expect(checked).toMatchObject({ status: 0, stdout: '' });
});

test('every page and section that a released message names has its address', () => {
  const linked =
    readFileSync(join(root, 'tests/compatibility/linked-pages.txt'), 'utf8').match(/(?<=^docs\/).*/gm) ?? [];
  expect(linked.length).toBeGreaterThan(80);
  expect(linked.filter((page) => !exists(page.replace('.md', '.html')))).toEqual([]);
});

test('every link of every page leads to a page and a section that exist', { timeout: 120_000 }, () => {
  const pages = globSync('**/*.html', { cwd: dist, exclude: ['api/**', '404.html'] });
  expect(pages.length).toBeGreaterThan(globSync('docs/**/*.md', { cwd: root, exclude: ['docs/api/**'] }).length);
  const broken = pages.flatMap((page) =>
    Array.from(readFileSync(join(dist, page), 'utf8').matchAll(/ (?:href|src)="([^"]*)"/g), ([, link = '']) => link)
      .map((link) => new URL(link, url + page).href)
      .filter((link) => link.startsWith(new URL(url).origin))
      .filter((link) => !link.startsWith(url) || !exists(link.slice(url.length)))
      .map((link) => `${page}: ${link}`),
  );
  expect(broken).toEqual([]);
});

describe.skipIf(chromium === undefined)('in Chromium', { timeout: 120_000 }, () => {
  let browser: Browser;

  beforeAll(async () => {
    browser = await launchChromium(chromium ?? '');
  }, 60_000);

  afterAll(() => browser?.close());

  /** The test fails after an error of a script, a failed request, or a request to another server. */
  async function open(address: string, options: BrowserContextOptions = {}): Promise<Page> {
    const context = await browser.newContext({ viewport: { width: 1440, height: 900 }, ...options });
    const problems: string[] = [];
    const isForeign = ({ href }: URL) => !href.startsWith(url);
    await context.route(isForeign, (route) => route.abort());
    const page = await context.newPage();
    page.on(
      'request',
      (request) => /^http/.test(request.url()) && !request.url().startsWith(url) && problems.push(request.url()),
    );
    page.on('pageerror', (error) => problems.push(error.message));
    page.on('console', (message) => message.type() === 'error' && problems.push(message.text()));
    onTestFinished(async () => {
      await context.close();
      expect(problems).toEqual([]);
    });
    await page.goto(url + address, { waitUntil: 'networkidle' });
    return page;
  }

  async function screenshot(page: Page, name: string): Promise<void> {
    const folder = process.env.NARU_SCREENSHOTS;
    if (folder === undefined) return;
    mkdirSync(folder, { recursive: true });
    await page.screenshot({ path: join(folder, `${name}.png`) });
  }

  async function search(page: Page, text: string): Promise<string[]> {
    await page.getByRole('combobox').fill(text);
    await page.getByRole('option').first().waitFor();
    const links = await Promise.all((await page.getByRole('option').all()).map((each) => each.getAttribute('href')));
    return links.map((link) => String(link).slice(base.length).replace('.html', ''));
  }

  test('a newcomer goes from the first page to a guide, the API reference and back', async () => {
    const page = await open('');
    await screenshot(page, 'home');
    await page.getByRole('link', { name: 'Send records' }).click();
    await page.getByRole('heading', { level: 1, name: 'Producer' }).waitFor();
    expect(await page.locator('.VPSidebar a[href*="/internals/"]').count()).toBe(0);
    await screenshot(page, 'guide');
    await page.getByRole('link', { name: 'API', exact: true }).click();
    await page.getByRole('link', { name: '@naru/client', exact: true }).first().click();
    await page.getByRole('link', { name: 'Producer', exact: true }).first().click();
    await page.getByRole('heading', { name: /^Class Producer/ }).waitFor();
    await screenshot(page, 'api');
    await page.getByRole('link', { name: 'Manual', exact: true }).first().click();
    await page.getByRole('link', { name: 'Send records' }).waitFor();
  });

  test('the search finds the guide for a question, a setting and a misspelt word', async () => {
    const page = await open('');
    // A busy machine can have loaded the page without having installed its shortcut yet.
    const pressShortcut = () => page.keyboard.press('/').then(() => page.getByRole('combobox').count());
    await expect.poll(pressShortcut, { interval: 500, timeout: 30_000 }).toBe(1);
    const questions = {
      'how do I run a job every night?': 'clients/scheduling',
      'keep the jobs of one user in order': 'clients/ordered-jobs',
      'a disk is full, what now': 'operations/disks',
      'why do I get messages twice': 'concepts/delivery-guarantees',
      'how to purge a topic': 'operations/topics',
      'encrypt traffic with SSL': 'security/tls',
      'migrate from kafkajs': 'clients/from-kafkajs',
      'min.insync.replicas': 'reference/topic-settings',
      kuberntes: 'operations/kubernetes',
    };
    for (const [question, address] of Object.entries(questions)) {
      const found = (await search(page, question)).map((link) => link.split('#')[0]);
      expect.soft(found.slice(0, 3), question).toContain(address);
      expect(found.filter((each) => each?.startsWith('internals/'))).toEqual([]);
    }
    const [first] = await search(page, 'retry a failed job');
    await screenshot(page, 'search');
    await page.keyboard.press('Enter');
    await page.waitForURL((now) => now.href.replace('.html', '') === url + first);
  });

  test('every section that the search can return exists', async () => {
    for (const scope of ['manual', 'internals']) {
      const pages = (await (await fetch(`${url}search/${scope}.json`)).json()) as {
        address: string;
        sections: { anchor: string }[];
      }[];
      const links = pages.flatMap(({ address, sections }) => sections.map(({ anchor }) => `${address}.html#${anchor}`));
      expect(links.length).toBeGreaterThan(200);
      expect(links.filter((link) => !exists(link))).toEqual([]);
    }
  });

  test('the internals have their own search, which treats markup as text', async () => {
    const page = await open('internals/architecture.html');
    await page.getByRole('button', { name: 'Search' }).click();
    expect((await search(page, 'journal <img src=x> (')).every((link) => link.startsWith('internals/'))).toBe(true);
    await page.getByRole('combobox').fill('zzzzqqqq');
    await page.getByText('Nothing found').waitFor();
  });

  test.each(['light', 'dark'] as const)('every diagram is drawn in %s colours', async (colorScheme) => {
    const hasDiagram = (file: string) => readFileSync(join(dist, file), 'utf8').includes('class="diagram"');
    const addresses = globSync('**/*.html', { cwd: dist, exclude: ['api/**'] }).filter(hasDiagram);
    expect(addresses).toContain('repository/README.html');
    const page = await open('', { colorScheme });
    for (const address of colorScheme === 'light' ? addresses : ['repository/README.html']) {
      await page.goto(url + address);
      for (const diagram of await page.locator('.diagram').all()) await diagram.locator('> *').waitFor();
      expect(await page.locator('.diagram > pre').allTextContents(), address).toEqual([]);
    }
    const background = await page.evaluate<string>('getComputedStyle(document.body).backgroundColor');
    expect(Number(/\d+/.exec(background)) < 128).toBe(colorScheme === 'dark');
    await page.locator('.diagram').first().scrollIntoViewIfNeeded();
    await screenshot(page, colorScheme);
  });

  test('on a phone, pages fit the screen, and the menu and the search work', async () => {
    const page = await open('', { viewport: { width: 375, height: 700 }, hasTouch: true });
    for (const address of ['', 'reference/broker-settings.html', 'repository/README.html', 'clients/queues.html']) {
      await page.goto(url + address, { waitUntil: 'networkidle' });
      expect(await page.evaluate('document.documentElement.scrollWidth'), address).toBeLessThanOrEqual(375);
    }
    await screenshot(page, 'phone');
    await page.getByRole('button', { name: 'Menu' }).tap();
    await page.locator('.VPSidebar').getByRole('link', { name: 'Producer', exact: true }).tap();
    await page.getByRole('heading', { level: 1, name: 'Producer' }).waitFor();
    await page.getByRole('button', { name: 'Search' }).tap();
    await search(page, 'cron');
    await screenshot(page, 'phone-search');
    await page.getByRole('option').first().tap();
    await page.waitForURL(/clients\/cron/);
  });
});
