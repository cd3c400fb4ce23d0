/**
 * Measures the time from the send of a record that closes a window until a consumer has the window's final result, for
 * a count after a repartition topic. Prints the delays in milliseconds.
 */
import { Client, serdes } from '@naru/client';
import { Streams, StreamsBuilder, type StreamsOptions, windows } from '@naru/streams';

type Arguments = [servers: string, stateDir: string, guarantee: StreamsOptions['processingGuarantee']];

const [bootstrapServers, stateDir, processingGuarantee] = process.argv.slice(2) as Arguments;
const [windowsCount, windowMs, recordsPerWindow] = [20, 10_000, 13];
const texts = { key: serdes.string(), value: serdes.string() };
await using client = new Client({ bootstrapServers });
const builder = new StreamsBuilder();
builder
  .stream('input', texts)
  .groupBy(({ value }) => value, texts)
  .windowedBy(windows.tumbling({ size: windowMs, grace: 0 }))
  .count()
  .suppress({ until: 'window-closes' })
  .toStream()
  .to('counts');
await using application = new Streams(builder.build(), {
  applicationId: 'delay',
  bootstrapServers,
  stateDir,
  processingGuarantee,
});
await application.start();

const producer = client.producer(texts);
const consumer = client.consumer({ autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
consumer.assign([{ topic: 'counts', partition: 0 }]);
const firstMs = Date.now() - (Date.now() % windowMs) - 12 * 3_600_000;
const openedAtMs: number[] = [];
let sent = 0;
const traffic = setInterval(() => {
  if (sent % recordsPerWindow === 0) openedAtMs.push(performance.now());
  const timestamp = firstMs + Math.floor((sent * windowMs) / recordsPerWindow);
  // The other partitions are idle.
  void producer.send({ topic: 'input', partition: sent++ % 3, key: 'k', value: 'v', timestamp });
}, 20);
const delays: number[] = [];
while (delays.length < windowsCount)
  for (const _ of await consumer.poll(100)) delays.push(performance.now() - openedAtMs[delays.length + 1]!);
clearInterval(traffic);
console.log(JSON.stringify(delays));
