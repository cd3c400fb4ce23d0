import { type Admin, orThrow, TopicExistsError, UnknownTopicOrPartitionError } from '@naru/client';
import { withoutServers } from '../bootstrap.ts';
import type { Command } from '../command.ts';
import { bootstrapFlags, connectionSettings, readClientSettings, withClient } from '../connection.ts';
import { printEvent } from '../event-line.ts';
import { keyValues, parseFlags, wholeNumber } from '../flags.ts';
import { Throttle } from '../perf/throttle.ts';

const flags = {
  ...bootstrapFlags,
  'broker-list': { kind: 'value', value: 'host:port', doc: 'Former name of --bootstrap-server' },
  topic: { kind: 'value', value: 'name', required: true, doc: 'Topic to write to; created if it does not exist' },
  'max-messages': {
    kind: 'value',
    value: 'count',
    default: '-1',
    doc: 'Exit after this number of records; -1: no limit',
  },
  throughput: {
    kind: 'value',
    value: 'records/s',
    default: '-1',
    doc: 'Maximum rate; -1: no limit',
  },
  acks: {
    kind: 'value',
    value: '0|1|-1',
    default: '-1',
    doc: 'Replicas that must have a record: -1 (all in sync), 1 (the leader) or 0 (no acknowledgement)',
  },
  'message-create-time': {
    kind: 'value',
    value: 'ms',
    default: '-1',
    doc: 'Timestamp of the first record, milliseconds since the epoch; -1: now',
  },
  'value-prefix': { kind: 'value', value: 'number', doc: 'Send <prefix>.<number> as values (default: <number>)' },
  'repeating-keys': { kind: 'value', value: 'count', doc: 'Send the keys 0 … count−1 in turn (default: no keys)' },
  'producer.config': { kind: 'value', value: 'file', doc: 'Properties file with settings of the producer' },
  'command-property': { kind: 'list', value: 'key=value', doc: 'A setting of the producer' },
} as const;

/**
 * Creates the topic if it does not exist. Kafka's brokers do so on a metadata request, and test harnesses rely on it.
 * The metadata requests of this client never create topics.
 */
async function createMissing(admin: Admin, topic: string): Promise<void> {
  const [described] = await admin.describeTopics([topic]).settled();
  if (described === undefined || !('error' in described)) return;
  if (!(described.error instanceof UnknownTopicOrPartitionError)) throw described.error;
  orThrow(
    (await admin.createTopics([{ name: topic }]).settled()).filter(({ error }) => !(error instanceof TopicExistsError)),
  );
}

export const command: Command<typeof flags> = {
  name: 'verifiable-producer',
  summary: 'Produces increasing numbers and prints the result of each as JSON.',
  usage: 'kafka-verifiable-producer.sh --bootstrap-server <host:port> --topic <name> [--max-messages <count>] [flags]',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const limit = wholeNumber('max-messages', values['max-messages'], -1);
    const throughput = wholeNumber('throughput', values.throughput, -1);
    const createTime = wholeNumber('message-create-time', values['message-create-time'], -1);
    const keys =
      values['repeating-keys'] === undefined ? 0 : wholeNumber('repeating-keys', values['repeating-keys'], 1);
    const settings = {
      acks: values.acks,
      ...readClientSettings(values['producer.config']),
      ...readClientSettings(values['command-config']),
      ...keyValues('command-property', values['command-property']),
    };
    const shared = { 'client.id': 'producer-1', ...connectionSettings(settings) };
    return withClient({ ...values, 'command-config': undefined }, shared, async (client) => {
      await createMissing(client.admin(), values.topic);
      const producer = client.producer(withoutServers(settings));
      const throttle = new Throttle(throughput);
      let [sent, acked, ended] = [0, 0, false];
      const end = (): void => {
        ended = true;
      };
      process.once('SIGINT', end).once('SIGTERM', end);
      const began = performance.now();
      printEvent('startup_complete');
      while (!ended && sent !== limit) {
        const value = values['value-prefix'] === undefined ? String(sent) : `${values['value-prefix']}.${sent}`;
        const key = keys === 0 ? null : String(sent % keys);
        const timestamp = createTime < 0 ? {} : { timestamp: createTime + Math.round(performance.now() - began) };
        sent++;
        const isRoomy = producer.send({ topic: values.topic, key, value, ...timestamp }, (error, metadata) => {
          if (error === null) {
            acked++;
            const { partition, offset } = metadata ?? { partition: -1, offset: -1n };
            printEvent('producer_send_success', { key, value, topic: values.topic, partition, offset: Number(offset) });
          } else {
            const exception = `class ${error.name}`;
            printEvent('producer_send_error', { key, value, topic: values.topic, exception, message: error.message });
          }
        });
        if (!isRoomy) await producer.ready();
        const pause = throttle.afterRecord();
        if (pause !== undefined) await pause;
      }
      await producer.close();
      printEvent('shutdown_complete');
      const seconds = (performance.now() - began) / 1000;
      printEvent('tool_data', { sent, acked, target_throughput: throughput, avg_throughput: acked / seconds });
      return acked === sent ? 0 : 1;
    });
  },
};
