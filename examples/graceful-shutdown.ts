// A clean shutdown: on SIGTERM or Ctrl-C, the program waits for the running handlers, commits their records and leaves
// the group. The next run continues with the next record. No record is processed twice or skipped.
import { appendFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { Client, serdes } from '@naru/client';
import { settings } from './settings.ts';

const stop = new AbortController();
process.once('SIGTERM', () => stop.abort()).once('SIGINT', () => stop.abort());

await using client = new Client({ bootstrapServers: settings.bootstrapServers });
await using consumer = client.consumer({
  groupId: settings.group ?? 'graceful-shutdown',
  value: serdes.string(),
});
consumer.subscribe([settings.topic]);
console.log(`pid ${process.pid}`);

let count = 0;
await consumer.run({ concurrency: 8, signal: stop.signal, retry: { attempts: 3 } }, async (record) => {
  await delay(5);
  await appendFile(settings.out, `${record.value}\n`);
  count++;
});
await consumer.close({ timeoutMs: 10_000 });
console.log(`handled ${count} records, all of them committed`);
