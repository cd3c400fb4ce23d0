import type { LogDirDescription } from '@naru/client';
import { type Command, CommandError } from '../command.ts';
import { bootstrapFlags, withClient } from '../connection.ts';
import { parseFlags, UsageError, wholeNumber } from '../flags.ts';

const flags = {
  ...bootstrapFlags,
  describe: { kind: 'switch', doc: 'Print the log directories (required)' },
  'topic-list': { kind: 'value', value: 't,…', doc: 'Only these topics (default: all)' },
  'broker-list': { kind: 'value', value: '1,…', doc: 'Ids of the brokers to query (default: all running brokers)' },
} as const;

export const command: Command<typeof flags> = {
  name: 'log-dirs',
  summary: 'Prints the partitions in the log directories of brokers with their sizes, as JSON.',
  usage: 'kafka-log-dirs.sh --bootstrap-server <host:port> --describe [--topic-list <t,…>] [--broker-list <1,…>]',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    if (!values.describe) throw new UsageError('missing required flag --describe');
    const topics = new Set(listed(values['topic-list']));
    const requested = [...new Set(listed(values['broker-list']).map((id) => wholeNumber('broker-list', id, 0)))];
    // For this command, --broker-list contains broker ids rather than addresses to connect to.
    return withClient({ ...values, 'broker-list': undefined }, {}, async (client) => {
      const admin = client.admin();
      const live = (await admin.describeCluster()).brokers.map(({ id }) => id);
      const missing = requested.filter((id) => !live.includes(id));
      if (missing.length > 0) {
        throw new CommandError(
          `broker ${missing.join(', ')} is not running; the running brokers are ${live.join(', ')}`,
        );
      }
      const ids = requested.length === 0 ? live : requested;
      process.stdout.write('Querying brokers for log directories information\n');
      const described = await admin.describeLogDirs(ids);
      process.stdout.write(`Received log directory information from brokers ${ids.join(',')}\n`);
      const brokers = [...described].map(([broker, directories]) => {
        return { broker, logDirs: directories.map((directory) => shown(directory, topics)) };
      });
      process.stdout.write(`${JSON.stringify({ brokers, version: 1 })}\n`);
      return 0;
    });
  },
};

function listed(text: string | undefined): string[] {
  return (text ?? '').split(',').filter((one) => one !== '');
}

function shown({ path, error, replicas }: LogDirDescription, topics: ReadonlySet<string>) {
  const wanted = replicas.filter(({ topic }) => topics.size === 0 || topics.has(topic));
  return {
    partitions: wanted.map(({ topic, partition, sizeBytes, offsetLag, isFuture = false }) => {
      return { partition: `${topic}-${partition}`, size: sizeBytes, offsetLag, isFuture };
    }),
    error: error?.message ?? null,
    logDir: path,
  };
}
