// Writes and reads numbers with KafkaJS. See ../driver.ts.
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';
import { setTimeout as delay } from 'node:timers/promises';

const [modules, servers, name, ...settings] = process.argv.slice(2);
const require = createRequire(`${modules}/`);
const { Kafka } = require('kafkajs');
const [ofProducer, ofConsumer] = settings.map((lines) =>
  JSON.parse(`{${lines.replaceAll('\n', ',').replace(/(\w+):/g, '"$1":')}}`),
);
const report = (error) => console.log(`error ${error}`);

/** KafkaJS never leaves a bootstrap server that accepts connections, so each attempt begins with the next one. */
async function connect(role, { requestTimeout, ...options }) {
  for (const brokers = servers.split(','); ; brokers.push(brokers.shift())) {
    const client = new Kafka({ brokers: [...brokers], requestTimeout })[role](options);
    client.on(client.events.REQUEST_TIMEOUT, ({ payload }) => console.error(`${payload.apiName} timed out`));
    const connected = client.connect().then(() => true, report);
    if (await Promise.race([connected, delay(requestTimeout ?? 30_000)])) return client;
    void connected.then(() => client.disconnect());
  }
}

async function consume() {
  const retry = { ...ofConsumer.retry, restartOnFailure: async () => false };
  for (;;) {
    const consumer = await connect('consumer', { ...ofConsumer, retry, groupId: name });
    const crash = new Promise((resolve) => consumer.on(consumer.events.CRASH, resolve));
    try {
      await consumer.subscribe({ topic: name, fromBeginning: true });
      await consumer.run({ eachMessage: async ({ message }) => console.log(`read ${message.value}`) });
      report((await crash).payload.error);
    } catch (error) {
      report(error);
      await consumer.disconnect();
    }
  }
}

console.log(`version ${require('kafkajs/package.json').version}`);
const producer = await connect('producer', ofProducer);
for await (const line of createInterface({ input: process.stdin })) {
  const [command, partition, value] = line.split(' ');
  const messages = [{ partition: Number(partition), value }];
  if (command === 'join') void consume();
  else producer.send({ topic: name, messages }).then(() => console.log(`acknowledged ${value}`), report);
}
process.exit();
