// Retry topics: a record that fails moves to a topic in which it waits, so that it does not delay the records after it.
// After the last retry, it moves to a dead letter topic. Numbers that end in 3 fail once, and those in 7 always fail.
import { setTimeout as delay } from 'node:timers/promises';
import { Client, type ConsumerRecord } from '@naru/client';
import { settings } from './settings.ts';

const stages = [
  { topic: settings.topic, delayMs: 0 },
  { topic: `${settings.topic}-retry-1`, delayMs: 500 },
  { topic: `${settings.topic}-retry-2`, delayMs: 1_000 },
];
const deadLetters = `${settings.topic}-dead`;

function handle({ topic, value, timestamp }: ConsumerRecord): void {
  const number = Number(value);
  const fails = number % 10 === 7 || (number % 10 === 3 && topic === settings.topic);
  console.log(`${topic} ${number} ${fails ? 'failed' : 'processed'} after ${Date.now() - timestamp} ms`);
  if (fails) throw new Error(`${number} cannot be processed`);
}

await using client = new Client({ bootstrapServers: settings.bootstrapServers });
const topics = stages.map(({ topic }) => topic);
const created = [...topics, deadLetters].map((name) => ({ name, partitions: 1 }));
await client.admin().createTopics(created, { ifNotExists: true });

const producer = client.producer();
const consumer = client.consumer({ groupId: settings.group ?? 'retry-topics' });
process.once('SIGINT', () => consumer.close()).once('SIGTERM', () => consumer.close());
// A revocation cancels the timer of a paused partition, so the partition must not return paused.
consumer.subscribe(topics, { onPartitionsAssigned: (partitions) => consumer.resume(partitions) });

// run does not call this function during a shutdown, when a failure says nothing about its record.
function forward({ topic, key, value, headers }: ConsumerRecord, error: unknown): Promise<unknown> {
  const next = topics[topics.indexOf(topic) + 1] ?? deadLetters;
  return producer.send({ topic: next, key, value, headers: [...headers, ['error', String(error)]] });
}

await consumer.run({ concurrency: 8, deadLetter: forward }, (record, { signal }) => {
  const delayMs = stages[topics.indexOf(record.topic)]?.delayMs ?? 0;
  const waitMs = record.timestamp + delayMs - Date.now();
  if (delayMs > 0 && waitMs > 0) {
    consumer.pause([record]);
    consumer.seek(record, record.offset); // the record is neither processed nor committed yet
    delay(waitMs, undefined, { signal, ref: false })
      .then(() => consumer.resume([record]))
      .catch(() => {}); // the partition was revoked, or the consumer was closed
    return;
  }
  handle(record);
});
