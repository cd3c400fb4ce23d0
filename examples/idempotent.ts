// Idempotent: every record is in the log exactly once and in order, despite retries. If you kill the partition's leader
// (kill -9), the producer retries unacknowledged records on the next leader, which detects duplicates.
//
// This guarantee lasts only as long as the producer: a program that sends the same data again after a crash writes new
// records. This program therefore reads the last record first to find where to continue, so you can also kill it and
// run it again. Two limits remain. A request of the killed program that is still in flight could be appended later,
// which only a transactional.id prevents. Also, only one such program may write to a partition.
import { Client, serdes } from '@naru/client';
import { settings } from './settings.ts';

const partition = { topic: settings.topic, partition: 0 };

await using client = new Client({ bootstrapServers: settings.bootstrapServers });
await using producer = client.producer({ value: serdes.string() }); // enable.idempotence and acks=all are the default
console.log(`pid ${process.pid}`);

const first = (await lastNumber()) + 1;
if (first > 0) console.log(`the log ends with ${first - 1}`);
let failure: Error | undefined;
for (let n = first; n < settings.count; n++) {
  const hasRoom = producer.send({ ...partition, value: String(n) }, (error, metadata) => {
    failure ??= error ?? undefined;
    if (n % 1000 === 0) console.log(`${n} is at offset ${metadata?.offset}`);
  });
  if (!hasRoom) await producer.ready();
  if (n % 10 === 0) await producer.flush();
  // Retriable errors were already retried for delivery.timeout.ms. Continuing would leave a gap.
  if (failure !== undefined) throw failure;
}
await producer.flush();
if (failure !== undefined) throw failure;
console.log(`${settings.count} records are in the log`);

/** Returns the last number in the log, or -1 if it is empty. */
async function lastNumber(): Promise<number> {
  await using consumer = client.consumer({ autoOffsetReset: 'earliest', value: serdes.string() });
  const [end] = await consumer.endOffsets([partition]);
  if (end === undefined || end.offset === 0n) return -1;
  consumer.assign([partition]);
  consumer.seek(partition, end.offset - 1n);
  const [last] = await consumer.poll(10_000);
  return Number(last?.value ?? -1);
}
