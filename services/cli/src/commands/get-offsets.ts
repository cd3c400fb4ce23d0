import { KafkaError, type OffsetSpec } from '@naru/client';
import { groupBy } from '@naru/runtime';
import type { Command } from '../command.ts';
import { bootstrapFlags, describeTopics, withClient } from '../connection.ts';
import { parseFlags, remark, UsageError, wholeNumber } from '../flags.ts';
import { partitionName } from '../partitions.ts';
import { topicPattern } from '../topic-pattern.ts';

/** How long a partition without a leader is given to elect one. */
const electionMs = 3_000;

const flags = {
  ...bootstrapFlags,
  'broker-list': { kind: 'value', value: 'host:port', doc: 'Former name of --bootstrap-server' },
  topic: { kind: 'value', value: 'name', doc: 'Regular expression for the names of topics (default: all topics)' },
  partitions: {
    kind: 'value',
    value: '0,1,…',
    doc: 'Partitions, or ranges that exclude their end: 0,2-4 (default: all partitions)',
  },
  'topic-partitions': {
    kind: 'value',
    value: 't:0,u:1-3',
    doc: 'Topics with partitions or ranges, instead of --topic and --partitions',
  },
  time: {
    kind: 'value',
    value: 'time',
    default: '-1',
    doc: 'Which offset: -1 or latest, -2 or earliest, -3 or max-timestamp, -4 or earliest-local, -5 or latest-tiered, -6 or earliest-pending-upload, or the first one since a timestamp in milliseconds',
  },
  'exclude-internal-topics': { kind: 'switch', doc: 'Leave out internal topics' },
  offsets: { kind: 'value', value: 'count', doc: 'One offset is printed for each partition', compatibility: 'ignored' },
  'max-wait-ms': { kind: 'value', value: 'ms', doc: 'The client has its own timeout', compatibility: 'ignored' },
} as const;

export const command: Command<typeof flags> = {
  name: 'get-offsets',
  summary: 'Prints offsets as topic:partition:offset.',
  usage: 'kafka-get-offsets.sh --bootstrap-server <host:port> [--topic <name>] [--time -1|-2|-3|<ms>]',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    if (values['topic-partitions'] !== undefined && (values.topic !== undefined || values.partitions !== undefined)) {
      throw new UsageError('--topic-partitions cannot be combined with --topic or --partitions');
    }
    const wanted = partitionFilter(values['topic-partitions'], values.topic, values.partitions);
    const spec = parseTime(values.time);
    return withClient(values, {}, async (client) => {
      const admin = client.admin();
      const listed = await admin.listTopics({ includeInternal: !values['exclude-internal-topics'] });
      const described = await describeTopics(
        admin,
        listed.map((topic) => topic.name),
      );
      const partitions = described.flatMap((topic) =>
        topic.partitions
          .map(({ partition, leader }) => ({ topic: topic.name, partition, leader, spec }))
          .filter(({ partition }) => wanted(topic.name, partition)),
      );
      if (partitions.length === 0) {
        process.stderr.write('Could not match any topic-partitions with the specified filters\n');
        return 1;
      }
      // One request for each leader, so that an unavailable partition does not hide the offsets of the others.
      const lines = new Map<string, string>();
      const requests = [...groupBy(partitions, ({ leader }) => leader)].map(async ([leader, own]) => {
        try {
          for (const found of await admin.listOffsets(own, leader === undefined ? { timeoutMs: electionMs } : {})) {
            lines.set(partitionName(found), `${found.topic}:${found.partition}:${found.offset ?? ''}\n`);
          }
        } catch (error) {
          if (!(error instanceof KafkaError)) throw error;
          const cause = leader === undefined ? 'the partition has no leader' : error.message;
          for (const each of own)
            remark(`Skip getting offsets for topic-partition ${partitionName(each)} due to error: ${cause}`);
        }
      });
      await Promise.all(requests);
      process.stdout.write(partitions.map((each) => lines.get(partitionName(each)) ?? '').join(''));
      return lines.size === partitions.length ? 0 : 1;
    });
  },
};

/** The names of the times -1, -2 and so on. */
const namedTimes = [
  'latest',
  'earliest',
  'max-timestamp',
  'earliest-local',
  'latest-tiered',
  'earliest-pending-upload',
] as const;

function parseTime(text: string): OffsetSpec {
  const named = namedTimes.find((name, index) => text === name || text === `-${index + 1}`);
  return named ?? { timestamp: wholeNumber('time', text, 0) };
}

type Filter = (topic: string, partition: number) => boolean;

function partitionFilter(
  topicPartitions: string | undefined,
  topic: string | undefined,
  partitions: string | undefined,
): Filter {
  if (topicPartitions !== undefined) {
    const rules = topicPartitions.split(',').map((rule) => {
      const colon = rule.lastIndexOf(':');
      return colon === -1
        ? topicFilter(rule, () => true)
        : topicFilter(rule.slice(0, colon), range(rule.slice(colon + 1)));
    });
    return (name, partition) => rules.some((rule) => rule(name, partition));
  }
  const ranges = partitions?.split(',').map(range) ?? [];
  return topicFilter(topic ?? '.*', (partition) => ranges.length === 0 || ranges.some((inRange) => inRange(partition)));
}

function topicFilter(pattern: string, partitionMatches: (partition: number) => boolean): Filter {
  const expression = topicPattern('topic', pattern || '.*');
  return (topic, partition) => expression.test(topic) && partitionMatches(partition);
}

/** Parses `3`, `1-4`, `2-` or `-4`. The end is exclusive, as in Kafka's tool. */
function range(text: string): (partition: number) => boolean {
  const match = /^(\d*)(-?)(\d*)$/.exec(text.trim());
  if (match === null || (match[1] === '' && match[3] === ''))
    throw new UsageError(`'${text}' is neither a partition nor a range of partitions`);
  const from = match[1] === '' ? 0 : Number(match[1]);
  if (match[2] === '') return (partition) => partition === from;
  const to = match[3] === '' ? Number.POSITIVE_INFINITY : Number(match[3]);
  return (partition) => partition >= from && partition < to;
}
