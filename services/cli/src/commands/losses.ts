import { type Admin, AuthorizationError, UnsupportedVersionError } from '@naru/client';
import { readEach } from '../batches.ts';
import { type Command, CommandError } from '../command.ts';
import { bootstrapFlags, withClient } from '../connection.ts';
import { type FlagValues, parseFlags, UsageError } from '../flags.ts';
import { tableLines } from '../table.ts';

const flags = {
  ...bootstrapFlags,
  group: { kind: 'list', value: 'id', doc: 'Id of a group of any type; may be repeated. Default: all groups' },
  clear: { kind: 'switch', doc: 'With --group: acknowledge the losses, which ends their conditions and alerts' },
} as const;

export const command: Command<typeof flags> = {
  name: 'losses',
  summary:
    'Lists the records that were deleted before a group had processed them, discarded jobs, and lost scheduled records.',
  usage: 'naru losses --bootstrap-server <host:port> [--group <id> [--clear]]',
  flags,
  run: async (argv) => {
    const { values } = parseFlags(flags, argv);
    if (values.clear && values.group.length === 0) throw new UsageError('--clear needs --group');
    return withClient(values, {}, (client) => printLosses(client.admin(), values));
  },
};

async function printLosses(admin: Admin, { group: named, clear }: FlagValues<typeof flags>): Promise<number> {
  const listed = (await admin.listGroups()).map(({ groupId }) => groupId);
  const unknown = named.find((id) => !listed.includes(id));
  if (unknown !== undefined) throw new CommandError(`Group '${unknown}' does not exist, or you may not describe it.`);
  const rows: string[][] = [];
  const lossesOf = (id: string): ReturnType<Admin['listGroupLosses']> =>
    (clear ? admin.clearGroupLosses(id) : admin.listGroupLosses(id)).catch((error: unknown) => {
      // With Describe on the cluster, brokers also list the groups that the user may not describe.
      if (named.length === 0 && error instanceof AuthorizationError) return [];
      throw error;
    });
  for await (const [id, losses] of readEach(named.length > 0 ? named : listed, lossesOf)) {
    for (const { topic, partition, lost, discarded, timeMs } of losses) {
      rows.push([id, topic, partition, lost, discarded, new Date(timeMs).toISOString()].map(String));
    }
  }
  const table = tableLines([['GROUP', 'TOPIC', 'PARTITION', 'LOST', 'DISCARDED', 'LAST-LOSS'], ...rows], '  ');
  if (rows.length > 0) print([...table, ...(clear ? ['These losses were cleared.'] : [])]);
  // Asked last, so that an unavailable coordinator of scheduled records does not hide the losses of groups.
  const scheduled = named.length > 0 ? [] : await scheduledLosses(admin);
  print(rows.length + scheduled.length === 0 ? ['No losses.'] : scheduled);
  return 0;
}

async function scheduledLosses(admin: Admin): Promise<string[]> {
  const topics = await admin.listScheduledTopics().catch((error: unknown) => {
    if (error instanceof UnsupportedVersionError) return [];
    throw error;
  });
  return topics.flatMap(({ topic, lost }) => {
    const records = `${lost} scheduled ${lost === 1 ? 'record' : 'records'}`;
    return lost === 0 ? [] : `The topic ${topic} has lost ${records}. 'naru scheduled' shows the cause.`;
  });
}

function print(lines: readonly string[]): void {
  process.stdout.write(lines.map((line) => `${line.trimEnd()}\n`).join(''));
}
