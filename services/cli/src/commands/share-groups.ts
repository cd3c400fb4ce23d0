import type { Admin } from '@naru/client';
import type { Command } from '../command.ts';
import { withClient } from '../connection.ts';
import { checkGroupFlags, statesOf, timeoutOf } from '../consumer-groups/flags.ts';
import { parseFlags, UsageError } from '../flags.ts';
import { deleteGroups, deleteOffsets, resetOffsets } from '../share-groups/changes.ts';
import { describeAll } from '../share-groups/describe.ts';
import { flags, type Values } from '../share-groups/flags.ts';

const actions = ['list', 'describe', 'delete', 'reset-offsets', 'delete-offsets'] as const;
type Action = (typeof actions)[number];

export const command: Command<typeof flags> = {
  name: 'share-groups',
  summary: 'Lists, describes and deletes share groups, and sets their start offsets.',
  usage: `kafka-share-groups.sh --bootstrap-server <host:port> --${actions.join('|--')} [flags]`,
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    const [action, other] = actions.filter((name) => values[name]);
    if (!action || other) throw new UsageError(`specify exactly one of --${actions.join(', --')}`);
    checkFlags(action, values);
    return withClient(values, {}, (client) => perform(client.admin(), action, values));
  },
};

function checkFlags(action: Action, values: Values): void {
  const isOfOffsets = action.endsWith('-offsets');
  if (isOfOffsets && values.group.length !== 1) throw new UsageError(`--${action} needs exactly one --group`);
  if (!isOfOffsets && values.topic.length > 0)
    throw new UsageError('--topic needs --reset-offsets or --delete-offsets');
  checkGroupFlags(action, values);
  if (values.keys !== undefined && (action !== 'describe' || values.members || values.offsets || values.state === ''))
    throw new UsageError('--keys needs --describe, without --members, --offsets and --state');
  const misplaced = (['dry-run', 'all-topics', 'export'] as const).find((name) => values[name]);
  if (action !== 'reset-offsets' && misplaced) throw new UsageError(`--${misplaced} needs --reset-offsets`);
}

async function perform(admin: Admin, action: Action, values: Values): Promise<number> {
  if (action === 'reset-offsets') return resetOffsets(admin, values.group[0] as string, values);
  if (action === 'delete-offsets') return deleteOffsets(admin, values.group[0] as string, values);
  const filter = {
    timeoutMs: timeoutOf(values),
    states: statesOf(values, ['Empty', 'Stable', 'Dead']),
    types: ['Share'],
  };
  const listed = action === 'list' || values['all-groups'] ? await admin.listGroups(filter) : undefined;
  const ids = listed?.map(({ groupId }) => groupId) ?? values.group;
  if (action === 'describe') return describeAll(admin, ids.toSorted(), values);
  if (action === 'delete') return deleteGroups(admin, ids, values);
  const width = ids.reduce((max, { length }) => Math.max(max, length), 15);
  const rows = [{ groupId: 'GROUP', state: 'STATE' }, ...(listed ?? [])];
  const lines =
    values.state === undefined ? ids : rows.map(({ groupId, state }) => `${groupId.padEnd(width)} ${state}`);
  process.stdout.write(lines.map((line) => `${line}\n`).join(''));
  return 0;
}
