import type { Admin, GroupDescription } from '@naru/client';
import { errorCodes } from '@naru/kafka-protocol';
import { CommandError } from '../command.ts';
import { printDeletions } from '../consumer-groups/deletions.ts';
import { timeoutOf } from '../consumer-groups/flags.ts';
import { newOffsets, ResetLookups, scenarioOf } from '../consumer-groups/reset.ts';
import { announceRemoval, announceResets } from '../doctor/loss-notice.ts';
import { UsageError } from '../flags.ts';
import { printTable } from '../table.ts';
import { print } from './describe.ts';
import { flags, type Values } from './flags.ts';

export async function resetOffsets(admin: Admin, groupId: string, values: Values): Promise<number> {
  const scenario = scenarioOf(flags, values);
  if (values.execute === values['dry-run']) throw new UsageError('--reset-offsets needs either --dry-run or --execute');
  const options = { timeoutMs: timeoutOf(values) };
  const [group] = (await admin.describeGroups([groupId], options).settled()) as [GroupDescription];
  const exists = group.error?.code !== errorCodes.GROUP_ID_NOT_FOUND;
  if (exists && group.error !== undefined) throw group.error;
  if (exists && group.protocolType !== 'share') throw new CommandError(`Group '${groupId}' is not a share group.`);
  if (group.members.length > 0)
    throw new CommandError(`Share group '${groupId}' is not empty. Stop its members first.`);
  const offsets = await newOffsets(new ResetLookups(admin, values), groupId, scenario, values, async () => {
    const current = exists ? await admin.listShareGroupOffsets(groupId, options).orThrow() : [];
    return current.map((one) => ({ ...one, offset: one.startOffset }));
  });
  if (offsets.length === 0) throw new CommandError(`Share group '${groupId}' has no offsets to reset.`);
  await announceResets(admin, [{ group: { groupId, protocolType: 'share' }, offsets }]);
  if (values.execute) await admin.alterShareGroupOffsets(groupId, offsets, options).orThrow();
  if (values.export) {
    process.stdout.write(`${offsets.map((one) => `${one.topic},${one.partition},${one.offset}\n`).join('')}\n`);
    return 0;
  }
  print(groupId, offsets, [
    ['TOPIC', 15, ({ topic }) => topic],
    ['PARTITION', -10, ({ partition }) => partition],
    ['NEW-OFFSET', 0, ({ offset }) => offset],
  ]);
  return 0;
}

export async function deleteOffsets(admin: Admin, groupId: string, values: Values): Promise<number> {
  if (values.topic.length === 0 || values.topic.some((topic) => topic.includes(':'))) {
    throw new UsageError('--delete-offsets needs --topic, without partitions');
  }
  await announceRemoval(admin, [groupId], ({ topic }) => values.topic.includes(topic));
  const outcomes = await admin
    .deleteShareGroupOffsets(groupId, values.topic, { timeoutMs: timeoutOf(values) })
    .settled();
  const rows = outcomes.map(({ topic, error }) => [topic, error ? `Error: ${error.message}` : 'Successful']);
  printTable([['TOPIC', 'STATUS'], ...rows], [15, 0]);
  return outcomes.some(({ error }) => error !== undefined) ? 1 : 0;
}

/** The brokers delete a group of any type, so the type is checked first. */
export async function deleteGroups(admin: Admin, groupIds: readonly string[], values: Values): Promise<number> {
  const options = { timeoutMs: timeoutOf(values) };
  const groups = await admin.describeShareGroups(groupIds, options).settled();
  const found = groups.flatMap(({ groupId, error }) => (error ? [] : groupId));
  await announceRemoval(admin, found);
  const outcomes = await admin.deleteShareGroups(found, options).settled();
  return printDeletions('share', [...groups.filter(({ error }) => error), ...outcomes]);
}
