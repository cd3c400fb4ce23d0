import { consoleUrl } from '@naru/cli';
import { Client } from '@naru/client';
import { findChromium, launchChromium } from '../../tests/harness/chromium.ts';
import { startLocalCluster } from '../../tests/harness/local-cluster.ts';
import { type Figure, quantile } from '../report.ts';

const topics = 1_000;
const loads = 15;

/** Resolves in the page with the time at which the first topics are on the screen. */
const shown = `new Promise((resolve) => {
  const look = () => {
    if (document.querySelector('tbody tr') === null) requestAnimationFrame(look);
    else requestAnimationFrame(() => setTimeout(() => resolve(performance.now())));
  };
  look();
})`;

/** Measures the time from the page request until the list of topics appears. */
export async function benchConsole(): Promise<Figure[]> {
  const chromium = findChromium();
  if (chromium === undefined) return [];
  await using cluster = await startLocalCluster({ brokers: 1, coordinators: 1 });
  await using client = new Client({ 'bootstrap.servers': cluster.bootstrapServers });
  const names = Array.from({ length: topics }, (_, i) => ({ name: `topic-${i}`, partitions: 1 }));
  await client.admin().createTopics(names, { timeoutMs: 120_000 }).orThrow();
  await using browser = await launchChromium(chromium);
  const page = await browser.newPage();
  const times: number[] = [];
  for (let i = 0; i < loads; i++) {
    await page.goto(`${consoleUrl(cluster.layout)}/topics`, { waitUntil: 'commit' });
    times.push(Number(await page.evaluate(shown)));
  }
  const sorted = Float64Array.from(times).sort();
  return [
    {
      name: `console: ${topics} topics, first ones on the screen, median`,
      value: quantile(sorted, 0.5),
      unit: 'ms',
      aim: { value: 300, bound: 'at most' },
    },
    { name: 'console: the same for the first visitor', value: times[0] as number, unit: 'ms' },
  ];
}
