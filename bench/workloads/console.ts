import { setTimeout as delay } from 'node:timers/promises';
import { consoleUrl } from '@naru/cli';
import { Client } from '@naru/client';
import type { Browser } from 'playwright-core';
import { findChromium, launchChromium } from '../../tests/harness/chromium.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { type Figure, quantile } from '../report.ts';

const partitionsPerTopic = 10;
const loads = 11;
const settlingMs = 15_000;

/** Records in the page the end of the first frame that contains a row of data. */
const observer = `window.painted = new Promise((resolve) => {
  new MutationObserver(() => {
    if (document.querySelector('tbody tr')) requestAnimationFrame(() => setTimeout(() => resolve(performance.now())));
  }).observe(document, { childList: true, subtree: true });
})`;

const scriptBytes = `performance.getEntriesByType('resource').find(({ name }) => name.endsWith('.js')).encodedBodySize`;

/** Measures the time from the request for the page until its data is on the screen, and the size of its script. */
export async function benchConsole(scale = 1): Promise<Figure[]> {
  const chromium = findChromium();
  if (chromium === undefined) {
    console.log('skipped: no chromium on the PATH');
    return [];
  }
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1 });
  await using client = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
  const topics = Array.from({ length: Math.ceil(1_000 * scale) }, (_, i) => ({
    name: `topic-${i}`,
    partitions: partitionsPerTopic,
  }));
  for (let i = 0; i < topics.length; i += 100) {
    await client
      .admin()
      .createTopics(topics.slice(i, i + 100), { timeoutMs: 120_000 })
      .orThrow();
  }
  await using browser = await launchChromium(chromium);
  const url = String(consoleUrl(cluster.layout));
  // The broker is still creating logs, and the browser is still starting.
  await delay(settlingMs);
  const first = await load(browser, url);
  const figures: Figure[] = [];
  for (const [view, path] of Object.entries({ Cluster: '', Topics: '/topics' })) {
    const times = new Float64Array(loads);
    for (let i = 0; i < loads; i++) times[i] = (await load(browser, url + path)).timeMs;
    figures.push({
      name: `console: first paint of ${view} with its data, median`,
      value: quantile(times.sort(), 0.5),
      unit: 'ms',
      aim: { value: 300, bound: 'at most' },
      note: `${topics.length} topics, ${topics.length * partitionsPerTopic} partitions, empty browser cache`,
    });
  }
  return [
    ...figures,
    { name: 'console: first paint for the first visitor of a broker', value: first.timeMs, unit: 'ms' },
    {
      name: 'console: compressed script',
      value: first.bytes / 1_000,
      unit: 'kB',
      aim: { value: 150, bound: 'at most' },
    },
  ];
}

/** Loads a page in a new browser context. */
async function load(browser: Browser, url: string): Promise<{ timeMs: number; bytes: number }> {
  await using page = await browser.newPage();
  // This starts the browser's process for the origin, which is not a cost of the page.
  await page.goto(new URL('/livez', url).href);
  await page.waitForTimeout(500);
  await page.addInitScript(observer);
  await page.goto(url);
  return { timeMs: await page.evaluate<number>('painted'), bytes: await page.evaluate<number>(scriptBytes) };
}
