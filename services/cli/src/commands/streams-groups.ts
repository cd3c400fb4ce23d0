import type { Admin, StreamsGroupDescription, StreamsGroupTasks } from '@naru/client';
import { groupBy } from '@naru/runtime';
import type { Command } from '../command.ts';
import { bootstrapFlags, withClient } from '../connection.ts';
import { readOffsets } from '../consumer-groups/describe.ts';
import { flags as shared, statesOf, timeoutOf } from '../consumer-groups/flags.ts';
import { type FlagValues, parseFlags, UsageError } from '../flags.ts';
import { printTable } from '../table.ts';

const flags = {
  ...bootstrapFlags,
  group: shared.group,
  'all-groups': shared['all-groups'],
  list: shared.list,
  describe: shared.describe,
  members: { kind: 'switch', doc: 'With --describe: show the members and their tasks' },
  offsets: shared.offsets,
  state: shared.state,
  verbose: { kind: 'switch', doc: 'With --describe: also show epochs and target assignments' },
  timeout: shared.timeout,
} as const;

type Values = FlagValues<typeof flags>;

const columnMin = 15;

export const command: Command<typeof flags> = {
  name: 'streams-groups',
  summary: 'Lists and describes streams groups. kafka-consumer-groups.sh deletes them and sets their offsets.',
  usage: 'kafka-streams-groups.sh --bootstrap-server <host:port> --list|--describe [flags]',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    checkFlags(values);
    return withClient(values, {}, (client) => (values.list ? list : describe)(client.admin(), values));
  },
};

function checkFlags(values: Values): void {
  if (values.list === values.describe) throw new UsageError('specify exactly one of --list, --describe');
  if (values.list) return;
  const isNamed = values.group.length > 0;
  if (values['all-groups'] === isNamed) throw new UsageError('--describe needs either --group or --all-groups');
  const views = [values.members, values.offsets, values.state !== undefined].filter(Boolean);
  if (views.length > 1) throw new UsageError('specify one of --members, --offsets, --state');
  if (values.state) throw new UsageError('--state takes no value with --describe');
}

function listed(admin: Admin, values: Values): ReturnType<Admin['listGroups']> {
  return admin.listGroups({ timeoutMs: timeoutOf(values), states: statesOf(values), types: ['Streams'] });
}

async function list(admin: Admin, values: Values): Promise<number> {
  const ids = (await listed(admin, values)).map(({ groupId }) => groupId);
  if (values.state === undefined) {
    process.stdout.write(ids.map((id) => `${id}\n`).join(''));
    return 0;
  }
  // Only a description has the state NotReady.
  const groups = await admin.describeStreamsGroups(ids, { timeoutMs: timeoutOf(values) }).settled();
  const rows = groups.map(({ groupId, state, error }) => [groupId, error === undefined ? state : error.message]);
  print(['GROUP', 'STATE'], rows);
  return 0;
}

async function describe(admin: Admin, values: Values): Promise<number> {
  const options = { timeoutMs: timeoutOf(values) };
  const ids = values['all-groups'] ? (await listed(admin, values)).map(({ groupId }) => groupId) : values.group;
  const groups = await admin.describeStreamsGroups(ids, options).settled();
  for (const group of groups) {
    const { groupId, error, state } = group;
    if (state === 'Empty') process.stderr.write(`\nStreams group '${groupId}' has no active members.\n`);
    if (state === 'NotReady') {
      process.stderr.write(`\nWarning: Streams group '${groupId}' has missing or wrongly partitioned topics.\n`);
    }
    if (error !== undefined) process.stderr.write(`\nError: ${error.message}\n`);
    else if (values.members) printMembers(group, values.verbose);
    else if (values.state !== undefined) printState(group, values.verbose);
    else
      for (const one of await admin.describeGroups([groupId], options).orThrow())
        (await readOffsets(admin, [one], values))(one);
  }
  return groups.some(({ error }) => error !== undefined) ? 1 : 0;
}

function printMembers({ groupId, members }: StreamsGroupDescription, isVerbose: boolean): void {
  const rows = members.map(({ memberId, memberEpoch, processId, clientId, assignment, targetAssignment }) => {
    const tasks = [...taskTexts('', assignment), ...(isVerbose ? taskTexts('TARGET-', targetAssignment) : [])];
    return [groupId, memberId, ...(isVerbose ? [String(memberEpoch)] : []), processId, clientId, tasks.join(' ')];
  });
  print(['GROUP', 'MEMBER', ...(isVerbose ? ['MEMBER-EPOCH'] : []), 'PROCESS', 'CLIENT-ID', 'ASSIGNMENTS'], rows);
}

/** For each role with tasks, a text such as `ACTIVE: 0:[0,1]; 1:[2];`. */
function taskTexts(prefix: string, tasks: StreamsGroupTasks): readonly string[] {
  const roles = (['active', 'standby', 'warmup'] as const).filter((role) => tasks[role].length > 0);
  return roles.map((role) => {
    const parts = [...groupBy(tasks[role], ({ subtopologyId }) => subtopologyId)];
    const texts = parts.map(([id, own]) => `${id}:[${own.map(({ partition }) => partition).join(',')}];`);
    return `${prefix}${role.toUpperCase()}: ${texts.join(' ')}`;
  });
}

function printState(group: StreamsGroupDescription, isVerbose: boolean): void {
  const { id, host, port } = group.coordinator;
  const headers = isVerbose ? ['GROUP-EPOCH', 'TARGET-ASSIGNMENT-EPOCH'] : [];
  const epochs = isVerbose ? [group.groupEpoch, group.targetAssignmentEpoch] : [];
  const row = [group.groupId, `${host}:${port} (${id})`, group.state, ...epochs, group.members.length];
  print(['GROUP', 'COORDINATOR (ID)', 'STATE', ...headers, '#MEMBERS'], [row.map(String)]);
}

function print(header: readonly string[], rows: readonly (readonly string[])[]): void {
  printTable([header, ...rows], [...header.slice(0, -1).map(({ length }) => Math.max(length, columnMin)), 0]);
}
