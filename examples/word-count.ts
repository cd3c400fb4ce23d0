// Counts the words in the topic `lines`, exactly once. Write lines to the topic from another terminal, kill this
// program (kill -9), and run it again. It continues with the correct counts.
//
// To share the work, start several instances, each with its own --member.
import { Client } from '@naru/client';
import { Streams, StreamsBuilder, serdes } from '@naru/streams';
import { settings } from './settings.ts';

const { bootstrapServers, member } = settings;
await using client = new Client({ bootstrapServers });
const topics = ['lines', 'word-counts'].map((name) => ({ name, partitions: 3 }));
await client.admin().createTopics(topics, { ifNotExists: true });

const text = { key: serdes.string(), value: serdes.string() };
const builder = new StreamsBuilder();
builder
  .stream('lines', text)
  .flatMapValues((line) => line.toLowerCase().match(/\p{Letter}+/gu) ?? [])
  .groupBy(({ value }) => value, text)
  .count({ store: 'counts' })
  .toStream()
  .peek(({ key, value }) => console.log(`${key}: ${value}`))
  .to('word-counts');

await using app = new Streams(builder.build(), {
  applicationId: 'word-count',
  bootstrapServers,
  // An instance that restarts with the same id regains its tasks immediately, even after a kill -9.
  instanceId: member,
});
process.once('SIGTERM', () => app.close()).once('SIGINT', () => app.close());
await app.start();
console.log(`pid ${process.pid}: counting`);
await app.ended();
