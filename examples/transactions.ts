// Exactly once from topic to topic: the results are written in one transaction with the offsets of their input records.
// If you kill this program or a broker (kill -9) and run it again, a read_committed consumer finds one result for each
// number.
//
// The next instance with the same transactional.id aborts the open transaction of the killed instance, so two
// concurrent instances would fence each other. To run several instances, give each its own --member.
import { setTimeout as delay } from 'node:timers/promises';
import { Client, serdes } from '@naru/client';
import { settings } from './settings.ts';

await using client = new Client({ bootstrapServers: settings.bootstrapServers });
await using producer = client.producer({
  transactionalId: `transactions-${settings.member}`,
  value: serdes.string(),
});
await using consumer = client.consumer({
  groupId: settings.group ?? 'transactions',
  // After a kill -9, a static member regains its partitions immediately instead of after session.timeout.ms.
  groupInstanceId: settings.member,
  enableAutoCommit: false,
  value: serdes.string(),
});
consumer.subscribe([settings.topic]);
process.once('SIGTERM', () => consumer.close()).once('SIGINT', () => consumer.close());
console.log(`pid ${process.pid}`);

await consumer.run({ exactlyOnce: producer }, async ({ value, offset, partition }, { transaction }) => {
  await delay(1);
  void transaction.send({ topic: settings.to, value: String(Number(value) ** 2) });
  if (offset % 100n === 0n) console.log(`${settings.topic}-${partition}: at offset ${offset}`);
});
