/**
 * A process that writes with one Node client, which has its default settings and `acks=all`. Each message from the
 * parent is a number of records to write, and the response is the rate in records per second.
 */
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

interface Message {
  readonly topic: string;
  readonly key: Buffer;
  readonly value: Buffer;
}

type Send = (messages: Message[]) => Promise<unknown>;

const recordsPerCall = 1_000;
const callsInFlight = 4;
const value = Buffer.alloc(100, 'x');
const [name = '', modules = '', servers = '', topic = ''] = process.argv.slice(2);
const require = createRequire(`${modules}/`);

const clients: Readonly<Record<string, () => Promise<Send>>> = {
  async naru() {
    const { Client } = await import('@naru/client');
    const producer = new Client({ bootstrapServers: servers }).producer();
    return (messages) => producer.sendMany(messages);
  },
  async kafkajs() {
    const { Kafka, Partitioners, logLevel } = require('kafkajs');
    const kafka = new Kafka({ brokers: servers.split(','), logLevel: logLevel.ERROR });
    const producer = kafka.producer({ createPartitioner: Partitioners.DefaultPartitioner });
    await producer.connect();
    return (messages) => producer.send({ topic, acks: -1, messages });
  },
  async confluent() {
    const { Kafka, logLevel } = require('@confluentinc/kafka-javascript').KafkaJS;
    const kafka = new Kafka({ kafkaJS: { brokers: servers.split(','), logLevel: logLevel.ERROR } });
    const producer = kafka.producer({ kafkaJS: { acks: -1 } });
    await producer.connect();
    return (messages) => producer.send({ topic, messages });
  },
  async platformatic() {
    const { Producer } = await import(pathToFileURL(require.resolve('@platformatic/kafka')).href);
    const producer = new Producer({ clientId: 'bench', bootstrapBrokers: servers.split(',') });
    return (messages) => producer.send({ messages, acks: -1 });
  },
};

async function write(send: Send, records: number): Promise<number> {
  let next = 0;
  const message = (): Message => ({ topic, key: Buffer.from(`key-${next++}`), value });
  const call = async (): Promise<void> => {
    while (next < records) await send(Array.from({ length: recordsPerCall }, message));
  };
  const startedMs = performance.now();
  await Promise.all(Array.from({ length: callsInFlight }, call));
  return (next * 1_000) / (performance.now() - startedMs);
}

const connected = (clients[name] as () => Promise<Send>)();
process.on('message', async (records: number) => process.send?.(await write(await connected, records)));
process.on('disconnect', () => process.exit());
