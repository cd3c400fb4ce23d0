import { expect, test } from 'vitest';
import { findChromium, launchChromium } from '../harness/chromium.ts';
import { ConsoleTab } from './console-browser.ts';
import { ConsoleCluster } from './console-cluster.ts';

const chromium = findChromium();

test.skipIf(!chromium)(
  'a lost broker precedes the one banner of all lagging groups',
  { timeout: 180_000 },
  async () => {
    await using cluster = await ConsoleCluster.startSecured(3, { 'console.history.interval.ms': 1_000 });
    const [admin, producer] = [cluster.client().admin(), cluster.client().producer()];
    await admin.createTopics([{ name: 'orders', partitions: 1, replicationFactor: 3 }]).orThrow();
    for (const group of ['a', 'b', 'c\u202e', 'd'])
      await admin.alterGroupOffsets(group, [{ topic: 'orders', partition: 0, offset: 0n }]).orThrow();
    await cluster.stopBroker(3);
    await using browser = await launchChromium(chromium as string);
    await using tab = await ConsoleTab.open(browser, cluster, 'admin');
    await tab.visit('/');
    const banners = async (): Promise<string> => {
      await producer.sendMany(Array.from({ length: 100 }, () => ({ topic: 'orders', value: 'x' })));
      return (await tab.page.getByLabel('Problems').locator('.notice').allTextContents()).join('\n');
    };
    await expect
      .poll(banners, { timeout: 90_000, interval: 300 })
      .toMatch(/^Warning Broker 3 is offline\n(?!.*does not keep up).*4 groups do not keep up: a, b, c\S*202E\S*, d/is);
  },
);
