import { withoutServers } from '../bootstrap.ts';
import { type Command, CommandError } from '../command.ts';
import { bootstrapFlags, connectionSettings, readClientSettings, withClient } from '../connection.ts';
import { keyValues, parseFlags, UsageError, wholeNumber } from '../flags.ts';
import { topicsToRead } from '../missing-topic.ts';

const flags = {
  ...bootstrapFlags,
  'broker-list': { kind: 'value', value: 'host:port', doc: 'Former name of --bootstrap-server' },
  topic: { kind: 'value', value: 'name', doc: 'Topic to read (required without --include)' },
  'num-records': { kind: 'value', value: 'count', doc: 'Number of records to consume (required)' },
  messages: { kind: 'value', value: 'count', doc: 'Former name of --num-records' },
  group: {
    kind: 'value',
    value: 'id',
    doc: 'Consume as a member of this group (default: no group, read all partitions)',
  },
  'fetch-size': {
    kind: 'value',
    value: 'bytes',
    default: '1048576',
    doc: 'Maximum bytes per partition in one response (max.partition.fetch.bytes)',
  },
  'socket-buffer-size': { kind: 'value', value: 'bytes', doc: 'No effect' },
  'from-latest': { kind: 'switch', doc: 'Start from the latest record instead of the earliest' },
  timeout: { kind: 'value', value: 'ms', default: '10000', doc: 'Exit if no record arrives for this time' },
  'reporting-interval': {
    kind: 'value',
    value: 'ms',
    default: '5000',
    doc: 'With --show-detailed-stats: interval of the lines',
  },
  'show-detailed-stats': { kind: 'switch', doc: 'Print the rate of every --reporting-interval' },
  'hide-header': { kind: 'switch', doc: 'Do not print the header' },
  'consumer.config': { kind: 'value', value: 'file', doc: 'Properties file with settings of the consumer' },
  'command-property': { kind: 'list', value: 'key=value', doc: 'A setting of the consumer' },
  include: { kind: 'value', value: 'regex', doc: 'Read every topic whose whole name matches, instead of --topic' },
  'print-metrics': { kind: 'switch', doc: 'The result line has all measurements', compatibility: 'ignored' },
  'date-format': {
    kind: 'value',
    value: 'format',
    doc: 'Times are printed as yyyy-MM-dd HH:mm:ss:SSS',
    compatibility: 'ignored',
  },
  threads: { kind: 'value', value: 'count', doc: 'One consumer reads all partitions', compatibility: 'ignored' },
  'num-fetch-threads': {
    kind: 'value',
    value: 'count',
    doc: 'One consumer reads all partitions',
    compatibility: 'ignored',
  },
  'new-consumer': { kind: 'switch', doc: 'There is only one kind of consumer', compatibility: 'ignored' },
} as const;

const columns =
  'start.time, end.time, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec';

export const command: Command<typeof flags> = {
  name: 'consumer-perf-test',
  summary: 'Consumes records and prints the throughput.',
  usage: 'kafka-consumer-perf-test.sh --bootstrap-server <host:port> --topic <name> --num-records <count>',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const wanted = values['num-records'] ?? values.messages;
    if (wanted === undefined) throw new UsageError('missing required flag --num-records');
    if ((values.topic === undefined) === (values.include === undefined))
      throw new UsageError('specify --topic or --include');
    const max = wholeNumber('num-records', wanted, 1);
    const timeoutMs = wholeNumber('timeout', values.timeout, 1);
    const intervalMs = wholeNumber('reporting-interval', values['reporting-interval'], 1);
    const settings = {
      'auto.offset.reset': values['from-latest'] ? 'latest' : 'earliest',
      'max.partition.fetch.bytes': values['fetch-size'],
      ...readClientSettings(values['consumer.config']),
      ...readClientSettings(values['command-config']),
      ...keyValues('command-property', values['command-property']),
      ...(values.group === undefined ? {} : { 'group.id': values.group }),
    };
    return withClient({ ...values, 'command-config': undefined }, connectionSettings(settings), async (client) => {
      const topics = await topicsToRead(client.admin(), values, settings);
      const consumer = client.consumer(withoutServers(settings));
      if (!values['hide-header']) process.stdout.write(`${columns}\n`);
      const total = new Interval();
      let window = new Interval();
      if (values.group === undefined) {
        consumer.assign(
          topics.flatMap(({ name, partitions }) => partitions.map(({ partition }) => ({ topic: name, partition }))),
        );
      } else {
        // rebalance.time.ms is the time until the last assignment before the first record.
        consumer.subscribe(
          topics.map(({ name }) => name),
          { onPartitionsAssigned: () => total.onAssigned() },
        );
      }
      let idleSince = performance.now();
      while (total.records < max && performance.now() - idleSince < timeoutMs) {
        const records = await consumer.poll(Math.min(100, timeoutMs));
        if (records.length > 0) idleSince = performance.now();
        let bytes = 0;
        for (const record of records) bytes += (record.key?.length ?? 0) + (record.value?.length ?? 0);
        total.add(records.length, bytes);
        window.add(records.length, bytes);
        if (values['show-detailed-stats'] && window.elapsedMs >= intervalMs) {
          process.stdout.write(`${window.text()}\n`);
          window = new Interval();
        }
      }
      if (values.group !== undefined) await consumer.commitSync();
      await consumer.close();
      process.stdout.write(`${total.text()}\n`);
      if (total.records < max)
        throw new CommandError(
          `WARNING: Exiting before consuming the expected number of records: consumed ${total.records} of ${max}, then no record for ${timeoutMs} ms`,
        );
      return 0;
    });
  },
};

class Interval {
  readonly #began = performance.now();
  readonly #beganAt = new Date();
  records = 0;
  #bytes = 0;
  #rebalanceMs = 0;

  onAssigned(): void {
    if (this.records === 0) this.#rebalanceMs = this.elapsedMs;
  }

  add(records: number, bytes: number): void {
    this.records += records;
    this.#bytes += bytes;
  }

  get elapsedMs(): number {
    return performance.now() - this.#began;
  }

  text(): string {
    const elapsedMs = this.elapsedMs;
    const fetchMs = elapsedMs - this.#rebalanceMs;
    const megabytes = this.#bytes / 1_048_576;
    const perSecond = (amount: number, ms = elapsedMs) => ((amount / ms) * 1000).toFixed(4);
    return [
      formatDate(this.#beganAt),
      formatDate(new Date()),
      megabytes.toFixed(4),
      perSecond(megabytes),
      this.records,
      perSecond(this.records),
      Math.round(this.#rebalanceMs),
      Math.round(fetchMs),
      perSecond(megabytes, fetchMs),
      perSecond(this.records, fetchMs),
    ].join(', ');
  }
}

/** `yyyy-MM-dd HH:mm:ss:SSS`, the format of Kafka's tool. */
function formatDate(date: Date): string {
  const two = (number: number) => String(number).padStart(2, '0');
  const day = `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())}`;
  return `${day} ${two(date.getHours())}:${two(date.getMinutes())}:${two(date.getSeconds())}:${String(date.getMilliseconds()).padStart(3, '0')}`;
}
