// Sums the orders per customer and minute, exactly once, and serves the sums over HTTP. If you kill the program (kill
// -9) and run it again, it continues with the same sums.
//
// To share the work, start several instances, each with its own --member and --port. They redirect queries to each
// other.
import { once } from 'node:events';
import { createServer } from 'node:http';
import { Client } from '@naru/client';
import { Streams, StreamsBuilder, serdes, windows } from '@naru/streams';
import { orders } from './orders.ts';
import { settings } from './settings.ts';

const { bootstrapServers, member, port } = settings;
await using client = new Client({ bootstrapServers });
await client.admin().createTopics([{ name: 'orders', partitions: 3 }], { ifNotExists: true });

const text = serdes.string();
const builder = new StreamsBuilder();
builder
  .stream('orders', { key: serdes.nullable(text), value: orders })
  .groupBy(({ value }) => value.customer, { name: 'by-customer', key: text })
  // An order counts towards the minute of its timestamp, unless it arrives after the grace period.
  .windowedBy(windows.tumbling({ size: '1m', grace: '1h' }))
  .aggregate(
    () => 0,
    (sum, { value }) => sum + value.total,
    { store: 'revenue', value: serdes.double(), retention: '24h' },
  )
  .toStream()
  .forEach(({ key, value }) => {
    console.log(`${new Date(key.window.start).toISOString()} ${key.key}: ${value}`);
  });

await using app = new Streams(builder.build(), {
  applicationId: 'revenue-by-window',
  bootstrapServers,
  instanceId: member,
  applicationServer: `localhost:${port}`,
  onDeserializationError: 'skip',
});
// The handler checks no credentials, so only this machine may reach it.
await using server = createServer(app.queryHandler());
await once(server.listen(Number(port), 'localhost'), 'listening');
process.once('SIGTERM', () => app.close()).once('SIGINT', () => app.close());
await app.start();
console.log(`pid ${process.pid}: http://localhost:${port}/stores/revenue`);
await app.ended();
