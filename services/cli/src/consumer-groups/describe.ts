import type { Admin, GroupDescription, GroupMemberDescription, GroupOffset, TopicPartition } from '@naru/client';
import { lagOf } from '@naru/kafka-protocol';
import { groupBy } from '@naru/runtime';
import { batchesOf, callsAtOnce, outcomeOf } from '../batches.ts';
import { remark } from '../flags.ts';
import { partitionName, sortedPartitions } from '../partitions.ts';
import { printTable } from '../table.ts';
import { timeoutOf, type Values } from './flags.ts';
import { lossWarnings } from './losses.ts';

const missing = '-';
const columnMin = 15;
const instanceColumnMin = 17;
const coordinatorColumnMin = 25;
const assignmentColumnMin = 20;

/** Prints one group after the other. Returns the exit status, which is 1 if a group does not exist. */
export async function describeAll(admin: Admin, groupIds: readonly string[], values: Values): Promise<number> {
  const timeoutMs = timeoutOf(values);
  let status = 0;
  const showsOffsets = !values.members && values.state === undefined;
  for (const groups of batchesOf(await admin.describeGroups(groupIds, { timeoutMs }).settled(), callsAtOnce)) {
    const printOffsets = await readOffsets(admin, showsOffsets ? groups.filter(hasOffsets) : [], values);
    for (const group of groups) {
      if (group.error !== undefined && group.state !== 'Dead') throw group.error;
      const exists = !refusesShare(group) && printStateNotice(group);
      if (!exists) status = 1;
      else if (showsOffsets) printOffsets(group);
      else (values.members ? printMembers : printState)(group, values.verbose);
    }
  }
  return status;
}

function hasOffsets({ error, state, protocolType }: GroupDescription): boolean {
  return error === undefined && state !== 'Dead' && protocolType !== 'share';
}

/** Prints an error and returns true for a share group, which has no committed offsets. */
export function refusesShare({ groupId, protocolType }: GroupDescription): boolean {
  if (protocolType !== 'share') return false;
  process.stdout.write(`\nError: Group '${groupId}' is a share group. Use kafka-share-groups.sh.\n`);
  return true;
}

/** Prints a notice about a group that is missing, empty or rebalancing. Returns whether the group exists. */
function printStateNotice({ groupId, state }: GroupDescription): boolean {
  switch (state) {
    case 'Dead':
      process.stdout.write(`\nError: Consumer group '${groupId}' does not exist.\n`);
      return false;
    case 'Empty':
      process.stderr.write(`\nConsumer group '${groupId}' has no active members.\n`);
      return true;
    case 'Stable':
      return true;
    default:
      process.stderr.write(`\nWarning: Consumer group '${groupId}' is rebalancing.\n`);
      return true;
  }
}

interface OffsetRow extends TopicPartition {
  readonly committed: GroupOffset | undefined;
  readonly member: GroupMemberDescription | undefined;
}

type Bounds = Record<'starts' | 'ends', ReadonlyMap<string, bigint | undefined>>;

/**
 * Returns a function that prints the offsets of one of the groups, or throws its error. The groups share one look-up of
 * the logs. It follows the reads of their offsets, because a lag could otherwise be negative.
 */
export async function readOffsets(
  admin: Admin,
  groups: readonly GroupDescription[],
  values: Pick<Values, 'timeout' | 'verbose'>,
): Promise<(group: GroupDescription) => void> {
  const timeoutMs = timeoutOf(values);
  const rows = await Promise.allSettled(
    groups.map(async (group) => offsetRows(group, await admin.listGroupOffsets(group.groupId, { timeoutMs }))),
  );
  const all = rows.flatMap((result) => (result.status === 'fulfilled' ? result.value : []));
  const [bounds, warnings] = await Promise.all([
    logBounds(admin, all, timeoutMs),
    Promise.allSettled(groups.map(({ groupId }) => lossWarnings(admin, groupId, timeoutMs))),
  ]);
  return (group) => {
    const index = groups.indexOf(group);
    const own = outcomeOf(rows[index] as PromiseSettledResult<OffsetRow[]>);
    if (own.length === 0) return;
    printOffsetRows(group, own, bounds, values);
    for (const warning of outcomeOf(warnings[index] as PromiseSettledResult<string[]>)) remark(warning);
  };
}

function printOffsetRows(
  group: GroupDescription,
  rows: readonly OffsetRow[],
  { starts, ends }: Bounds,
  values: Pick<Values, 'verbose'>,
): void {
  const epoch = values.verbose ? ['LEADER-EPOCH'] : [];
  const header = ['GROUP', 'TOPIC', 'PARTITION', ...epoch, 'CURRENT-OFFSET', 'LOG-END-OFFSET', 'LAG'];
  const table = [[...header, 'CONSUMER-ID', 'HOST', 'CLIENT-ID']];
  for (const row of rows) {
    const end = ends.get(partitionName(row));
    const offset = row.committed?.offset;
    const start = Number(starts.get(partitionName(row)) ?? 0);
    const lag = end === undefined ? missing : orMissing(lagOf(Number(offset ?? -1), start, Number(end)));
    const leaderEpoch = row.committed?.leaderEpoch ?? -1;
    table.push([
      group.groupId,
      row.topic,
      String(row.partition),
      ...(values.verbose ? [leaderEpoch < 0 ? missing : String(leaderEpoch)] : []),
      offset === undefined ? missing : String(offset),
      end === undefined ? missing : String(end),
      lag,
      row.member?.memberId ?? missing,
      row.member?.clientHost ?? missing,
      row.member?.clientId ?? missing,
    ]);
  }
  const widths = [columnMin, columnMin, -10, ...(values.verbose ? [-15] : []), -15, -15, -15, columnMin, columnMin, 0];
  printTable(table, widths);
}

/**
 * Returns both ends of the partitions that have a leader. A deleted or offline partition would fail the whole
 * call.
 */
async function logBounds(admin: Admin, rows: readonly TopicPartition[], timeoutMs: number): Promise<Bounds> {
  if (rows.length === 0) return { starts: new Map(), ends: new Map() };
  const described = await admin.describeTopics([...new Set(rows.map(({ topic }) => topic))], { timeoutMs }).settled();
  const withLeader = new Set<string>();
  for (const topic of described) {
    if ('error' in topic) continue;
    for (const { partition, leader } of topic.partitions) {
      if (leader !== undefined && leader >= 0) withLeader.add(partitionName({ topic: topic.name, partition }));
    }
  }
  // Deleting the name leaves out a partition that a further group has.
  const available = rows.filter((row) => withLeader.delete(partitionName(row)));
  const list = async (spec: 'earliest' | 'latest'): Promise<Map<string, bigint | undefined>> => {
    const queries = available.map(({ topic, partition }) => ({ topic, partition, spec }));
    const found = queries.length === 0 ? [] : await admin.listOffsets(queries, { timeoutMs });
    return new Map(found.map((listed) => [partitionName(listed), listed.offset]));
  };
  return { starts: await list('earliest'), ends: await list('latest') };
}

/**
 * Lists the partitions of each member, starting with the member that has the most partitions, and then the unassigned
 * partitions that have a committed offset.
 */
function offsetRows(group: GroupDescription, committed: readonly GroupOffset[]): OffsetRow[] {
  const byPartition = new Map(committed.map((offset) => [partitionName(offset), offset]));
  const rows: OffsetRow[] = [];
  const members = [...group.members].sort((a, b) => b.assignment.length - a.assignment.length);
  for (const member of members) {
    for (const { topic, partition } of sortedPartitions(member.assignment)) {
      const key = partitionName({ topic, partition });
      rows.push({ topic, partition, committed: byPartition.get(key), member });
      byPartition.delete(key);
    }
  }
  const rest = sortedPartitions([...byPartition.values()]);
  return [...rows, ...rest.map((offset) => ({ ...offset, committed: offset, member: undefined }))];
}

function printMembers(group: GroupDescription, isVerbose: boolean): void {
  const hasInstances = group.members.some(({ groupInstanceId }) => groupInstanceId !== undefined);
  const instance = (text: string): string[] => (hasInstances ? [text] : []);
  const header = ['GROUP', 'CONSUMER-ID', ...instance('GROUP-INSTANCE-ID'), 'HOST', 'CLIENT-ID', '#PARTITIONS'];
  const verbose = ['CURRENT-EPOCH', 'CURRENT-ASSIGNMENT', 'TARGET-EPOCH', 'TARGET-ASSIGNMENT'];
  const rows = group.members.map((member) => [
    group.groupId,
    member.memberId,
    ...instance(member.groupInstanceId ?? ''),
    member.clientHost,
    member.clientId,
    String(member.assignment.length),
    ...(isVerbose
      ? [
          orMissing(member.memberEpoch),
          assignmentText(member.assignment),
          orMissing(group.targetAssignmentEpoch),
          assignmentText(member.targetAssignment ?? []),
        ]
      : ['']),
  ]);
  const instanceWidth = hasInstances ? [instanceColumnMin] : [];
  // Without --verbose, Kafka's lines end with a blank: the separator of an empty last column.
  const verboseWidths = isVerbose ? [-15, assignmentColumnMin, -15, assignmentColumnMin] : [0];
  printTable(
    [[...header, ...(isVerbose ? verbose : [''])], ...rows],
    [columnMin, columnMin, ...instanceWidth, columnMin, columnMin, -15, ...verboseWidths],
  );
}

function orMissing(value: number | undefined): string {
  return value === undefined ? missing : String(value);
}

/** Formats an assignment as `t:0,1;u:2`. */
export function assignmentText(assignment: readonly TopicPartition[]): string {
  if (assignment.length === 0) return missing;
  const byTopic = groupBy(sortedPartitions(assignment), ({ topic }) => topic);
  return [...byTopic].map(([topic, list]) => `${topic}:${list.map(({ partition }) => partition).join(',')}`).join(';');
}

function printState(group: GroupDescription, isVerbose: boolean): void {
  const { id, host, port } = group.coordinator;
  const coordinator = `${host}:${port}  (${id})`;
  const header = ['GROUP', 'COORDINATOR (ID)', 'ASSIGNMENT-STRATEGY', 'STATE'];
  const row = [group.groupId, coordinator, group.protocol === '' ? missing : group.protocol, group.state];
  const widths = [columnMin, coordinatorColumnMin, -20, -20];
  if (isVerbose) {
    header.push('GROUP-EPOCH', 'TARGET-ASSIGNMENT-EPOCH');
    row.push(orMissing(group.groupEpoch), orMissing(group.targetAssignmentEpoch));
    widths.push(-15, -25);
  }
  printTable(
    [
      [...header, '#MEMBERS'],
      [...row, String(group.members.length)],
    ],
    [...widths, 0],
  );
}
