/**
 * A process that runs one Node client with its default settings and `acks=all`. Each message from the parent is a
 * `Task`, and the response is the rate in records per second.
 */
import { randomUUID } from 'node:crypto';
import { createRequire } from 'node:module';
import { pathToFileURL } from 'node:url';

export interface Task {
  readonly role: 'producer' | 'consumer';
  readonly topic: string;
  readonly records: number;
  /** This many callers each await one record at a time. Otherwise the calls have many records. */
  readonly callers?: number;
}

interface Message {
  readonly topic: string;
  readonly key: Buffer;
  readonly value: Buffer;
}

interface NodeClient {
  send(topic: string, messages: Message[]): Promise<unknown>;
  /** Reads from the beginning in a new group, until `onValue` returns false. */
  read(topic: string, onValue: (value: Uint8Array | null) => boolean): Promise<void>;
}

const recordsPerCall = 1_000;
const callsInFlight = 4;
const value = Buffer.alloc(100, 'x');
const [name = '', modules = '', servers = ''] = process.argv.slice(2);
const require = createRequire(`${modules}/`);

/** Confluent's client has the interface of KafkaJS, but takes its options in other places. */
async function likeKafkaJs(kafka: ReturnType<typeof require>, isConfluent: boolean): Promise<NodeClient> {
  const producer = kafka.producer();
  await producer.connect();
  return {
    send: (topic, messages) => producer.send({ topic, messages }),
    async read(topic, onValue) {
      const groupId = randomUUID();
      const consumer = kafka.consumer(isConfluent ? { kafkaJS: { groupId, fromBeginning: true } } : { groupId });
      const done = Promise.withResolvers<void>();
      await consumer.connect();
      await consumer.subscribe({ topics: [topic], ...(!isConfluent && { fromBeginning: true }) });
      await consumer.run({
        eachMessage: async ({ message }: { message: Message }) => onValue(message.value) || done.resolve(),
      });
      await done.promise;
      await consumer.disconnect();
    },
  };
}

const brokers = servers.split(',');
const clients: Readonly<Record<string, () => Promise<NodeClient>>> = {
  async naru() {
    const { Client }: typeof import('@naru/client') = await import(pathToFileURL(require.resolve('@naru/client')).href);
    const client = new Client({ bootstrapServers: servers });
    const producer = client.producer();
    return {
      send: (_, messages) =>
        messages.length === 1 ? producer.send(messages[0] as Message) : producer.sendMany(messages),
      async read(topic, onValue) {
        await using consumer = client.consumer({ groupId: randomUUID(), autoOffsetReset: 'earliest' });
        consumer.subscribe([topic]);
        for await (const record of consumer) if (!onValue(record.value)) break;
      },
    };
  },
  kafkajs() {
    const { Kafka, logLevel } = require('kafkajs');
    return likeKafkaJs(new Kafka({ brokers, logLevel: logLevel.ERROR }), false);
  },
  confluent() {
    const { Kafka, logLevel } = require('@confluentinc/kafka-javascript').KafkaJS;
    return likeKafkaJs(new Kafka({ kafkaJS: { brokers, logLevel: logLevel.ERROR } }), true);
  },
  async platformatic() {
    const { Consumer, Producer } = await import(pathToFileURL(require.resolve('@platformatic/kafka')).href);
    const options = { clientId: 'bench', bootstrapBrokers: brokers };
    const producer = new Producer(options);
    return {
      send: (_, messages) => producer.send({ messages, acks: -1 }),
      async read(topic, onValue) {
        const consumer = new Consumer({ ...options, groupId: randomUUID() });
        const stream = await consumer.consume({ topics: [topic], mode: 'earliest' });
        for await (const message of stream) if (!onValue(message.value)) break;
        await consumer.close(true);
      },
    };
  },
};

async function read(client: NodeClient, { topic, records }: Task): Promise<number> {
  let [count, bytes, startedMs, endedMs] = [0, 0, 0, 0];
  await client.read(topic, (received) => {
    bytes += received?.length ?? 0;
    if (++count === 1) startedMs = performance.now();
    if (count === records) endedMs = performance.now();
    return count < records;
  });
  if (bytes !== count * value.length) throw new Error(`${count} values had ${bytes} bytes`);
  return (records * 1_000) / (endedMs - startedMs);
}

async function write(client: NodeClient, { topic, records, callers }: Task): Promise<number> {
  let next = 0;
  const message = (): Message => ({ topic, key: Buffer.from(`key-${next++}`), value });
  const call = async (): Promise<void> => {
    while (next < records) await client.send(topic, Array.from({ length: callers ? 1 : recordsPerCall }, message));
  };
  const startedMs = performance.now();
  await Promise.all(Array.from({ length: callers ?? callsInFlight }, call));
  return (next * 1_000) / (performance.now() - startedMs);
}

const connected = (clients[name] as () => Promise<NodeClient>)();
process.on('message', async (task: Task) =>
  process.send?.(await (task.role === 'producer' ? write : read)(await connected, task)),
);
process.on('disconnect', () => process.exit());
