import type { Admin, ShareGroupDescription, ShareGroupOffset } from '@naru/client';
import { readEach } from '../batches.ts';
import { assignmentText } from '../consumer-groups/describe.ts';
import { timeoutOf } from '../consumer-groups/flags.ts';
import { lossWarnings } from '../consumer-groups/losses.ts';
import { remark } from '../flags.ts';
import { partitionName, sortedPartitions } from '../partitions.ts';
import { printTable } from '../table.ts';
import type { Values } from './flags.ts';
import { printKeys } from './keys.ts';

/** The width is that of `printTable`. */
type Column<Row> = readonly [title: string, width: number, cell: (row: Row) => unknown];

interface Progress {
  readonly offsets: readonly ShareGroupOffset[];
  readonly warnings: readonly string[];
}

/** Prints one group after the other. Returns the exit status, which is 1 if anything could not be described. */
export async function describeAll(admin: Admin, groupIds: readonly string[], values: Values): Promise<number> {
  const problems: string[] = [];
  const options = { timeoutMs: timeoutOf(values) };
  const showsOffsets = values.keys === undefined && !values.members && values.state === undefined;
  const read = async ({ groupId, error }: ShareGroupDescription): Promise<Progress | undefined> => {
    if (!showsOffsets || error !== undefined) return undefined;
    const offsets = await admin.listShareGroupOffsets(groupId, options).settled();
    return { offsets, warnings: await lossWarnings(admin, groupId, options.timeoutMs) };
  };
  for await (const [group, progress] of readEach(await admin.describeShareGroups(groupIds, options).settled(), read)) {
    const { groupId, error, state } = group;
    if (error !== undefined) problems.push(`Share group '${groupId}' cannot be described: ${error.message}`);
    else if (values.keys !== undefined) problems.push(...(await printKeys(admin, groupId, values)));
    else if (progress !== undefined) problems.push(...printOffsets(groupId, progress, values));
    else {
      if (state === 'Empty') process.stderr.write(`\nShare group '${groupId}' has no active members.\n`);
      (values.members ? printMembers : printState)(group, values);
    }
  }
  for (const problem of problems) process.stdout.write(`\nError: ${problem}\n`);
  return Math.sign(problems.length);
}

/** Returns the errors of partitions. */
function printOffsets(groupId: string, { offsets, warnings }: Progress, values: Values): string[] {
  if (offsets.length === 0) process.stdout.write(`\nShare group '${groupId}' has no offset information.\n`);
  print(groupId, sortedPartitions(offsets), [
    ['TOPIC', 15, ({ topic }) => topic],
    ['PARTITION', -10, ({ partition }) => partition],
    values.verbose && ['LEADER-EPOCH', -13, ({ leaderEpoch }) => (leaderEpoch < 0 ? undefined : leaderEpoch)],
    ['START-OFFSET', -13, ({ startOffset }) => startOffset],
    ['LAG', 0, ({ lag }) => lag],
  ]);
  for (const warning of warnings) remark(warning);
  return offsets.flatMap((one) => (one.error ? `${groupId}, ${partitionName(one)}: ${one.error.message}` : []));
}

function printMembers({ groupId, members }: ShareGroupDescription, { verbose }: Values): void {
  print(groupId, members, [
    ['CONSUMER-ID', 15, ({ memberId }) => memberId],
    ['HOST', 15, ({ clientHost }) => clientHost],
    ['CLIENT-ID', 15, ({ clientId }) => clientId],
    ['#PARTITIONS', -12, ({ assignment }) => assignment.length],
    verbose && ['MEMBER-EPOCH', -13, ({ memberEpoch }) => memberEpoch],
    ['ASSIGNMENT', 0, ({ assignment }) => assignmentText(assignment)],
  ]);
}

function printState(group: ShareGroupDescription, { verbose }: Values): void {
  const rows = [group];
  print(group.groupId, rows, [
    ['COORDINATOR (ID)', 25, ({ coordinator: { host, port, id } }) => `${host}:${port}  (${id})`],
    ['STATE', -15, ({ state }) => state],
    verbose && ['GROUP-EPOCH', -12, ({ groupEpoch }) => groupEpoch],
    verbose && ['ASSIGNMENT-EPOCH', -17, ({ targetAssignmentEpoch }) => targetAssignmentEpoch],
    ['#MEMBERS', 0, ({ members }) => members.length],
  ]);
}

/** Prints a table whose first column is the group, unless it has no rows. */
export function print<Row>(groupId: string, rows: readonly Row[], wanted: readonly (Column<Row> | false)[]): void {
  const columns: Column<Row>[] = [['GROUP', 15, () => groupId], ...wanted.filter((column) => column !== false)];
  const cells = rows.map((row) => columns.map(([, , cell]) => String(cell(row) ?? '-')));
  const widths = columns.map(([, width]) => width);
  if (rows.length > 0) printTable([columns.map(([title]) => title), ...cells], widths);
}
