/**
 * Takes the screenshots in docs/images/. Run it after a visible change of the console: node
 * tests/console/screenshots.ts
 */
import { join } from 'node:path';
import { Client } from '@naru/client';
import { findChromium, launchChromium } from '../harness/chromium.ts';
import { ConsoleCluster } from './console-cluster.ts';

const chromium = findChromium();
if (chromium === undefined) throw new Error('chromium is not on the PATH');
await using cluster = await ConsoleCluster.start(3);
await using browser = await launchChromium(chromium);
{
  await using client = new Client({ bootstrapServers: cluster.bootstrapServers });
  const topics = ['orders', 'payments', 'shipments', 'customers'];
  await client
    .admin()
    .createTopics(topics.map((name) => ({ name, partitions: 6, replicationFactor: 3 })))
    .orThrow();
  const orders = Array.from({ length: 20_000 }, (_, id) => ({ key: `u${id % 500}`, value: JSON.stringify({ id }) }));
  await client.producer().sendMany(orders.map((order) => ({ topic: 'orders', ...order })));
}
await cluster.stopBroker(3);

for (const [name, route, height] of [
  ['cluster', '', 620],
  ['partitions', '/topics/orders', 480],
] as const) {
  const page = await browser.newPage({ viewport: { width: 1_000, height }, colorScheme: 'light' });
  await page.goto(`${cluster.url()}/console${route}`);
  await page.getByText('offline').first().waitFor();
  await page.screenshot({ path: join(import.meta.dirname, `../../docs/images/console-${name}.png`) });
}
