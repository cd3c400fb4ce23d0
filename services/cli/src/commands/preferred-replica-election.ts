import { type Command, Redirection } from '../command.ts';
import { bootstrapFlags } from '../connection.ts';
import { canonicalArguments } from '../flags.ts';

const flags = {
  ...bootstrapFlags,
  'admin.config': { kind: 'value', value: 'file', doc: 'Former name of --command-config' },
  'path-to-json-file': {
    kind: 'value',
    value: 'file',
    doc: 'Partitions to elect leaders of: {"partitions": [{"topic": "foo", "partition": 1}]} (default: all)',
  },
} as const;

export const command: Command<typeof flags> = {
  name: 'preferred-replica-election',
  summary: 'Elects the preferred leaders of partitions. Kafka 3.0 replaced this tool with kafka-leader-election.sh.',
  usage: 'kafka-preferred-replica-election.sh --bootstrap-server <host:port> [--path-to-json-file <file>]',
  flags,
  run: async (argv) => {
    const given = canonicalArguments(flags, argv);
    const partitions = given.some((word) => word.startsWith('--path-to-json-file')) ? [] : ['--all-topic-partitions'];
    throw new Redirection(['leader-election', '--election-type=preferred', ...partitions, ...given]);
  },
};
