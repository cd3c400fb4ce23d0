import type { Client, Consumer, ConsumerRecord } from '@naru/client';
import { withoutServers } from '../bootstrap.ts';
import { type Command, CommandError } from '../command.ts';
import {
  bootstrapFlags,
  connectionSettings,
  readClientSettings,
  readPropertiesFile,
  withClient,
} from '../connection.ts';
import { formatPropertyNames, formatterNames } from '../console/record-format.ts';
import { type AsyncRecordFormat, loadFormat } from '../console/registry-format.ts';
import { ConsumedOffsets } from '../consumed-offsets.ts';
import { type FlagValues, keyValues, parseFlags, UsageError, wholeNumber } from '../flags.ts';
import { createIfAllowed, topicsToRead } from '../missing-topic.ts';
import { Output } from '../output.ts';
import { topicPattern } from '../topic-pattern.ts';

const flags = {
  ...bootstrapFlags,
  topic: { kind: 'value', value: 'name', doc: 'Topic to read' },
  include: { kind: 'value', value: 'regex', doc: 'Read every topic whose whole name matches, instead of --topic' },
  whitelist: { kind: 'value', value: 'regex', doc: 'Former name of --include' },
  partition: { kind: 'value', value: 'number', doc: 'Read only this partition (default: all)' },
  offset: { kind: 'value', value: 'n|earliest|latest', doc: 'Offset to start from in --partition (default: latest)' },
  'from-beginning': {
    kind: 'switch',
    doc: 'Start from the earliest record; a group starts from its committed offsets, if any (default: latest)',
  },
  'max-messages': { kind: 'value', value: 'count', doc: 'Exit after this number of records (default: no limit)' },
  'timeout-ms': { kind: 'value', value: 'ms', doc: 'Exit if no record arrives for this time (default: no limit)' },
  'isolation-level': {
    kind: 'value',
    value: 'level',
    doc: 'read_uncommitted or read_committed (default: read_uncommitted)',
  },
  'skip-message-on-error': { kind: 'switch', doc: 'Skip records that cannot be printed instead of exiting' },
  property: {
    kind: 'list',
    value: 'key=value',
    doc: `A property of the formatter: ${formatPropertyNames}`,
  },
  formatter: {
    kind: 'value',
    value: 'class',
    doc: `Class that formats the records, in any package: ${formatterNames} (default: DefaultMessageFormatter)`,
  },
  'formatter-config': { kind: 'value', value: 'file', doc: 'Properties file for the formatter' },
  'key-deserializer': {
    kind: 'value',
    value: 'class',
    doc: 'Deserializer of keys: string, integer, long, … or the Java class (default: the bytes unchanged)',
  },
  'value-deserializer': { kind: 'value', value: 'class', doc: 'Deserializer of values, as --key-deserializer' },
  'enable-systest-events': { kind: 'switch', doc: 'Print shutdown_complete on exit' },
  'formatter-property': { kind: 'list', value: 'key=value', doc: 'Same as --property' },
  'consumer-property': { kind: 'list', value: 'key=value', doc: 'A setting of the consumer' },
  'command-property': { kind: 'list', value: 'key=value', doc: 'Same as --consumer-property' },
  'consumer.config': { kind: 'value', value: 'file', doc: 'Properties file with settings of the consumer' },
  group: {
    kind: 'value',
    value: 'id',
    doc: 'Consume as a member of this group and commit the offsets of printed records (default: no group, read all partitions)',
  },
  'new-consumer': { kind: 'switch', doc: 'There is only one kind of consumer', compatibility: 'ignored' },
  blacklist: {
    kind: 'value',
    value: 'regex',
    doc: 'Removed in Kafka 2.0; name the wanted topics with --include',
    compatibility: 'rejected',
  },
  'delete-consumer-offsets': {
    kind: 'switch',
    doc: 'Removed in Kafka 2.0; use kafka-consumer-groups.sh --reset-offsets',
    compatibility: 'rejected',
  },
} as const;

type Values = Omit<FlagValues<typeof flags>, 'whitelist'>;
type Settings = Readonly<Record<string, string>>;

export const command: Command<typeof flags> = {
  name: 'console-consumer',
  summary: 'Prints the records of a topic, one line each.',
  usage: 'kafka-console-consumer.sh --bootstrap-server <host:port> --topic <name> [--from-beginning] [flags]',
  flags,
  run: async (argv) => {
    const { whitelist, ...given } = parseFlags(flags, argv).values;
    const values: Values = { ...given, include: given.include ?? whitelist };
    const format = await loadFormat(formatProperties(values), values.formatter);
    const max =
      values['max-messages'] === undefined
        ? Number.POSITIVE_INFINITY
        : wholeNumber('max-messages', values['max-messages'], -1);
    const timeoutMs =
      values['timeout-ms'] === undefined
        ? Number.POSITIVE_INFINITY
        : wholeNumber('timeout-ms', values['timeout-ms'], -1);
    checkStart(values);
    const settings = consumerSettings(values);
    const group = settings['group.id'];
    return withClient({ ...values, 'command-config': undefined }, connectionSettings(settings), async (client) => {
      const consumer = client.consumer(withoutServers(settings));
      try {
        if (group !== undefined) await subscribe(client, consumer, values, settings);
        else await assign(client, consumer, values, settings);
        const printed = new ConsumedOffsets();
        const limit = max < 0 ? Number.POSITIVE_INFINITY : max;
        const options = { max: limit, timeoutMs: timeoutMs < 0 ? Number.POSITIVE_INFINITY : timeoutMs, printed };
        const count = await print(consumer, withErrors(format, values['skip-message-on-error']), options);
        if (group !== undefined && settings['enable.auto.commit'] !== 'false') await printed.commit(consumer);
        process.stderr.write(`Processed a total of ${count} messages\n`);
      } finally {
        await consumer.close();
      }
      if (values['enable-systest-events']) process.stdout.write('shutdown_complete\n');
      return 0;
    });
  },
};

function formatProperties(values: Values): Record<string, string> {
  const { 'key-deserializer': key, 'value-deserializer': value } = values;
  return {
    ...readPropertiesFile(values['formatter-config']),
    ...(key === undefined ? {} : { 'key.deserializer': key }),
    ...(value === undefined ? {} : { 'value.deserializer': value }),
    ...keyValues('property', values.property),
    ...keyValues('formatter-property', values['formatter-property']),
  };
}

/** A format that reports a record that cannot be printed: as an error or, if lenient, as a line on standard error. */
function withErrors(format: AsyncRecordFormat, isLenient: boolean): AsyncRecordFormat {
  const report = (record: ConsumerRecord, error: unknown): [] => {
    if (error instanceof CommandError) throw error;
    const where = `${record.topic}-${record.partition} at offset ${record.offset}`;
    const message = `Error processing message of ${where}: ${(error as Error).message}`;
    if (!isLenient) throw new CommandError(message, { cause: error });
    process.stderr.write(`${message}; skipped\n`);
    return [];
  };
  return (record) => {
    try {
      const parts = format(record);
      return parts instanceof Promise ? parts.catch((error) => report(record, error)) : parts;
    } catch (error) {
      return report(record, error);
    }
  };
}

function checkStart(values: Values): void {
  if ((values.topic === undefined) === (values.include === undefined))
    throw new UsageError('specify --topic or --include');
  if (values.offset !== undefined && values.partition === undefined) throw new UsageError('--offset needs --partition');
  if (values.offset !== undefined && values['from-beginning'])
    throw new UsageError('specify --offset or --from-beginning, not both');
  if (values.offset !== undefined && !/^(?:\d+|earliest|latest)$/.test(values.offset))
    throw new UsageError(`--offset must be a whole number of at least 0, earliest or latest, not '${values.offset}'`);
  if (values.partition !== undefined && values.include !== undefined) throw new UsageError('--partition needs --topic');
}

async function subscribe(client: Client, consumer: Consumer, values: Values, settings: Settings): Promise<void> {
  if (values.topic === undefined) return consumer.subscribe(topicPattern('include', values.include as string));
  await createIfAllowed(client.admin(), values.topic, settings);
  consumer.subscribe([values.topic]);
}

function consumerSettings(values: Values): Record<string, string> {
  const given: Record<string, string> = {
    ...readClientSettings(values['consumer.config']),
    ...readClientSettings(values['command-config']),
    ...keyValues('consumer-property', values['consumer-property']),
    ...keyValues('command-property', values['command-property']),
  };
  const { 'group.id': groupId = values.group, 'auto.offset.reset': reset } = given;
  if (values.group !== undefined && groupId !== values.group) {
    throw new UsageError(`--group is '${values.group}', but the properties of the consumer set group.id=${groupId}`);
  }
  if (groupId !== undefined && values.partition !== undefined) {
    throw new UsageError('specify --group or --partition, not both: a group assigns all partitions to its members');
  }
  if (values['from-beginning'] && reset !== undefined && reset !== 'earliest') {
    throw new UsageError(`--from-beginning contradicts auto.offset.reset=${reset}`);
  }
  return {
    'client.id': 'console-consumer',
    'isolation.level': 'read_uncommitted',
    'auto.offset.reset': values['from-beginning'] ? 'earliest' : 'latest',
    ...given,
    ...(values['isolation-level'] === undefined ? {} : { 'isolation.level': values['isolation-level'] }),
    ...(groupId === undefined ? {} : { 'group.id': groupId }),
  };
}

async function assign(client: Client, consumer: Consumer, values: Values, settings: Settings): Promise<void> {
  const topics = await topicsToRead(client.admin(), values, settings);
  const all = topics.flatMap((topic) => topic.partitions.map(({ partition }) => ({ topic: topic.name, partition })));
  const only = values.partition === undefined ? undefined : wholeNumber('partition', values.partition, 0);
  const partitions = all.filter(({ partition }) => only === undefined || partition === only);
  if (partitions.length === 0) throw new CommandError(`topic ${values.topic} has no partition ${only}`);
  consumer.assign(partitions);
  if (values.offset === undefined) return;
  if (values.offset === 'earliest') consumer.seekToBeginning(partitions);
  else if (values.offset === 'latest') consumer.seekToEnd(partitions);
  else for (const partition of partitions) consumer.seek(partition, BigInt(wholeNumber('offset', values.offset, 0)));
}

interface PrintOptions {
  readonly max: number;
  readonly timeoutMs: number;
  readonly printed: ConsumedOffsets;
}

async function print(consumer: Consumer, format: AsyncRecordFormat, options: PrintOptions): Promise<number> {
  const { max, timeoutMs, printed } = options;
  const output = new Output(process.stdout);
  let ended = false;
  const end = () => {
    ended = true;
    consumer.wakeup();
  };
  process.once('SIGINT', end).once('SIGTERM', end);
  let count = 0;
  let idleSince = performance.now();
  while (!ended && count < max) {
    const waitMs = Math.min(1000, idleSince + timeoutMs - performance.now());
    if (waitMs <= 0) break;
    const records = await consumer.poll(waitMs).catch((error: Error) => {
      if (ended) return [];
      throw error;
    });
    if (records.length > 0) idleSince = performance.now();
    for (const record of records) {
      if (count === max) break;
      const parts = format(record);
      for (const part of parts instanceof Promise ? await parts : parts) output.write(part);
      printed.add(record);
      count++;
    }
    await output.flush();
  }
  return count;
}
