/**
 * The applications of a bank, in one process: transfers in transactions, a Streams application that sums up the
 * balances, and a queue that sends a notice for each entry. They continue wherever the cluster says they have stopped.
 *
 * Usage: node bank.ts CLIENT_OPTIONS_AS_JSON STATE_DIRECTORY. The transfers end when standard input closes.
 */
import { setTimeout as delay } from 'node:timers/promises';
import { Client, type ClientOptions, serdes } from '@naru/client';
import { Streams, StreamsBuilder } from '@naru/streams';

export interface Entry {
  readonly transfer: string;
  readonly amount: number;
}

const accountsCount = 7;
const transfersMax = 20_000;
const [, , optionsText = '', stateDir = ''] = process.argv;
const options = JSON.parse(optionsText) as Required<Pick<ClientOptions, 'bootstrapServers' | 'ssl' | 'sasl'>>;
const client = new Client(options);

const numbers = { key: serdes.string(), value: serdes.json<number>() };
const builder = new StreamsBuilder();
builder
  .stream('bank-entries', { key: serdes.string(), value: serdes.json<Entry>() })
  // A new key adds a repartition topic, whose records the application deletes while the backup runs.
  .map(({ key, value }) => ({ key: `account-${key}`, value: value.amount }))
  .groupByKey(numbers)
  .reduce((balance, amount) => balance + amount)
  .toStream()
  .to('bank-balances', numbers);
const settings = { applicationId: 'bank-sums', instanceId: 'one', processingGuarantee: 'exactly_once_v2' } as const;
await new Streams(builder.build(), { ...options, ...settings, stateDir }).start();

const notices = client.producer();
client.worker({ groupId: 'bank-notices', topics: ['bank-entries'], concurrency: 4 }, async ({ value }) => {
  await delay(50);
  await notices.send({ topic: 'bank-notices', value });
});

const producer = client.producer({ transactionalId: 'bank-transfers' });
process.stdin.resume();
for (let number = 0; number < transfersMax && !process.stdin.readableEnded; number++) {
  const isAborted = number % 5 === 4;
  const transfer = `${isAborted ? 'aborted' : process.pid}-${number}`;
  const transaction = await producer.transaction();
  for (const [account, amount] of [
    [number, -1 - number],
    [3 * number + 1, 1 + number],
  ] as const) {
    const value = JSON.stringify({ transfer, amount } satisfies Entry);
    await transaction.send({ topic: 'bank-entries', key: `${account % accountsCount}`, value });
    // Most points should fall between the two entries of a transfer.
    if (amount < 0) await delay(100);
  }
  await (isAborted ? transaction.abort() : transaction.commit());
  if (!isAborted) console.log(`committed ${transfer} ${Date.now()}`);
}
console.log('ended');
