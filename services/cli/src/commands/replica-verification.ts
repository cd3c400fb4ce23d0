import { setTimeout as sleep } from 'node:timers/promises';
import type { Admin, TopicPartition } from '@naru/client';
import { type Command, CommandError } from '../command.ts';
import { bootstrapFlags, describeTopics, withClient } from '../connection.ts';
import { type FlagValues, parseFlags, wholeNumber } from '../flags.ts';
import { PartitionVerifier } from '../replica-verification/partition-verifier.ts';
import { ReplicaReader } from '../replica-verification/replica-reader.ts';
import { topicPattern } from '../topic-pattern.ts';

const flags = {
  ...bootstrapFlags,
  'broker-list': { kind: 'value', value: 'host:port', doc: 'Former name of --bootstrap-server' },
  'topics-include': { kind: 'value', value: 'regex', doc: 'Topics to verify (default: all topics)' },
  'topic-white-list': { kind: 'value', value: 'regex', doc: 'Former name of --topics-include' },
  time: {
    kind: 'value',
    value: 'time',
    doc: 'Where to begin: -1 (latest), -2 (earliest) or a timestamp in milliseconds (default: -1, with --once -2)',
  },
  once: {
    kind: 'switch',
    doc: 'Verify up to the current high watermarks and exit: with status 0 if all replicas match',
  },
  'fetch-size': { kind: 'value', value: 'bytes', default: '1048576', doc: 'Size of one read, at most 1048576' },
  'max-wait-ms': { kind: 'value', value: 'ms', default: '1000', doc: 'Pause when there are no new records' },
  'report-interval-ms': { kind: 'value', value: 'ms', default: '30000', doc: 'Interval at which the lag is printed' },
  'timeout-ms': {
    kind: 'value',
    value: 'ms',
    default: '15000',
    doc: 'How long to wait for a replica that is unavailable or lagging before it is reported',
  },
} as const;

/** The number of partitions that are verified concurrently. */
const concurrencyMax = 8;
/** The number of reads from one partition before the next partition is processed. */
const stepsMax = 32;
const [latest, earliest] = [-1, -2];

type Settings = ReturnType<typeof settingsOf>;

export const command: Command<typeof flags> = {
  name: 'replica-verification',
  summary: 'Checks that all replicas of partitions have the same records on their disks.',
  usage:
    'kafka-replica-verification.sh --bootstrap-server <host:port> [--topics-include <regex>] [--time -1|-2|<ms>] [--once]',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const settings = settingsOf(values);
    return withClient(values, {}, (client) => verify(client.admin(), settings));
  },
};

function settingsOf(values: FlagValues<typeof flags>) {
  const pattern = values['topics-include'] ?? values['topic-white-list'] ?? '.*';
  return {
    pattern,
    topics: topicPattern(values['topics-include'] === undefined ? 'topic-white-list' : 'topics-include', pattern),
    isOnce: values.once,
    time: wholeNumber('time', values.time ?? String(values.once ? earliest : latest), earliest),
    maxBytes: wholeNumber('fetch-size', values['fetch-size'], 1),
    pauseMs: wholeNumber('max-wait-ms', values['max-wait-ms'], 0, 0x7fff_ffff),
    reportIntervalMs: wholeNumber('report-interval-ms', values['report-interval-ms'], 0),
    timeoutMs: wholeNumber('timeout-ms', values['timeout-ms'], 1, 0x7fff_ffff),
  };
}

async function verify(admin: Admin, settings: Settings): Promise<number> {
  const { isOnce, maxBytes, timeoutMs } = settings;
  const partitions = await findPartitions(admin, settings);
  const stopping = new AbortController();
  const reader = new ReplicaReader(admin, timeoutMs, stopping.signal);
  let problems = 0;
  const verifiers = partitions.map(({ topic, partition, brokerIds, from }) => {
    return new PartitionVerifier({
      name: `${topic}-${partition}`,
      brokerIds,
      from,
      isOnce,
      waitMsMax: timeoutMs,
      nowMs: () => performance.now(),
      read: (brokerId, offset) => reader.read({ topic, partition, brokerId, offset, maxBytes }),
      onProblem: (text) => {
        problems++;
        print(text);
      },
    });
  });
  const stop = (): void => stopping.abort();
  process.once('SIGINT', stop).once('SIGTERM', stop);
  print('verification process is started.');
  try {
    await runRounds(verifiers, settings, stopping.signal);
  } catch (error) {
    const wasInterrupted = stopping.signal.aborted;
    // The reads of other partitions would otherwise report the closed client as a problem of their replicas.
    stop();
    if (!wasInterrupted) throw error;
    if (isOnce) throw new CommandError('the verification was interrupted');
    return problems === 0 ? 0 : 1;
  }
  printLag(verifiers);
  const result = problems === 0 ? 'all replicas match' : `${problems} ${problems === 1 ? 'problem' : 'problems'}`;
  print(`verified ${verifiers.length} ${verifiers.length === 1 ? 'partition' : 'partitions'}: ${result}`);
  return problems === 0 ? 0 : 1;
}

interface VerifiedPartition extends TopicPartition {
  readonly brokerIds: readonly number[];
  readonly from: number | 'latest';
}

async function findPartitions(admin: Admin, { pattern, topics, time }: Settings): Promise<VerifiedPartition[]> {
  const names = (await admin.listTopics({ includeInternal: true })).map(({ name }) => name);
  const described = await describeTopics(
    admin,
    names.filter((name) => topics.test(name)),
  );
  const partitions = described.flatMap(({ name, partitions }) =>
    partitions.map(({ partition, replicas }) => ({ topic: name, partition, brokerIds: replicas })),
  );
  if (partitions.length === 0) throw new CommandError(`no topic matches '${pattern}'`);
  if (time < 0) return partitions.map((each) => ({ ...each, from: time === latest ? 'latest' : 0 }));
  const spec = { timestamp: time };
  const listed = await admin.listOffsets(partitions.map(({ topic, partition }) => ({ topic, partition, spec })));
  const offsets = new Map(listed.map(({ topic, partition, offset }) => [`${topic}-${partition}`, offset]));
  return partitions.map((each) => {
    const offset = offsets.get(`${each.topic}-${each.partition}`);
    return { ...each, from: offset === undefined ? 'latest' : Number(offset) };
  });
}

/**
 * Processes the partitions in round-robin order. Returns when all partitions are done, which happens only with
 * `--once`.
 */
async function runRounds(verifiers: readonly PartitionVerifier[], settings: Settings, signal: AbortSignal) {
  const open = new Set(verifiers);
  let reportedMs = performance.now();
  while (open.size > 0) {
    const turns = [...open].values();
    let hasMore = false;
    const work = async (): Promise<void> => {
      for (const verifier of turns) {
        const state = await verifier.advance(stepsMax);
        if (state === 'done') open.delete(verifier);
        hasMore ||= state === 'more';
      }
    };
    await Promise.all(Array.from({ length: concurrencyMax }, work));
    if (performance.now() - reportedMs >= settings.reportIntervalMs) {
      reportedMs = performance.now();
      printLag(verifiers);
    }
    if (!hasMore && open.size > 0) await sleep(settings.pauseMs, undefined, { signal });
  }
}

function printLag(verifiers: readonly PartitionVerifier[]): void {
  const { name, lag, offset } = verifiers.reduce((worst, each) => (each.lag > worst.lag ? each : worst));
  print(`max lag is ${lag} for partition ${name} at offset ${offset} among ${verifiers.length} partitions`);
}

/** Prints a line with the local time, in the format of Kafka's tool. */
function print(text: string): void {
  const now = new Date();
  const local = new Date(now.getTime() - now.getTimezoneOffset() * 60_000).toISOString();
  process.stdout.write(`${local.slice(0, -1).replace('T', ' ').replace('.', ',')}: ${text}\n`);
}
