// A job queue: any number of workers share the topic, even if it has one partition. Numbers that end in 3 fail once and
// are retried after a delay. Those that end in 7 always fail, and reach the dead letter topic.
import { appendFile } from 'node:fs/promises';
import { Client, serdes } from '@naru/client';
import { settings } from './settings.ts';

const { bootstrapServers, topic, group = 'job-queue', out } = settings;
const deadLetter = `${topic}-dead`;

await using client = new Client({ bootstrapServers });
await client.admin().createTopics([{ name: deadLetter, partitions: 1 }], { ifNotExists: true });

const retry = { attempts: 3, backoffMs: 200 };
const options = { groupId: group, topics: [topic], value: serdes.string(), concurrency: 8, retry, deadLetter };
const worker = client.worker(options, async ({ value }, { attempt }) => {
  if (value?.endsWith('7') || (value?.endsWith('3') && attempt === 1)) throw new Error(`${value} cannot be processed`);
  await appendFile(out, `${value}\n`);
});
process.once('SIGINT', () => worker.close()).once('SIGTERM', () => worker.close());
await worker.done;
console.log(worker.counters);
