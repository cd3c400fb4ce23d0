import { closest } from '@naru/config';
import { fullVersion } from '@naru/observability/version';
import { type Command, CommandError } from './command.ts';
import { formatHelp, UsageError } from './flags.ts';

/** Every sub-command. Each is loaded only when it is called, so that `naru topics` starts quickly. */
const commands: Readonly<Record<string, { summary: string; load: () => Promise<{ command: Command }> }>> = {
  cluster: {
    summary: 'Start, stop and inspect a cluster on this machine',
    load: () => import('./commands/cluster.ts'),
  },
  doctor: {
    summary: 'Explain what is misconfigured in a cluster and on this host',
    load: () => import('./commands/doctor.ts'),
  },
  logs: { summary: 'Print the logs of several nodes, merged by time', load: () => import('./commands/logs.ts') },
  topics: { summary: 'Create, delete, describe, list or alter topics', load: () => import('./commands/topics.ts') },
  configs: {
    summary: 'Show and change the settings of topics, brokers and groups',
    load: () => import('./commands/configs.ts'),
  },
  certificates: {
    summary: 'Create, renew and check the certificates of nodes',
    load: () => import('./commands/certificates.ts'),
  },
  'add-user': {
    summary: 'Add the first user before any broker is running',
    load: () => import('./commands/add-user.ts'),
  },
  acls: { summary: 'List, add and remove ACLs', load: () => import('./commands/acls.ts') },
  'console-producer': {
    summary: 'Send the lines of standard input to a topic',
    load: () => import('./commands/console-producer.ts'),
  },
  'console-consumer': { summary: 'Print the records of a topic', load: () => import('./commands/console-consumer.ts') },
  'consumer-groups': {
    summary: 'List, describe and delete consumer groups, reset their offsets',
    load: () => import('./commands/consumer-groups.ts'),
  },
  'streams-groups': { summary: 'List and describe streams groups', load: () => import('./commands/streams-groups.ts') },
  'get-offsets': { summary: 'Print the offsets of partitions', load: () => import('./commands/get-offsets.ts') },
  'reassign-partitions': {
    summary: 'Move partitions to other brokers',
    load: () => import('./commands/reassign-partitions.ts'),
  },
  'leader-election': {
    summary: 'Elect partition leaders: preferred or unclean',
    load: () => import('./commands/leader-election.ts'),
  },
  'delete-records': {
    summary: 'Delete the records below an offset',
    load: () => import('./commands/delete-records.ts'),
  },
  'kafka-cluster': {
    summary: 'Print the cluster id or the brokers, unregister a broker',
    load: () => import('./commands/kafka-cluster.ts'),
  },
  transactions: {
    summary: 'List and describe transactions, find and abort hanging ones',
    load: () => import('./commands/transactions.ts'),
  },
  'log-dirs': {
    summary: 'Print the partitions in the log directories of brokers',
    load: () => import('./commands/log-dirs.ts'),
  },
  'replica-verification': {
    summary: 'Check that all replicas of partitions have the same records',
    load: () => import('./commands/replica-verification.ts'),
  },
  'dump-log': {
    summary: 'Print the contents of segment and index files',
    load: () => import('./commands/dump-log.ts'),
  },
  'producer-perf-test': {
    summary: 'Measure producer throughput and latency',
    load: () => import('./commands/producer-perf-test.ts'),
  },
  'consumer-perf-test': {
    summary: 'Measure consumer throughput',
    load: () => import('./commands/consumer-perf-test.ts'),
  },
  'verifiable-producer': {
    summary: 'Produce increasing numbers and print the result of each as JSON',
    load: () => import('./commands/verifiable-producer.ts'),
  },
  'verifiable-consumer': {
    summary: 'Consume as a member of a group and print every event as JSON',
    load: () => import('./commands/verifiable-consumer.ts'),
  },
  broker: {
    summary: 'Run one broker',
    load: () => import('./commands/node.ts').then((m) => ({ command: m.brokerCommand })),
  },
  coordinator: {
    summary: 'Run one coordinator',
    load: () => import('./commands/node.ts').then((m) => ({ command: m.coordinatorCommand })),
  },
};

/** The reader of the output has closed the pipe. */
let isOutputClosed = false;

async function main(argv: readonly string[]): Promise<number> {
  const [name, ...rest] = argv;
  if (name === undefined) {
    process.stderr.write(overview());
    return 1;
  }
  if (name === '--help' || name === 'help') {
    process.stdout.write(overview());
    return 0;
  }
  if (name === '--version') {
    process.stdout.write(`${fullVersion}\n`);
    return 0;
  }
  const entry = Object.hasOwn(commands, name) ? commands[name] : undefined;
  if (entry === undefined) {
    const suggestion = closest(name, Object.keys(commands));
    return fail(
      `unknown command '${name}'${suggestion === undefined ? '' : `; did you mean '${suggestion}'?`} (naru --help lists the commands)`,
    );
  }
  const { command } = await entry.load();
  if (rest.includes('--help') && !command.isPassedThrough) {
    process.stdout.write(formatHelp(command.usage, command.summary, command.flags));
    return 0;
  }
  if (rest.includes('--version')) {
    process.stdout.write(`${fullVersion}\n`);
    return 0;
  }
  try {
    return await command.run(rest);
  } catch (error) {
    if (isOutputClosed) return 0;
    if (error instanceof UsageError) return fail(`${error.message} (naru ${name} --help shows the flags)`);
    return fail(oneLine(error));
  }
}

function overview(): string {
  const width = Math.max(...Object.keys(commands).map((name) => name.length)) + 2;
  const rows = Object.entries(commands).map(([name, { summary }]) => `  ${name.padEnd(width)}${summary}`);
  return `Naru: a replicated commit log with Kafka's semantics.\n\nUsage: naru <command> [flags]\n\n${rows.join('\n')}\n\nnaru <command> --help shows the flags of a command.\n`;
}

/** The message to print for an error. With NARU_DEBUG set it includes the stack. */
function oneLine(error: unknown): string {
  if (process.env.NARU_DEBUG !== undefined && error instanceof Error) return error.stack ?? error.message;
  // These messages may have several lines: a ConfigError has one for each invalid setting.
  if (error instanceof CommandError || (error instanceof Error && error.name === 'ConfigError')) return error.message;
  const message = error instanceof Error ? error.message : String(error);
  return message.split('\n')[0] as string;
}

function fail(message: string): number {
  process.stderr.write(`${message}\n`);
  return 1;
}

// `naru console-consumer | head` closes the pipe: that is a normal end, not a failure. A command with a SIGINT handler
// shuts down as with Ctrl-C: it leaves its group and sends the records in flight.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (isOutputClosed) return;
  // The nodes of a local cluster stop when this process exits, so the process must not exit because its output is on a
  // full disk.
  if (error.code !== 'EPIPE' && process.argv[2] === 'cluster' && process.argv[3] === 'start') return;
  if (error.code !== 'EPIPE') process.exit(1);
  isOutputClosed = true;
  if (!process.emit('SIGINT')) process.exit(0);
});
// Without a reader of standard error the failure cannot be reported.
process.stderr.on('error', () => {});

process.exitCode = await main(process.argv.slice(2));
