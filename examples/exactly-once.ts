// Exactly once: stores the offset together with the data in one SQLite transaction. A member that is assigned a
// partition continues from the stored offset. No record is lost or duplicated if you kill the program (kill -9) and run
// it again, or run several instances concurrently.
import { DatabaseSync } from 'node:sqlite';
import { Client, serdes } from '@naru/client';
import { settings } from './settings.ts';

const db = new DatabaseSync(settings.out, { timeout: 10_000 });
db.exec(`
  PRAGMA journal_mode = WAL;
  CREATE TABLE IF NOT EXISTS numbers (value INTEGER NOT NULL);
  CREATE TABLE IF NOT EXISTS positions (topic TEXT, partition INTEGER, next INTEGER NOT NULL, PRIMARY KEY (topic, partition));
`);
const insert = db.prepare('INSERT INTO numbers (value) VALUES (?)');
const positionOf = db.prepare('SELECT next FROM positions WHERE topic = ? AND partition = ?');
const begin = db.prepare('INSERT OR IGNORE INTO positions (topic, partition, next) VALUES (?, ?, 0)');
const advance = db.prepare('UPDATE positions SET next = ? WHERE topic = ? AND partition = ? AND next <= ?');

await using client = new Client({ bootstrapServers: settings.bootstrapServers });
await using consumer = client.consumer({
  groupId: settings.group ?? 'exactly-once',
  // The group only assigns partitions; its committed offsets are not used.
  enableAutoCommit: false,
  // The partitions of a killed member are reassigned after this time; the default is 45 s.
  sessionTimeoutMs: 6_000,
  heartbeatIntervalMs: 2_000,
  value: serdes.string(),
});
consumer.subscribe([settings.topic], {
  onPartitionsAssigned: (partitions) => {
    for (const { topic, partition } of partitions) {
      begin.run(topic, partition);
      consumer.seek({ topic, partition }, Number(positionOf.get(topic, partition)?.next));
    }
  },
});
process.once('SIGTERM', () => consumer.close()).once('SIGINT', () => consumer.close());
console.log(`pid ${process.pid}`);

for await (const { topic, partition, records } of consumer.batches({ maxRecords: 100 })) {
  const [first, last] = [records[0]?.offset ?? 0n, records.at(-1)?.offset ?? 0n];
  db.exec('BEGIN IMMEDIATE');
  // No row changed: the partition was reassigned, and its new owner has already stored a later offset.
  const isOwner = advance.run(last + 1n, topic, partition, first).changes === 1;
  if (isOwner) for (const { value } of records) insert.run(Number(value));
  db.exec('COMMIT');
  if (isOwner) console.log(`${topic}-${partition}: stored up to offset ${last}`);
}
