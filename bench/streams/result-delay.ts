/**
 * Measures the time from the send of a record that closes a window until a consumer has the window's final result, with
 * default settings. Reads a `Load` as JSON, and prints the delays in milliseconds.
 */
import { join } from 'node:path';
import { Client, serdes } from '@naru/client';
import { Streams } from '@naru/streams';
import type { Load } from './load.ts';
import { topologyOf } from './topologies.ts';

const {
  name,
  servers: bootstrapServers,
  directory,
  topology,
  processingGuarantee,
}: Load = JSON.parse(process.argv[2] as string);
const [windowsCount, windowMs, recordsPerWindow] = [20, 10_000, 13];
const texts = { key: serdes.string(), value: serdes.string() };
await using client = new Client({ bootstrapServers });
await using application = new Streams(topologyOf(topology, name, { begin: () => {}, count: () => {} }), {
  applicationId: name,
  bootstrapServers,
  stateDir: join(directory, name),
  processingGuarantee,
});
await application.start();

const producer = client.producer(texts);
const consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
consumer.assign([{ topic: name, partition: 0 }]);
const firstMs = Date.now() - (Date.now() % windowMs) - 12 * 3_600_000;
const openedAtMs: number[] = [];
let sent = 0;
const traffic = setInterval(() => {
  if (sent % recordsPerWindow === 0) openedAtMs.push(performance.now());
  const timestamp = firstMs + Math.floor((sent * windowMs) / recordsPerWindow);
  // The other partitions are idle.
  void producer.send({ topic: 'left', partition: sent++ % 3, key: 'k', value: 'v', timestamp });
}, 20);
const delays: number[] = [];
while (delays.length < windowsCount)
  for (const _ of await consumer.poll(100)) delays.push(performance.now() - openedAtMs[delays.length + 1]!);
clearInterval(traffic);
console.log(JSON.stringify(delays));
