import type { Admin, GroupListing } from '@naru/client';
import { type Command, CommandError } from '../command.ts';
import { withClient } from '../connection.ts';
import { printDeletions } from '../consumer-groups/deletions.ts';
import { describeAll } from '../consumer-groups/describe.ts';
import { checkGroupFlags, flags, statesOf, timeoutOf, typesOf, type Values } from '../consumer-groups/flags.ts';
import { namedPartitions, resetOffsets } from '../consumer-groups/reset.ts';
import { announceRemoval } from '../doctor/loss-notice.ts';
import { parseFlags, remark, UsageError } from '../flags.ts';
import { partitionName } from '../partitions.ts';
import { printTable } from '../table.ts';

const actions = ['list', 'describe', 'delete', 'reset-offsets', 'delete-offsets', 'validate-regex'] as const;
type Action = (typeof actions)[number];

export const command: Command<typeof flags> = {
  name: 'consumer-groups',
  summary: 'Lists, describes and deletes consumer groups, and sets their offsets.',
  usage:
    'kafka-consumer-groups.sh --bootstrap-server <host:port> --list|--describe|--delete|--reset-offsets|--delete-offsets|--validate-regex [flags]',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const chosen = actions.filter((action) => values[action] !== undefined && values[action] !== false);
    if (chosen.length !== 1) throw new UsageError(`specify exactly one of --${actions.join(', --')}`);
    const [action] = chosen as [Action];
    if (action === 'validate-regex') return validateRegex(values['validate-regex'] as string);
    checkGroupFlags(action, values);
    if (action !== 'list' && values.type !== undefined) throw new UsageError('--type needs --list');
    return withClient(values, {}, (client) => perform(client.admin(), action, values));
  },
};

function validateRegex(pattern: string): number {
  try {
    new RegExp(pattern);
  } catch (error) {
    const reason = (error as Error).message.split(': ').at(-1);
    process.stdout.write(`The regular expression \`${pattern}\` is invalid: ${reason}.\n`);
    return 1;
  }
  process.stdout.write(`The regular expression \`${pattern}\` is valid.\n`);
  return 0;
}

async function perform(admin: Admin, action: Exclude<Action, 'validate-regex'>, values: Values): Promise<number> {
  try {
    if (action === 'list') return await list(admin, values);
    const groupIds = await chosenGroups(admin, values);
    switch (action) {
      case 'describe':
        return await describeAll(admin, groupIds.toSorted(), values);
      case 'delete':
        await announceRemoval(admin, groupIds);
        return printDeletions(
          'consumer',
          await admin.deleteGroups(groupIds, { timeoutMs: timeoutOf(values) }).settled(),
        );
      case 'reset-offsets':
        return await resetOffsets(admin, groupIds, values);
      case 'delete-offsets':
        return await deleteOffsets(admin, groupIds, values);
    }
  } catch (error) {
    if (error instanceof UsageError || error instanceof CommandError) throw error;
    throw new CommandError(`Error: Executing consumer group command failed due to ${(error as Error).message}`, {
      cause: error,
    });
  }
}

async function chosenGroups(admin: Admin, values: Values): Promise<readonly string[]> {
  if (!values['all-groups']) return values.group;
  return withoutShares(await admin.listGroups({ timeoutMs: timeoutOf(values) })).map(({ groupId }) => groupId);
}

function withoutShares(listed: readonly GroupListing[]): GroupListing[] {
  const groups = listed.filter(({ type }) => type.toLowerCase() !== 'share');
  if (groups.length < listed.length) remark('share groups are left out; use kafka-share-groups.sh for them');
  return groups;
}

async function list(admin: Admin, values: Values): Promise<number> {
  const options = { timeoutMs: timeoutOf(values), states: statesOf(values), types: typesOf(values) };
  const groups = withoutShares(await admin.listGroups(options));
  if (values.state === undefined && values.type === undefined) {
    for (const { groupId } of groups) process.stdout.write(`${groupId}\n`);
    return 0;
  }
  const width = Math.max(15, ...groups.map(({ groupId }) => groupId.length)) + 10;
  const line = (group: string, type: string, state: string): string => {
    const columns = [...(values.type === undefined ? [] : [type]), ...(values.state === undefined ? [] : [state])];
    return `${[group.padEnd(width), ...columns.map((column) => column.padEnd(20))].join(' ')}\n`;
  };
  process.stdout.write(line('GROUP', 'TYPE', 'STATE'));
  for (const { groupId, type, state } of groups) process.stdout.write(line(groupId, type, state));
  return 0;
}

async function deleteOffsets(admin: Admin, groupIds: readonly string[], values: Values): Promise<number> {
  if (values.topic.length === 0) throw new UsageError('--delete-offsets needs --topic');
  const partitions = await namedPartitions(admin, values.topic);
  const named = new Set(partitions.map(partitionName));
  await announceRemoval(admin, groupIds, (place) => named.has(partitionName(place)));
  let status = 0;
  for (const groupId of groupIds) {
    const outcomes = await admin.deleteGroupOffsets(groupId, partitions, { timeoutMs: timeoutOf(values) }).settled();
    const hasFailed = outcomes.some(({ error }) => error !== undefined);
    process.stdout.write(
      hasFailed
        ? '\nError: Encountered some partition-level error, see the follow-up details:\n'
        : `Request succeed for deleting offsets with topic ${values.topic.join(', ')} group ${groupId}\n`,
    );
    const rows = outcomes.map(({ topic, partition, error }) => [
      topic,
      String(partition),
      error === undefined ? 'Successful' : `Error: ${error.message}`,
    ]);
    printTable([['TOPIC', 'PARTITION', 'STATUS'], ...rows], [-30, -15, -15]);
    if (hasFailed) status = 1;
  }
  return status;
}
