// Joins each order with the name of its customer, exactly once. `customers` is a table: each key has its last value.
// Kill this program (kill -9), and run it again: it still knows all customers, and no order is joined twice.
//
// customers:  ada:Ada Lovelace
// orders:     {"customer":"ada","total":30}
import { Client } from '@naru/client';
import { Streams, StreamsBuilder, serdes } from '@naru/streams';
import { type Order, orders } from './orders.ts';
import { settings } from './settings.ts';

const { bootstrapServers, member } = settings;
await using client = new Client({ bootstrapServers });
const topics = ['customers', 'orders', 'named-orders'].map((name) => ({ name, partitions: 3 }));
await client.admin().createTopics(topics, { ifNotExists: true });

const text = serdes.string();
const builder = new StreamsBuilder();
const customers = builder.table('customers', { key: text, value: text, store: 'names' });
builder
  .stream('orders', { key: serdes.nullable(text), value: orders })
  // After the key change, an order passes through a repartition topic to the task that stores its customer.
  .selectKey(({ value }) => value.customer)
  .leftJoin(customers, (order, name) => ({ ...order, name }), { name: 'with-name', key: text })
  .peek(({ value }) => console.log(`${value.name ?? 'an unknown customer'} ordered for ${value.total}`))
  .to('named-orders', { key: text, value: serdes.json<Order & { name: string | null }>() });

await using app = new Streams(builder.build(), {
  applicationId: 'orders-with-customers',
  bootstrapServers,
  instanceId: member,
  // A malformed order is logged and skipped. By default it would stop the application.
  onDeserializationError: 'skip',
});
process.once('SIGTERM', () => app.close()).once('SIGINT', () => app.close());
await app.start();
console.log(`pid ${process.pid}: joining`);
await app.ended();
