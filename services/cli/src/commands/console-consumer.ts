import type { Client, Consumer, ConsumerRecord, TopicPartition } from '@naru/client';
import { withoutServers } from '../bootstrap.ts';
import { type Command, CommandError } from '../command.ts';
import { connectionSettings, withClient } from '../connection.ts';
import { consumerFlags, formatOf, givenSettings, limitOf, printFailure } from '../console/consumer-flags.ts';
import type { AsyncRecordFormat } from '../console/registry-format.ts';
import { ConsumedOffsets } from '../consumed-offsets.ts';
import { type FlagValues, parseFlags, UsageError, wholeNumber } from '../flags.ts';
import { createIfAllowed, topicsToRead } from '../missing-topic.ts';
import { Output } from '../output.ts';
import { topicPattern } from '../topic-pattern.ts';

const flags = {
  ...consumerFlags,
  include: { kind: 'value', value: 'regex', doc: 'Read every topic whose whole name matches, instead of --topic' },
  whitelist: { kind: 'value', value: 'regex', doc: 'Former name of --include' },
  partition: { kind: 'value', value: 'number', doc: 'Read only this partition (default: all)' },
  offset: { kind: 'value', value: 'n|earliest|latest', doc: 'Offset to start from in --partition (default: latest)' },
  'from-beginning': {
    kind: 'switch',
    doc: 'Start from the earliest record; a group starts from its committed offsets, if any (default: latest)',
  },
  'isolation-level': {
    kind: 'value',
    value: 'level',
    doc: 'read_uncommitted or read_committed (default: read_committed)',
  },
  'skip-message-on-error': { kind: 'switch', doc: 'Skip records that cannot be printed instead of exiting' },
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
    const format = await formatOf(values);
    const limits = { max: limitOf(values, 'max-messages'), timeoutMs: limitOf(values, 'timeout-ms') };
    checkStart(values);
    const settings = consumerSettings(values);
    const group = settings['group.id'];
    return withClient({ ...values, 'command-config': undefined }, connectionSettings(settings), async (client) => {
      const consumer = client.consumer(withoutServers(settings));
      try {
        if (group !== undefined) await subscribe(client, consumer, values, settings);
        else await assign(client, consumer, values, settings);
        const printed = new ConsumedOffsets();
        const options = { ...limits, printed };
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

/** A format that reports a record that cannot be printed: as an error or, if lenient, as a line on standard error. */
function withErrors(format: AsyncRecordFormat, isLenient: boolean): AsyncRecordFormat {
  const report = (record: ConsumerRecord, error: unknown): [] => {
    const failure = printFailure(record, error, isLenient && 'skipped');
    if (failure !== undefined) throw failure;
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
  const isStartGiven =
    values['from-beginning'] || 'auto.offset.reset' in givenSettings(values, values['consumer.config']);
  const listener = isStartGiven
    ? {}
    : { onPartitionsAssigned: (assigned: readonly TopicPartition[]) => startAtEnd(consumer, assigned) };
  if (values.topic === undefined)
    return consumer.subscribe(topicPattern('include', values.include as string), listener);
  await createIfAllowed(client.admin(), values.topic, settings);
  consumer.subscribe([values.topic], listener);
}

/** Unlike `auto.offset.reset=latest`, this skips no retained record if the committed offset has been deleted. */
async function startAtEnd(consumer: Consumer, assigned: readonly TopicPartition[]): Promise<void> {
  if (assigned.length === 0) return;
  const committed = await consumer.committed(assigned);
  const unread = assigned.filter((_, i) => committed[i]?.offset === undefined);
  if (unread.length > 0) consumer.seekToEnd(unread);
}

function consumerSettings(values: Values): Record<string, string> {
  const given = givenSettings(values, values['consumer.config']);
  const { 'group.id': groupId, 'auto.offset.reset': reset } = given;
  if (groupId !== undefined && values.partition !== undefined) {
    throw new UsageError('specify --group or --partition, not both: a group assigns all partitions to its members');
  }
  if (values['from-beginning'] && reset !== undefined && reset !== 'earliest') {
    throw new UsageError(`--from-beginning contradicts auto.offset.reset=${reset}`);
  }
  return {
    'client.id': 'console-consumer',
    // Without a group, the SDK's default starts at the end, and skips no retained record after a deletion.
    ...((values['from-beginning'] || groupId !== undefined) && { 'auto.offset.reset': 'earliest' }),
    ...given,
    ...(values['isolation-level'] === undefined ? {} : { 'isolation.level': values['isolation-level'] }),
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
