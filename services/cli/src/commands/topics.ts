import {
  type Admin,
  type ConfigEntry,
  orThrow,
  type PartitionDescription,
  type TopicDescription,
  UnknownTopicOrPartitionError,
} from '@naru/client';
import { type Command, CommandError } from '../command.ts';
import { bootstrapFlags, describeTopics, withClient } from '../connection.ts';
import { announceDeletion, announceRetention } from '../doctor/loss-notice.ts';
import { type FlagValues, keyValues, parseFlags, rejectFlags, remark, UsageError, wholeNumber } from '../flags.ts';
import { checkRebalanceFlags, rebalanceFlags } from '../reassign/rebalance-flags.ts';
import { warnOfUnusedCompression } from '../topic-compression.ts';
import { exactTopicPattern, topicPattern } from '../topic-pattern.ts';

const flags = {
  ...bootstrapFlags,
  create: { kind: 'switch', doc: 'Create a topic' },
  delete: { kind: 'switch', doc: 'Delete topics' },
  describe: { kind: 'switch', doc: 'Show topics with their partitions' },
  list: { kind: 'switch', doc: 'List the names of topics' },
  alter: { kind: 'switch', doc: 'Increase the number of partitions to --partitions, or change --replication-factor' },
  topic: {
    kind: 'value',
    value: 'name',
    doc: 'Name of the topic; a regular expression, except with --create; with --delete and --alter, a valid name means only that topic (--describe and --list default: all topics)',
  },
  partitions: {
    kind: 'value',
    value: 'count',
    doc: 'Number of partitions (--create default: num.partitions of the brokers)',
  },
  'replication-factor': {
    kind: 'value',
    value: 'count',
    doc: 'Replicas per partition; --alter moves replicas according to a plan (--create default: default.replication.factor, or one for each broker, at most 3)',
  },
  'replica-assignment': {
    kind: 'value',
    value: '1:2,2:3',
    doc: 'Broker ids of each partition; with --create, instead of --partitions and --replication-factor',
  },
  config: { kind: 'list', value: 'key=value', doc: 'With --create: a setting of the topic' },
  'if-exists': { kind: 'switch', doc: 'With --alter, --delete and --describe: succeed if the topic does not exist' },
  'if-not-exists': { kind: 'switch', doc: 'With --create: succeed if the topic exists' },
  'exclude-internal': { kind: 'switch', doc: 'With --list and --describe: leave out internal topics' },
  'under-replicated-partitions': { kind: 'switch', doc: 'With --describe: only partitions with a replica out of sync' },
  'unavailable-partitions': { kind: 'switch', doc: 'With --describe: only partitions without a leader' },
  'under-min-isr-partitions': {
    kind: 'switch',
    doc: 'With --describe: only partitions with fewer than min.insync.replicas in sync',
  },
  'at-min-isr-partitions': {
    kind: 'switch',
    doc: 'With --describe: only partitions with exactly min.insync.replicas in sync',
  },
  'topics-with-overrides': {
    kind: 'switch',
    doc: 'With --describe: only topics with settings of their own, without their partitions',
  },
  ...rebalanceFlags,
  'topic-id': { kind: 'value', value: 'id', doc: 'With --describe: the topic with this id', compatibility: 'former' },
  'delete-config': {
    kind: 'list',
    value: 'key',
    doc: 'With --alter and --zookeeper: reset a setting of the topic',
    compatibility: 'former',
  },
  force: {
    kind: 'switch',
    doc: 'Only --alter --replication-factor has a prompt, which --yes suppresses',
    compatibility: 'ignored',
  },
  'partition-size-limit-per-response': {
    kind: 'value',
    value: 'count',
    doc: 'Responses are not paged',
    compatibility: 'ignored',
  },
} as const;

type Values = FlagValues<typeof flags>;

const reportFlags = [
  'under-replicated-partitions',
  'unavailable-partitions',
  'under-min-isr-partitions',
  'at-min-isr-partitions',
] as const;

export const command: Command<typeof flags> = {
  name: 'topics',
  summary: 'Creates, deletes, describes, lists or alters topics.',
  usage: 'kafka-topics.sh --bootstrap-server <host:port> --create|--delete|--describe|--list|--alter [flags]',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const actions = (['create', 'delete', 'describe', 'list', 'alter'] as const).filter((action) => values[action]);
    if (actions.length !== 1)
      throw new UsageError('specify exactly one of --create, --delete, --describe, --list, --alter');
    checkCreateFlags(values);
    checkMoveFlags(values);
    // These flags look as if they limited the change.
    if (values.delete) rejectFlags(values, ['partitions'], 'to --delete, which deletes whole topics');
    if (values.delete || values.alter)
      rejectFlags(values, [...reportFlags, 'topics-with-overrides'], 'without --describe');
    const action = { create, delete: remove, describe, list, alter }[actions[0] as 'create'];
    try {
      return await withClient(values, {}, (client) => action(client.admin(), values));
    } catch (error) {
      if (error instanceof UsageError) throw error;
      throw new CommandError(`Error while executing topic command : ${(error as Error).message}`, { cause: error });
    }
  },
};

/** Rejects flags that would be ignored silently. */
function checkCreateFlags(values: Values): void {
  // Before Kafka 3.0, this tool changed settings if it was used with --zookeeper.
  const altersSettings = values.alter && values.zookeeper !== undefined;
  if (values['delete-config'].length > 0 && !altersSettings)
    throw new UsageError('--delete-config was removed; kafka-configs.sh changes the settings of an existing topic');
  if (values['topic-id'] !== undefined && !values.describe) throw new UsageError('--topic-id needs --describe');
  if (values.create) return;
  if (values['replica-assignment'] !== undefined && !(values.alter && values.partitions !== undefined))
    throw new UsageError('--replica-assignment needs --create, or --alter with --partitions');
  if (values.config.length > 0 && !altersSettings)
    throw new UsageError('--config needs --create; kafka-configs.sh changes the settings of an existing topic');
  if (values['replication-factor'] !== undefined && !values.alter)
    throw new UsageError('--replication-factor needs --create or --alter');
}

function checkMoveFlags(values: Values): void {
  if (values.alter && values['replication-factor'] !== undefined) {
    if (values.partitions !== undefined || values.config.length + values['delete-config'].length > 0)
      throw new UsageError('change --replication-factor in a command of its own, without partitions or settings');
    checkRebalanceFlags(values);
    return;
  }
  for (const flag of Object.keys(rebalanceFlags).filter((name) => values[name as keyof typeof rebalanceFlags])) {
    if (flag !== 'disable-rack-aware') throw new UsageError(`--${flag} needs --alter with --replication-factor`);
    remark(`--${flag} has no effect: the brokers place the replicas; use --replica-assignment`);
  }
}

async function create(admin: Admin, values: Values): Promise<number> {
  const name = requireTopic(values, '--create');
  const assignments = values['replica-assignment'];
  if (assignments !== undefined && (values.partitions !== undefined || values['replication-factor'] !== undefined)) {
    throw new UsageError(
      '--replica-assignment sets the partitions and replicas; omit --partitions and --replication-factor',
    );
  }
  if (values['if-not-exists'] && (await topicNames(admin)).includes(name)) return 0;
  if (/[._]/.test(name)) {
    process.stdout.write(
      "WARNING: Due to limitations in metric names, topics with a period ('.') or underscore ('_') could collide. To avoid issues it is best to use either, but not both.\n",
    );
  }
  const counts = {
    ...(values.partitions === undefined ? {} : { partitions: wholeNumber('partitions', values.partitions, 1) }),
    ...(values['replication-factor'] === undefined
      ? {}
      : { replicationFactor: wholeNumber('replication-factor', values['replication-factor'], 1, 32_767) }),
  };
  const configs = keyValues('config', values.config);
  const outcomes = await admin
    .createTopics([
      {
        name,
        configs,
        ...(assignments === undefined ? counts : { assignments: parseAssignments(assignments) }),
      },
    ])
    .settled();
  orThrow(outcomes);
  process.stdout.write(`Created topic ${name}.\n`);
  await warnOfUnusedCompression(admin, [configs['compression.type']], values);
  return 0;
}

/** `1:2,2:3`: partition 0 on brokers 1 and 2, partition 1 on brokers 2 and 3. */
function parseAssignments(text: string): number[][] {
  return text
    .split(',')
    .map((replicas) => replicas.split(':').map((id) => wholeNumber('replica-assignment', id.trim(), 0)));
}

async function remove(admin: Admin, values: Values): Promise<number> {
  const names = await matchingTopics(admin, values, requireTopic(values, '--delete'));
  await announceDeletion(admin, names);
  const outcomes = names.length === 0 ? [] : await admin.deleteTopics(names).settled();
  for (const { name, error } of outcomes) if (error === undefined) remark(`Deleted topic ${name}.`);
  orThrow(outcomes);
  return 0;
}

async function list(admin: Admin, values: Values): Promise<number> {
  const pattern = values.topic === undefined ? undefined : topicPattern('topic', values.topic);
  for (const name of await topicNames(admin, !values['exclude-internal'])) {
    if (pattern === undefined || pattern.test(name)) process.stdout.write(`${name}\n`);
  }
  return 0;
}

async function alterReplicationFactor(admin: Admin, values: Values, factor: string): Promise<number> {
  const replicationFactor = wholeNumber('replication-factor', factor, 1, 32_767);
  const topics = await matchingTopics(admin, values, requireTopic(values, '--alter'));
  if (topics.length === 0) return 0;
  const { runRebalance } = await import('../reassign/rebalance-run.ts');
  return runRebalance(admin, { kind: 'replication-factor', topics, replicationFactor }, values);
}

async function alter(admin: Admin, values: Values): Promise<number> {
  const factor = values['replication-factor'];
  if (factor !== undefined) return alterReplicationFactor(admin, values, factor);
  const change = { set: keyValues('config', values.config), remove: values['delete-config'] };
  const changesSettings = values.config.length + change.remove.length > 0;
  if (values.partitions === undefined && !changesSettings)
    throw new UsageError('--alter needs --partitions or --replication-factor');
  const count = values.partitions === undefined ? undefined : wholeNumber('partitions', values.partitions, 1);
  const names = await matchingTopics(admin, values, requireTopic(values, '--alter'));
  if (changesSettings) await announceRetention(admin, names, change);
  for (const name of changesSettings ? names : []) {
    await admin.incrementalAlterConfigs([{ resource: { type: 'topic', name }, ...change }]).orThrow();
    process.stdout.write(`Updated config for topic ${name}.\n`);
  }
  await warnOfUnusedCompression(admin, [change.set['compression.type']], values);
  if (count === undefined) return 0;
  const text = values['replica-assignment'];
  // As in Kafka, the assignment lists all partitions, and only the entries of the new ones are used.
  const topics =
    text === undefined
      ? names.map((topic) => ({ topic, count }))
      : (await describeTopics(admin, names)).map(({ name, partitions }) => {
          return { topic: name, count, assignments: parseAssignments(text).slice(partitions.length) };
        });
  const outcomes = await admin.createPartitions(topics).settled();
  for (const { name, error } of outcomes) if (error === undefined) remark(`Topic ${name} has ${count} partitions.`);
  orThrow(outcomes);
  return 0;
}

async function describe(admin: Admin, values: Values): Promise<number> {
  const names = await topicsToDescribe(admin, values);
  if (names.length === 0) return 0;
  // The description of all topics leaves out one that was deleted after it had been listed.
  const isAll = values.topic === undefined && values['topic-id'] === undefined;
  const exists = ({ error }: { readonly error?: Error | undefined }): boolean =>
    !(isAll && error instanceof UnknownTopicOrPartitionError);
  const topics = (await admin.describeTopics(names).settled()).flatMap((topic) => {
    if ('error' in topic && exists(topic)) throw topic.error;
    return 'error' in topic || (values['exclude-internal'] && topic.internal) ? [] : [topic];
  });
  const configs = await admin
    .describeConfigs(topics.map((topic) => ({ type: 'topic' as const, name: topic.name })))
    .settled();
  orThrow(configs.filter(exists));
  const reports = reportFlags.filter((flag) => values[flag]);
  for (const [i, topic] of topics.entries()) {
    if (configs[i]?.error !== undefined) continue;
    const entries = configs[i]?.entries ?? [];
    const overrides = entries.filter((entry) => entry.source === 'dynamic-topic');
    if (values['topics-with-overrides'] && overrides.length === 0) continue;
    if (reports.length === 0) process.stdout.write(topicLine(topic, overrides));
    if (values['topics-with-overrides']) continue;
    const minIsr = Number(entries.find((entry) => entry.name === 'min.insync.replicas')?.value ?? 1);
    for (const partition of topic.partitions) {
      if (reports.every((report) => isReported(report, partition, minIsr)))
        process.stdout.write(partitionLine(topic.name, partition));
    }
  }
  return 0;
}

async function topicsToDescribe(admin: Admin, values: Values): Promise<string[]> {
  const { topic, 'topic-id': id } = values;
  if (id === undefined) return topic === undefined ? topicNames(admin) : matchingTopics(admin, values, topic);
  const found = (await admin.listTopics({ includeInternal: true })).filter(({ topicId }) => topicId === id);
  if (found.length === 0 && !values['if-exists']) throw new CommandError(`TopicId '${id}' does not exist as expected`);
  return found.map(({ name }) => name);
}

function isReported(report: string, partition: PartitionDescription, minIsr: number): boolean {
  switch (report) {
    case 'under-replicated-partitions':
      return partition.isr.length < partition.replicas.length - partition.addingReplicas.length;
    case 'unavailable-partitions':
      return partition.leader === undefined;
    case 'under-min-isr-partitions':
      return partition.isr.length < minIsr;
    default:
      return partition.isr.length === minIsr;
  }
}

function topicLine(topic: TopicDescription, overrides: readonly ConfigEntry[]): string {
  const [first] = topic.partitions;
  // Like Kafka's tool, this leaves out replicas that a reassignment is adding.
  const replicationFactor = (first?.replicas.length ?? 0) - (first?.addingReplicas.length ?? 0);
  const configs = overrides.map((entry) => `${entry.name}=${entry.value}`).join(',');
  return `Topic: ${topic.name}\tTopicId: ${topic.topicId}\tPartitionCount: ${topic.partitions.length}\tReplicationFactor: ${replicationFactor}\tConfigs: ${configs}\n`;
}

function partitionLine(topic: string, partition: PartitionDescription): string {
  const leader = partition.leader === undefined ? 'none' : String(partition.leader);
  const moving =
    partition.addingReplicas.length + partition.removingReplicas.length === 0
      ? ''
      : `\tAdding Replicas: ${partition.addingReplicas.join(',')}\tRemoving Replicas: ${partition.removingReplicas.join(',')}`;
  return `\tTopic: ${topic}\tPartition: ${partition.partition}\tLeader: ${leader}\tReplicas: ${partition.replicas.join(',')}\tIsr: ${partition.isr.join(',')}${moving}\tElr: ${partition.elr.join(',')}\tLastKnownElr: ${partition.lastKnownElr.join(',')}\n`;
}

async function topicNames(admin: Admin, includeInternal = true): Promise<string[]> {
  return (await admin.listTopics({ includeInternal })).map((topic) => topic.name);
}

async function matchingTopics(admin: Admin, values: Values, topic: string): Promise<string[]> {
  const pattern = (values.describe ? topicPattern : exactTopicPattern)('topic', topic);
  const names = (await topicNames(admin)).filter((name) => pattern.test(name));
  if (names.length === 0 && !values['if-exists']) throw new CommandError(`Topic '${topic}' does not exist as expected`);
  return names;
}

function requireTopic(values: Values, action: string): string {
  if (values.topic === undefined) throw new UsageError(`${action} needs --topic`);
  return values.topic;
}
