/** Takes the screenshots of the console's guide. Run `node tests/console/screenshots.ts` after a visible change. */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { consoleUrl } from '@naru/cli';
import { Client } from '@naru/client';
import { findChromium, launchChromium } from '../harness/chromium.ts';
import { startLocalCluster } from '../harness/local-cluster.ts';
import { ConsoleTab } from './console-browser.ts';
import { runShop } from './shop.ts';

const chromium = findChromium();
if (chromium === undefined) throw new Error('chromium is not on the PATH');
const brokerSettings = { 'console.history.interval.ms': '3000' };
await using cluster = await startLocalCluster({ isSecure: true, coordinators: 1, brokerSettings });
const password = (await readFile(join(cluster.dataDirectory, 'security/password'), 'utf8')).trim();
await using client = new Client({
  'bootstrap.servers': cluster.bootstrapServers,
  'security.protocol': 'SASL_SSL',
  'ssl.truststore.location': join(cluster.dataDirectory, 'security/ca.pem'),
  'sasl.mechanism': 'SCRAM-SHA-512',
  'sasl.jaas.config': `org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="${password}";`,
});
await using _shop = await runShop(client);
await using browser = await launchChromium(chromium);
const tab = await ConsoleTab.open(browser, { url: () => new URL(consoleUrl(cluster.layout)).origin });
await tab.visit('/users');
await tab.signIn('admin', password);

async function show(path: string, height: number, colorScheme: 'light' | 'dark' = 'light'): Promise<void> {
  await tab.page.setViewportSize({ width: 1_280, height });
  await tab.page.emulateMedia({ colorScheme });
  await tab.visit(path);
}

async function save(name: string, text: string | RegExp): Promise<void> {
  await tab.see(text, 'body');
  await tab.page.waitForLoadState('networkidle');
  await tab.page.screenshot({ path: join(import.meta.dirname, `../../docs/images/console-${name}.png`) });
}

// The charts need some history.
await sleep(120_000);
await show('/groups?id=fraud-detection', 780);
await save('group', 'Offsets');
await show('/topics/orders', 780);
await tab.button('Delete records').click();
await tab.button('Preview').click();
await save('change', 'to confirm');

process.kill(cluster.supervisor.statuses.find(({ name }) => name === 'broker-3')?.pid as number);
await sleep(25_000);
await show('', 948);
await save('cluster', /offline.*free/);
await show('/topics/orders', 780, 'dark');
await save('partitions', 'offline');
