import {
  type Admin,
  ElectionNotNeededError,
  type ElectionType,
  type PartitionOutcome,
  type TopicPartition,
} from '@naru/client';
import { type Command, CommandError } from '../command.ts';
import { bootstrapFlags, withClient } from '../connection.ts';
import { announceUncleanElection } from '../doctor/loss-notice.ts';
import { type FlagValues, parseFlags, UsageError, wholeNumber } from '../flags.ts';
import { partitionOf, readList } from '../partition-file.ts';
import { partitionName, partitionNames } from '../partitions.ts';
import { repairElectedLogs } from '../transactions/hanging.ts';

const flags = {
  ...bootstrapFlags,
  'admin.config': { kind: 'value', value: 'file', doc: 'Former name of --command-config' },
  'election-type': {
    kind: 'value',
    value: 'preferred|unclean',
    doc: 'preferred: elect the first replica; unclean: elect any live replica if there is no leader, which may lose records',
    required: true,
  },
  topic: { kind: 'value', value: 'name', doc: 'Topic of --partition' },
  partition: { kind: 'value', value: 'number', doc: 'Partition of --topic' },
  'all-topic-partitions': { kind: 'switch', doc: 'All partitions that need an election' },
  'path-to-json-file': {
    kind: 'value',
    value: 'file',
    doc: 'Partitions to elect leaders of: {"partitions": [{"topic": "foo", "partition": 1}]}',
  },
} as const;

type Values = FlagValues<typeof flags>;

export const command: Command<typeof flags> = {
  name: 'leader-election',
  summary: 'Elects the leaders of partitions: the preferred replica or, where there is no leader, any live one.',
  usage:
    'kafka-leader-election.sh --bootstrap-server <host:port> --election-type preferred|unclean --all-topic-partitions|--topic <name> --partition <number>|--path-to-json-file <file>',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const type = electionType(values['election-type']);
    const partitions = partitionsOf(values);
    const config = { ...values, 'command-config': values['command-config'] ?? values['admin.config'] };
    return withClient(config, {}, (client) => elect(client.admin(), type, partitions));
  },
};

function electionType(text: string): ElectionType {
  const type = text.toLowerCase();
  if (type === 'preferred' || type === 'unclean') return type;
  throw new UsageError(`--election-type must be preferred or unclean, not '${text}'`);
}

/** The partitions that the flags name; undefined for all. */
function partitionsOf(values: Values): readonly TopicPartition[] | undefined {
  const { topic, partition } = values;
  const file = values['path-to-json-file'];
  const ways = [topic !== undefined, values['all-topic-partitions'], file !== undefined].filter((given) => given);
  if (ways.length !== 1) {
    throw new UsageError('specify exactly one of --topic, --all-topic-partitions, --path-to-json-file');
  }
  if ((topic === undefined) !== (partition === undefined)) {
    throw new UsageError('--topic and --partition must be used together');
  }
  if (values['all-topic-partitions']) return undefined;
  if (topic !== undefined) return [{ topic, partition: wholeNumber('partition', partition ?? '', 0) }];
  const flag = 'path-to-json-file';
  const partitions = readList(flag, file as string, 'partitions').map((entry) => partitionOf(flag, entry));
  if (new Set(partitions.map(partitionName)).size === partitions.length) return partitions;
  throw new UsageError(`--${flag}: a partition is listed twice`);
}

async function elect(
  admin: Admin,
  type: ElectionType,
  partitions: readonly TopicPartition[] | undefined,
): Promise<number> {
  if (type === 'unclean') await announceUncleanElection(admin);
  const outcomes = await admin.electLeaders(type, partitions).settled();
  const kind = type.toUpperCase();
  const isNotNeeded = ({ error }: PartitionOutcome): boolean => error instanceof ElectionNotNeededError;
  const elected = outcomes.filter(({ error }) => error === undefined);
  const notNeeded = outcomes.filter(isNotNeeded);
  const failed = outcomes.filter((outcome) => outcome.error !== undefined && !isNotNeeded(outcome));
  if (elected.length > 0) {
    const names = partitionNames(elected, ', ');
    process.stdout.write(`Successfully completed leader election (${kind}) for partitions ${names}\n`);
    const logs = elected.map(({ topic, partition }) => ({ topic, partition }));
    if (type === 'unclean') for (const line of await repairElectedLogs(admin, logs)) process.stdout.write(`${line}\n`);
  }
  if (notNeeded.length > 0) {
    process.stdout.write(`Valid replica already elected for partitions ${partitionNames(notNeeded, ', ')}\n`);
  }
  for (const outcome of failed) {
    const reason = `${partitionName(outcome)}: ${outcome.error?.message}`;
    process.stdout.write(`Error completing leader election (${kind}) for partition: ${reason}\n`);
  }
  if (failed.length > 0) throw new CommandError(`${failed.length} replica(s) could not be elected`);
  return 0;
}
