// A program written for release 0.2.0. `write` created the data in data.tar.gz, and `check` continues with that data.
// usage: node program.mjs write|check BOOTSTRAP_SERVERS STATE_DIRECTORY
import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'naru';
import { Streams, StreamsBuilder, serdes } from 'naru/streams';

const [mode, bootstrapServers, stateDir] = process.argv.slice(2);
const client = new Client({ bootstrapServers });
const numbers = (count) => Array.from({ length: count }, (_, n) => n);

/** 30 transactions over three partitions; every third is aborted. */
async function transfer(producer, round) {
  const work = producer.transaction(async (transaction) => {
    for (const partition of numbers(3)) await transaction.send({ topic: 'ledger', partition, key: `k${partition}`, value: `${round}` });
    if (round % 3 === 2) throw new RangeError('abort');
  });
  await work.catch((error) => assert(error instanceof RangeError, error));
}

/** Adds 100 lines, and waits until the table has counted `expected` of each. */
async function countWords(expected) {
  await client.producer().sendMany(numbers(100).map((n) => ({ topic: 'lines', key: `${n}`, value: 'ferry 나루' })));
  const text = { key: serdes.string(), value: serdes.string() };
  const builder = new StreamsBuilder();
  builder.stream('lines', text).flatMapValues((line) => line.split(' ')).groupBy(({ value }) => value, text).count({ store: 'counts' });
  const app = new Streams(builder.build(), { applicationId: 'words', bootstrapServers, stateDir, processingGuarantee: 'exactly_once_v2', instanceId: 'one' });
  await app.start();
  let counts = [];
  for (let tries = 0; tries < 240 && !(counts.length > 0 && counts.every((count) => count >= expected)); tries++) {
    await sleep(500);
    counts = await Promise.all(['ferry', '나루'].map((word) => app.store('counts').get(word))).catch(() => []);
  }
  await app.close();
  assert.deepEqual(counts, [expected, expected], 'the counts of the streams application');
}

const producer = client.producer({ transactionalId: 'bank' });
if (mode === 'write') {
  for (const round of numbers(30)) await transfer(producer, round);
  await countWords(100n);
  const open = await producer.transaction();
  await open.send({ topic: 'ledger', partition: 0, key: 'k0', value: 'never committed' });
} else {
  await transfer(producer, 30); // ends the transaction that was left open
  const consumer = client.consumer({ groupId: 'checker', autoOffsetReset: 'earliest', isolationLevel: 'read_committed' });
  consumer.subscribe(['ledger']);
  const read = [[], [], []];
  for await (const { partition, value } of consumer) {
    read[partition].push(value.toString());
    if (read.every((values) => values.at(-1) === '30')) break;
  }
  const committed = numbers(31).filter((round) => round % 3 !== 2).map(String);
  assert.deepEqual(read, [committed, committed, committed], 'the committed transactions');
  await countWords(200n);
}
process.exit(0);
