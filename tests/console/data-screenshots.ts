// `node tests/console/data-screenshots.ts DIRECTORY` takes pictures of the data views: light, dark and on a phone.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { avroSerde } from '@naru/schema-registry';
import { findChromium, launchChromium } from '../harness/chromium.ts';
import { waitUntil } from '../harness/wait.ts';
import { record } from '../schema-registry/harness.ts';
import { ConsoleTab, phone } from './console-browser.ts';
import { countWords, startDataCluster } from './data-cluster.ts';

const [directory, chromium] = [process.argv[2], findChromium()];
if (directory === undefined || chromium === undefined) throw new Error('this script needs a directory, and Chromium');
await using shop = await startDataCluster();
const { api, client, registry, producer, file } = shop;
await shop.createTopics(['orders', 'reviews', 'review-terms', 'searches', 'search-terms'], 3);

const field = (name: string, type: unknown, more = {}): object => ({ name, type, ...more });
const item = { type: 'record', name: 'Item', fields: [field('sku', 'string'), field('quantity', 'int')] };
const fields = [
  field('id', 'long'),
  field('status', 'string'),
  field('total', 'double'),
  field('items', { type: 'array', items: item }),
];
await registry.register('orders-value', record('Order', ...fields, field('fax', 'string')));
const serde = avroSerde(registry, record('Order', ...fields, field('coupon', ['null', 'string'], { default: null })));
const checkout = client.producer({ transactionalId: 'checkout-1', transactionTimeoutMs: 900_000 });
for (let n = 0; n < 12; n++) {
  const items = [{ sku: `TEA-${100 + ((n * 37) % 90)}`, quantity: 1 + (n % 3) }];
  const order = {
    id: 48_200 + n,
    status: n % 4 ? 'paid' : 'shipped',
    total: 19.5 + ((n * 53) % 170),
    items,
    coupon: null,
  };
  const value = await serde.serialize(order, { topic: 'orders', part: 'value', headers: [] });
  const transaction = await checkout.transaction();
  await transaction.send({
    topic: 'orders',
    key: `order-${order.id}`,
    value,
    headers: { source: 'checkout', region: 'eu-west' },
  });
  if (n < 11) await (n === 9 ? transaction.abort() : transaction.commit());
}

await writeFile(file('lines.txt'), 'green tea\n');
await writeFile(file('fault'), 'The warehouse has refused the login');
for (const settings of [
  { name: 'review-import', 'connector.class': 'FileStreamSource', file: file('lines.txt'), topic: 'reviews' },
  { name: 'search-log', 'connector.class': 'FileStreamSource', file: file('lines.txt'), topic: 'searches' },
  { name: 'term-archive', 'connector.class': 'FileStreamSink', file: file('out'), topics: 'review-terms,search-terms' },
  {
    name: 'warehouse',
    'connector.class': './warehouse.mjs',
    pin: 'tiger-4711',
    'errors.restart.max': '0',
    'fault.file': file('fault'),
    topics: 'orders',
  },
])
  await api.post('connector', { settings });
const groups = { billing: ['orders'], moderation: ['reviews'], recommendations: ['orders', 'search-terms'] };
for (const [groupId, topics] of Object.entries(groups)) {
  const consumer = client.consumer({ groupId });
  consumer.subscribe(topics);
  consumer.poll(900_000).catch(() => {});
}

// The open transaction keeps a restoration incomplete.
const count = { topic: 'search-trends-counts-changelog', key: 'tea', value: Buffer.alloc(8) };
await client
  .admin()
  .createTopics([{ name: count.topic, partitions: 3, configs: { 'cleanup.policy': 'compact' } }])
  .orThrow();
await Promise.all(Array.from({ length: 6_200 }, () => producer.send(count)));
const open = await client.producer({ transactionalId: 'trends', transactionTimeoutMs: 900_000 }).transaction();
await Promise.all(Array.from({ length: 3_100 }, () => open.send(count)));
await using _reviews = countWords(shop, 'review-analysis', ['reviews', 'review-terms']);
await using _searches = countWords(shop, 'search-trends', ['searches', 'search-terms']);
await waitUntil(async () => (await api.request('GET', 'streams')).text.includes('6200'), 60_000, 500);

/** The path of each view, and the elements to click. */
const views = {
  messages: ['/topics/orders/messages', '.message:nth-of-type(4) summary'],
  produce: ['/topics/orders/messages?where=total>100', '.message summary', 'text=Edit and send'],
  flow: ['/flow'],
  connectors: ['/connectors'],
  connector: ['/connectors?name=warehouse'],
  'connector-form': ['/connectors?edit=true', 'text=JdbcSink', 'text=Review'],
  schema: ['/schemas?subject=orders-value'],
  streams: ['/streams?id=search-trends'],
};
const viewport = { width: 1_440, height: 940 };
await using browser = await launchChromium(chromium);
for (const [look, options] of Object.entries({
  light: { viewport },
  dark: { viewport, colorScheme: 'dark' },
  phone,
} as const)) {
  await using tab = await ConsoleTab.open(browser, shop.cluster, 'admin', options);
  for (const [name, [path = '', ...clicks]] of Object.entries(views)) {
    await tab.visit(path);
    for (const selector of clicks) await tab.page.locator(selector).first().click();
    await tab.page.locator('main:has(.card):not(:has(.loading, [aria-busy=true]))').waitFor();
    await tab.page.screenshot({
      path: join(directory, `${name}-${look}.png`),
      ...(name === 'flow' && { clip: { x: 0, y: 0, ...viewport, height: 720 } }),
    });
  }
}
