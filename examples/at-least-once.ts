// At least once: processes records first and commits afterwards. If you kill the program (kill -9) and run it again,
// records that were processed but not committed are processed again. No record is skipped.
import { appendFile } from 'node:fs/promises';
import { setTimeout as delay } from 'node:timers/promises';
import { Client, serdes } from '@naru/client';
import { settings } from './settings.ts';

await using client = new Client({ bootstrapServers: settings.bootstrapServers });
await using consumer = client.consumer({
  groupId: settings.group ?? 'at-least-once',
  // After a kill -9, a static member regains its partitions immediately instead of after session.timeout.ms.
  groupInstanceId: 'one',
  enableAutoCommit: false,
  value: serdes.string(),
});
consumer.subscribe([settings.topic]);
console.log(`pid ${process.pid}`);

for await (const batch of consumer.batches({ maxRecords: 100 })) {
  for (const record of batch.records) {
    await appendFile(settings.out, `${record.value}\n`);
    await delay(1);
  }
  await batch.commit();
  console.log(`${batch.topic}-${batch.partition}: handled up to offset ${batch.records.at(-1)?.offset}`);
}
