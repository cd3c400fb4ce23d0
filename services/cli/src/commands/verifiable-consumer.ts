import type { Consumer, ConsumerRecord, KafkaError, TopicPartition } from '@naru/client';
import { withoutServers } from '../bootstrap.ts';
import type { Command } from '../command.ts';
import { bootstrapFlags, connectionSettings, readClientSettings, withClient } from '../connection.ts';
import { ConsumedOffsets } from '../consumed-offsets.ts';
import { printEvent } from '../event-line.ts';
import { type FlagValues, keyValues, parseFlags, wholeNumber } from '../flags.ts';
import { createIfAllowed } from '../missing-topic.ts';

const flags = {
  ...bootstrapFlags,
  'broker-list': { kind: 'value', value: 'host:port', doc: 'Former name of --bootstrap-server' },
  topic: { kind: 'value', value: 'name', required: true, doc: 'Topic to read' },
  'group-id': { kind: 'value', value: 'id', required: true, doc: 'Group to join' },
  'group-instance-id': {
    kind: 'value',
    value: 'id',
    doc: 'Join as a static member with this id (default: a dynamic member)',
  },
  'max-messages': {
    kind: 'value',
    value: 'count',
    default: '-1',
    doc: 'Exit after this number of records; -1: no limit',
  },
  'session-timeout': {
    kind: 'value',
    value: 'ms',
    default: '30000',
    doc: 'Time without a heartbeat after which the member is removed, with the classic protocol',
  },
  verbose: { kind: 'switch', doc: 'Also print a line for each record' },
  'enable-autocommit': {
    kind: 'switch',
    doc: 'Commit every auto.commit.interval.ms (default: 5000) instead of after each poll',
  },
  'reset-policy': {
    kind: 'value',
    value: 'policy',
    default: 'earliest',
    doc: 'Where to start without a committed offset: earliest, latest or none',
  },
  'assignment-strategy': {
    kind: 'value',
    value: 'assignor',
    default: 'org.apache.kafka.clients.consumer.RangeAssignor',
    doc: 'Assignor of the group, with the classic protocol',
  },
  'group-protocol': {
    kind: 'value',
    value: 'protocol',
    default: 'classic',
    doc: 'Group protocol: classic or consumer',
  },
  'group-remote-assignor': {
    kind: 'value',
    value: 'name',
    doc: 'Assignor on the broker, with the consumer protocol: uniform or range (default: set by the brokers)',
  },
  'consumer.config': {
    kind: 'value',
    value: 'file',
    doc: 'Properties file with settings of the consumer; flags override them',
  },
  'command-property': { kind: 'list', value: 'key=value', doc: 'A setting of the consumer; flags override it' },
  'close-timeout': { kind: 'value', value: 'ms', doc: 'The consumer has its own timeout', compatibility: 'ignored' },
} as const;

type Values = FlagValues<typeof flags>;

export const command: Command<typeof flags> = {
  name: 'verifiable-consumer',
  summary: 'Consumes a topic as a member of a group and prints every event as JSON.',
  usage:
    'kafka-verifiable-consumer.sh --bootstrap-server <host:port> --topic <name> --group-id <id> [--max-messages <count>] [flags]',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const limit = wholeNumber('max-messages', values['max-messages'], -1);
    const settings = consumerSettings(values);
    return withClient({ ...values, 'command-config': undefined }, connectionSettings(settings), async (client) => {
      await createIfAllowed(client.admin(), values.topic, settings);
      return new VerifiableConsumer(
        client.consumer(withoutServers(settings)),
        values,
        limit < 0 ? Number.POSITIVE_INFINITY : limit,
      ).run();
    });
  },
};

function consumerSettings(values: Values): Record<string, string> {
  const protocol = values['group-protocol'].toLowerCase();
  const remoteAssignor = values['group-remote-assignor'];
  return {
    'client.id': `consumer-${values['group-id']}-1`,
    ...readClientSettings(values['consumer.config']),
    ...readClientSettings(values['command-config']),
    ...keyValues('command-property', values['command-property']),
    'group.id': values['group-id'],
    ...(values['group-instance-id'] === undefined ? {} : { 'group.instance.id': values['group-instance-id'] }),
    'enable.auto.commit': String(values['enable-autocommit']),
    'auto.offset.reset': values['reset-policy'],
    // With the protocol of KIP-848 the brokers decide on the session timeout and the assignor.
    ...(protocol === 'classic'
      ? {
          'session.timeout.ms': values['session-timeout'],
          'partition.assignment.strategy': values['assignment-strategy'],
        }
      : {
          'group.protocol': protocol,
          ...(remoteAssignor === undefined ? {} : { 'group.remote.assignor': remoteAssignor }),
        }),
  };
}

interface PartitionSummary extends TopicPartition {
  count: number;
  readonly minOffset: number;
  maxOffset: number;
}

/** Consumes as one member of a group and prints its events (Kafka: tools/VerifiableConsumer.java). */
class VerifiableConsumer {
  readonly #consumer: Consumer;
  readonly #values: Values;
  readonly #limit: number;
  readonly #consumed = new ConsumedOffsets();
  #count = 0;
  #isEnded = false;

  constructor(consumer: Consumer, values: Values, limit: number) {
    this.#consumer = consumer;
    this.#values = values;
    this.#limit = limit;
  }

  async run(): Promise<number> {
    const end = (): void => {
      this.#isEnded = true;
      this.#consumer.wakeup();
    };
    process.once('SIGINT', end).once('SIGTERM', end);
    printEvent('startup_complete');
    const revoked = (partitions: readonly TopicPartition[]): void =>
      this.#printPartitions('partitions_revoked', partitions);
    this.#consumer.subscribe([this.#values.topic], {
      onPartitionsAssigned: (partitions) => this.#printPartitions('partitions_assigned', partitions),
      onPartitionsRevoked: revoked,
      onPartitionsLost: revoked,
    });
    try {
      await this.#consume();
      if (this.#values['enable-autocommit']) await this.#consumed.commit(this.#consumer);
    } finally {
      await this.#consumer.close();
      printEvent('shutdown_complete');
    }
    return 0;
  }

  async #consume(): Promise<void> {
    while (!this.#isEnded && this.#count < this.#limit) {
      let records: ConsumerRecord[];
      try {
        records = await this.#consumer.poll(60_000);
      } catch (error) {
        if (this.#isEnded) return;
        throw error;
      }
      if (records.length === 0) continue;
      const summaries = this.#printRecords(records.slice(0, this.#limit - this.#count));
      if (!this.#values['enable-autocommit']) await this.#commit(summaries);
    }
  }

  #printRecords(records: readonly ConsumerRecord[]): readonly PartitionSummary[] {
    const summaries = new Map<string, PartitionSummary>();
    for (const record of records) {
      const { topic, partition } = record;
      const offset = Number(record.offset);
      const key = `${topic}/${partition}`;
      const summary = summaries.get(key) ?? { topic, partition, count: 0, minOffset: offset, maxOffset: offset };
      summary.count++;
      summary.maxOffset = offset;
      summaries.set(key, summary);
      this.#consumed.add(record);
      if (!this.#values.verbose) continue;
      const text = (bytes: Buffer | null): string | null => bytes?.toString() ?? null;
      printEvent('record_data', { key: text(record.key), value: text(record.value), topic, partition, offset });
    }
    this.#count += records.length;
    const partitions = [...summaries.values()];
    printEvent('records_consumed', { count: records.length, partitions });
    return partitions;
  }

  /**
   * Reports a failed commit and continues, because the new owner of the partition reads the records again after a
   * rebalance. The program exits only on a fatal error, for example after another member has joined with the same
   * `group.instance.id`.
   */
  async #commit(summaries: readonly PartitionSummary[]): Promise<void> {
    const offsets = summaries.map(({ topic, partition, maxOffset }) => ({ topic, partition, offset: maxOffset + 1 }));
    try {
      await this.#consumer.commitSync(offsets);
      printEvent('offsets_committed', { offsets, success: true });
    } catch (error) {
      const { fatal, message } = error as KafkaError;
      if (fatal) throw error;
      printEvent('offsets_committed', { offsets, success: false, error: message });
    }
  }

  #printPartitions(name: string, partitions: readonly TopicPartition[]): void {
    printEvent(name, { partitions: partitions.map(({ topic, partition }) => ({ topic, partition })) });
  }
}
