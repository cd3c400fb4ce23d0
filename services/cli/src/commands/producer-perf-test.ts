import { randomBytes, randomInt, randomUUID } from 'node:crypto';
import type { Producer } from '@naru/client';
import { type Command, CommandError } from '../command.ts';
import { bootstrapFlags, connectionSettings, readClientSettings, withClient } from '../connection.ts';
import { type FlagValues, keyValues, parseFlags, UsageError, wholeNumber } from '../flags.ts';
import { describeOrCreate } from '../missing-topic.ts';
import { printMetrics } from '../perf/metrics.ts';
import { ProducerStats } from '../perf/producer-stats.ts';
import { Throttle } from '../perf/throttle.ts';
import { readTextFile } from '../text-file.ts';

const flags = {
  ...bootstrapFlags,
  topic: { kind: 'value', value: 'name', required: true, doc: 'Topic to write to' },
  'num-records': { kind: 'value', value: 'count', required: true, doc: 'Number of records to send' },
  'record-size': { kind: 'value', value: 'bytes', doc: 'Size of each record; required without --payload-file' },
  'payload-file': { kind: 'value', value: 'file', doc: 'Send random records of this file, instead of --record-size' },
  'payload-delimiter': {
    kind: 'value',
    value: 'text',
    default: '\\n',
    doc: 'Separator of the records in --payload-file',
  },
  throughput: {
    kind: 'value',
    value: 'records/s',
    default: '-1',
    doc: 'Maximum rate; -1: no limit',
  },
  'producer-props': {
    kind: 'words',
    value: 'key=value',
    doc: 'Settings of the producer, including bootstrap.servers',
  },
  'command-property': { kind: 'words', value: 'key=value', doc: 'Same as --producer-props' },
  'producer.config': { kind: 'value', value: 'file', doc: 'Properties file with settings of the producer' },
  'reporting-interval': {
    kind: 'value',
    value: 'ms',
    default: '5000',
    doc: 'Interval of the lines with rate and latency',
  },
  'payload-monotonic': { kind: 'switch', doc: 'Send increasing numbers, instead of --record-size' },
  'key-distribution': { kind: 'value', value: 'none|range|random', default: 'none', doc: 'How the keys are chosen' },
  'record-key-range': {
    kind: 'value',
    value: 'count',
    doc: 'With --key-distribution: the keys are 0 … count−1',
    compatibility: 'former',
  },
  'warmup-records': {
    kind: 'value',
    value: 'count',
    default: '0',
    doc: 'Also print the statistics without this number of first records',
  },
  'transactional-id': { kind: 'value', value: 'id', doc: 'Send the records in transactions with this id' },
  'transaction-duration-ms': {
    kind: 'value',
    value: 'ms',
    doc: 'Send the records in transactions of this length (default with a transactional id: 3000)',
  },
  'print-metrics': { kind: 'switch', doc: "Print the producer's counters at the end" },
  'random-seed': { kind: 'value', value: 'number', doc: 'Every run has other random values', compatibility: 'ignored' },
} as const;

type Values = FlagValues<typeof flags>;

export const command: Command<typeof flags> = {
  name: 'producer-perf-test',
  summary: 'Produces records and prints throughput and latency.',
  usage:
    'kafka-producer-perf-test.sh --topic <name> --num-records <count> --record-size <bytes> --throughput <records/s> --producer-props bootstrap.servers=<host:port> [key=value …]',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const { 'bootstrap.servers': servers, ...given } = {
      ...readClientSettings(values['producer.config']),
      ...readClientSettings(values['command-config']),
      ...keyValues('producer-props', values['producer-props']),
      ...keyValues('command-property', values['command-property']),
    };
    const duration = values['transaction-duration-ms'];
    const fallbackId = duration === undefined ? undefined : `performance-producer-${randomUUID()}`;
    const id = values['transactional-id'] ?? (given as Record<string, string>)['transactional.id'] ?? fallbackId;
    const settings = id ? { ...given, 'transactional.id': id } : given;
    const load = loadOf(values, id ? wholeNumber('transaction-duration-ms', duration ?? '3000', 1) : undefined);
    const bootstrap = {
      ...values,
      'bootstrap-server': values['bootstrap-server'] ?? servers,
      'command-config': undefined,
    };
    return withClient(bootstrap, connectionSettings(settings), async (client) => {
      await describeOrCreate(client.admin(), values.topic);
      const producer = client.producer(settings);
      await send(producer, load);
      if (values['print-metrics']) printMetrics('producer', producer.counters);
      return 0;
    });
  },
};

interface Load {
  readonly count: number;
  readonly warmupCount: number;
  readonly throughput: number;
  readonly intervalMs: number;
  /** Undefined without transactions. */
  readonly transactionMs: number | undefined;
  readonly record: (i: number) => { topic: string; key: string | null; value: Uint8Array };
}

function loadOf(values: Values, transactionMs: number | undefined): Load {
  const count = wholeNumber('num-records', values['num-records'], 1);
  const [key, payload] = [keys(values), payloads(values)];
  return {
    count,
    warmupCount: wholeNumber('warmup-records', values['warmup-records'], 0, count - 1),
    throughput: wholeNumber('throughput', values.throughput, -1),
    intervalMs: wholeNumber('reporting-interval', values['reporting-interval'], 1),
    transactionMs,
    record: (i) => ({ topic: values.topic, key: key(i), value: payload(i) }),
  };
}

async function send(producer: Producer, load: Load): Promise<void> {
  const { transactionMs } = load;
  if (transactionMs !== undefined) await producer.initTransactions();
  const stats = new ProducerStats(load.intervalMs);
  const throttle = new Throttle(load.throughput);
  let steady: ProducerStats | undefined;
  let commitAtMs: number | undefined;
  let failure: Error | undefined;
  let failures = 0;
  for (let i = 0; i < load.count; i++) {
    if (i > 0 && i === load.warmupCount) steady = new ProducerStats(Number.POSITIVE_INFINITY);
    if (transactionMs !== undefined && commitAtMs === undefined) {
      await producer.beginTransaction();
      commitAtMs = performance.now() + transactionMs;
    }
    const record = load.record(i);
    const sentMs = performance.now();
    const isRoomy = producer.send(record, (error) => {
      if (error === null) {
        stats.record(sentMs, record.value.length);
        if (i >= load.warmupCount) steady?.record(sentMs, record.value.length);
      } else {
        failures++;
        failure ??= error;
      }
    });
    if (!isRoomy) await producer.ready();
    if (commitAtMs !== undefined && (sentMs >= commitAtMs || i === load.count - 1)) {
      await producer.commitTransaction();
      commitAtMs = undefined;
    }
    const pause = throttle.afterRecord();
    if (pause !== undefined) await pause;
  }
  await producer.flush();
  await producer.close();
  stats.printTotal();
  steady?.printTotal('steady state records');
  if (failure !== undefined) throw new CommandError(`${failures} records failed; the first: ${failure.message}`);
}

function keys({ 'key-distribution': typed, 'record-key-range': range }: Values): (i: number) => string | null {
  const distribution = typed.toLowerCase();
  if (!['none', 'range', 'random'].includes(distribution))
    throw new UsageError(`--key-distribution must be none, range or random, not '${typed}'`);
  if ((distribution === 'none') !== (range === undefined))
    throw new UsageError('--record-key-range and --key-distribution range or random must be used together');
  if (range === undefined) return () => null;
  const count = wholeNumber('record-key-range', range, 1, 2 ** 31);
  return (i) => String(distribution === 'range' ? i % count : randomInt(count));
}

function payloads(values: Values): (i: number) => Uint8Array {
  const { 'record-size': size, 'payload-file': file, 'payload-delimiter': delimiter } = values;
  if ([size !== undefined, file !== undefined, values['payload-monotonic']].filter(Boolean).length !== 1)
    throw new UsageError('specify --record-size or --payload-file or --payload-monotonic');
  if (values['payload-monotonic']) return (i) => Buffer.from(String(i));
  if (size !== undefined) {
    const value = randomBytes(wholeNumber('record-size', size, 0));
    for (let i = 0; i < value.length; i++) value[i] = 65 + ((value[i] as number) % 26);
    return () => value;
  }
  const lines = readTextFile(file as string)
    .split(delimiter === '\\n' ? /\r\n|[\r\n]/ : delimiter.replace(/\\n/g, '\n').replace(/\\t/g, '\t'))
    .filter((line) => line !== '')
    .map((line) => Buffer.from(line));
  if (lines.length === 0) throw new UsageError(`--payload-file ${file} holds no record`);
  return () => lines[Math.floor(Math.random() * lines.length)] as Uint8Array;
}
