import type { Admin, GroupDescription, GroupOffset, ListedOffset, OffsetSpec, TopicPartition } from '@naru/client';
import { parseIsoDuration } from '@naru/runtime/units';
import { batchesOf, callsAtOnce, outcomeOf, readEach } from '../batches.ts';
import { CommandError } from '../command.ts';
import { describeTopics } from '../connection.ts';
import { announceResets } from '../doctor/loss-notice.ts';
import { UsageError, wholeNumber } from '../flags.ts';
import { partitionName, sortedPartitions } from '../partitions.ts';
import { printTable } from '../table.ts';
import { refusesShare } from './describe.ts';
import { flags, type GroupValues, parseTopic, timeoutOf, type Values } from './flags.ts';
import { exportOffsets, type NewOffset, readOffsets } from './offset-plan.ts';

const scenarios = [
  'to-earliest',
  'to-latest',
  'to-current',
  'to-offset',
  'shift-by',
  'to-datetime',
  'by-duration',
  'from-file',
] as const;
type Scenario = (typeof scenarios)[number];
type CurrentOffset = Pick<GroupOffset, 'topic' | 'partition' | 'offset'>;

const dryRunNotice =
  'WARN: No action will be performed as the --execute option is missing. Add --dry-run to keep this behaviour.\n';

/**
 * Sets the offsets of groups, or only shows them without `--execute`. A group with active members is rejected, because
 * the members would continue from their current positions and commit those positions.
 */
export async function resetOffsets(admin: Admin, groupIds: readonly string[], values: Values): Promise<number> {
  const scenario = scenarioOf(flags, values);
  if (values.execute && values['dry-run']) throw new UsageError('specify --dry-run or --execute, not both');
  if (!values.execute && !values['dry-run']) process.stderr.write(dryRunNotice);
  const timeoutMs = timeoutOf(values);
  const groups = await admin.describeGroups(groupIds, { timeoutMs }).settled();
  const inactive = groups.filter(mayBeReset);
  const lookups = new ResetLookups(admin, values);
  const plan = ({ groupId }: GroupDescription): Promise<NewOffset[]> =>
    newOffsets(lookups, groupId, scenario, values, () => admin.listGroupOffsets(groupId, { timeoutMs }));
  const resets: { group: GroupDescription; offsets: NewOffset[] }[] = [];
  for await (const [group, offsets] of readEach(inactive, plan)) resets.push({ group, offsets });
  const table: [group: string, offset: NewOffset][] = [];
  let failure: PromiseSettledResult<void> | undefined;
  for (const batch of batchesOf(resets, callsAtOnce)) {
    await announceResets(admin, batch);
    const results = await Promise.allSettled(
      batch.map(async ({ group, offsets }) => {
        if (values.execute) await admin.alterGroupOffsets(group.groupId, offsets, { timeoutMs }).orThrow();
      }),
    );
    for (const { group, offsets } of batch.filter((_, i) => results[i]?.status === 'fulfilled'))
      for (const offset of offsets) table.push([group.groupId, offset]);
    failure = results.find(({ status }) => status === 'rejected');
    if (failure !== undefined) break;
  }
  // After a failure, the table has the groups that were reset.
  if (values.export && (failure === undefined || table.length > 0)) exportOffsets(table, values.group.length !== 1);
  else if (table.length > 0) printOffsets(table);
  if (failure !== undefined) outcomeOf(failure);
  const status = inactive.length < groups.length ? 1 : 0;
  // A file may cover only some of the groups.
  return scenario === 'from-file' && groupIds.length > 0 && table.length === 0 ? 1 : status;
}

/** Prints the reason for a refusal, and throws the error of a group that cannot be described. */
function mayBeReset(group: GroupDescription): boolean {
  if (group.error !== undefined && group.state !== 'Dead') throw group.error;
  if (refusesShare(group)) return false;
  if (group.state === 'Empty' || group.state === 'Dead') return true;
  const text = `Assignments can only be reset if the group '${group.groupId}' is inactive, but the current state is ${group.state}.`;
  process.stdout.write(`\nError: ${text}\n`);
  return false;
}

/** What the groups of one reset have in common. Each look-up is made once. */
export class ResetLookups {
  /** The reference of `--by-duration`. */
  readonly nowMs: number = Date.now();
  readonly #admin: Admin;
  readonly #values: GroupValues;
  readonly #offsets = new Map<string, Promise<ListedOffset[]>>();
  #named: Promise<TopicPartition[]> | undefined;
  #planned: ((groupId: string) => NewOffset[]) | undefined;

  constructor(admin: Admin, values: GroupValues) {
    this.#admin = admin;
    this.#values = values;
  }

  /** The partitions of `--topic`. */
  named(): Promise<TopicPartition[]> {
    this.#named ??= namedPartitions(this.#admin, this.#values.topic);
    return this.#named;
  }

  /** The offsets of `--from-file`. */
  planned(groupId: string): NewOffset[] {
    this.#planned ??= readOffsets(this.#values['from-file'] as string);
    return this.#planned(groupId);
  }

  offsets(partitions: readonly TopicPartition[], spec: OffsetSpec): Promise<ListedOffset[]> {
    const queries = partitions.map(({ topic, partition }) => ({ topic, partition, spec }));
    const key = JSON.stringify([spec, partitions.map(partitionName)]);
    const found = this.#offsets.get(key) ?? this.#admin.listOffsets(queries, { timeoutMs: timeoutOf(this.#values) });
    this.#offsets.set(key, found);
    return found;
  }
}

function printOffsets(table: readonly [group: string, offset: NewOffset][]): void {
  const rows = table.map(([group, { topic, partition, offset }]) => [group, topic, String(partition), String(offset)]);
  printTable([['GROUP', 'TOPIC', 'PARTITION', 'NEW-OFFSET'], ...rows], [-30, -30, -10, -15]);
}

export function scenarioOf(available: object, values: GroupValues): Scenario {
  const known = scenarios.filter((name) => name in available);
  const chosen = known.filter((name) => values[name] !== undefined && values[name] !== false);
  if (chosen.length !== 1) throw new UsageError(`--reset-offsets needs exactly one of --${known.join(', --')}`);
  return chosen[0] as Scenario;
}

export async function newOffsets(
  lookups: ResetLookups,
  groupId: string,
  scenario: Scenario,
  values: GroupValues,
  readCurrent: () => Promise<readonly CurrentOffset[]>,
): Promise<NewOffset[]> {
  if (scenario === 'from-file') {
    const named = values.topic.map(parseTopic);
    const isNamed = ({ topic, partition }: TopicPartition): boolean =>
      named.length === 0 || named.some((one) => one.topic === topic && one.partitions?.includes(partition) !== false);
    const planned = lookups.planned(groupId).filter(isNamed);
    if (planned.length === 0) process.stderr.write(`Error: No reset plan for group ${groupId} found.\n`);
    return clamped(lookups, planned);
  }
  const committed = await readCurrent();
  const partitions = await partitionsToReset(lookups, committed, values);
  const atSpec = (spec: OffsetSpec): Promise<ListedOffset[]> => lookups.offsets(partitions, spec);
  const current = new Map(committed.map((offset) => [partitionName(offset), offset.offset]));
  const latest = await atSpec('latest');
  const withOffset = (of: (index: number) => bigint | undefined): NewOffset[] =>
    partitions.map((one, i) => ({ ...one, offset: of(i) ?? latest[i]?.offset ?? 0n }));
  const currentOf = (i: number): bigint | undefined => current.get(partitionName(partitions[i] as TopicPartition));
  switch (scenario) {
    case 'to-latest':
      return withOffset(() => undefined);
    case 'to-current':
      return withOffset(currentOf);
    case 'to-earliest': {
      const earliest = await atSpec('earliest');
      return withOffset((i) => earliest[i]?.offset);
    }
    case 'to-datetime':
    case 'by-duration': {
      const timestamp = scenario === 'to-datetime' ? datetimeOf(values) : lookups.nowMs - durationOf(values);
      const found = await atSpec({ timestamp });
      for (const { topic, partition, offset } of found) {
        if (offset !== undefined) continue;
        const text = `Partition ${partition} from topic ${topic} is empty. Falling back to latest known offset.`;
        process.stdout.write(`\nWarn: ${text}\n`);
      }
      return withOffset((i) => found[i]?.offset);
    }
    case 'to-offset': {
      const offset = BigInt(wholeNumber('to-offset', values['to-offset'] as string, 0));
      return clamped(
        lookups,
        partitions.map((one) => ({ ...one, offset })),
      );
    }
    case 'shift-by': {
      const by = BigInt(wholeNumber('shift-by', values['shift-by'] as string, Number.MIN_SAFE_INTEGER));
      const shifted = partitions.map((one, i) => {
        const offset = currentOf(i);
        if (offset === undefined) {
          throw new CommandError(
            `Cannot shift offset for partition ${partitionName(one)} since there is no current committed offset`,
          );
        }
        return { ...one, offset: offset + by };
      });
      return clamped(lookups, shifted);
    }
  }
}

async function partitionsToReset(
  lookups: ResetLookups,
  committed: readonly CurrentOffset[],
  values: GroupValues,
): Promise<TopicPartition[]> {
  if (values['all-topics'] === values.topic.length > 0)
    throw new UsageError('--reset-offsets needs --topic or --all-topics');
  if (values['all-topics']) {
    return sortedPartitions(committed).map(({ topic, partition }) => ({ topic, partition }));
  }
  return lookups.named();
}

/** The partitions of `--topic t` or `--topic t:0,1`. Throws if one does not exist. */
export async function namedPartitions(admin: Admin, written: readonly string[]): Promise<TopicPartition[]> {
  const parsed = written.map(parseTopic);
  const described = await describeTopics(
    admin,
    parsed.map(({ topic }) => topic),
  );
  const missing: string[] = [];
  const named = parsed.flatMap(({ topic, partitions }, i) => {
    const all = described[i]?.partitions.map(({ partition }) => partition) ?? [];
    for (const partition of partitions ?? [])
      if (!all.includes(partition)) missing.push(partitionName({ topic, partition }));
    return (partitions ?? all).map((partition) => ({ topic, partition }));
  });
  if (missing.length > 0) throw new CommandError(`Error: The partitions "${missing.join(',')}" do not exist`);
  return named;
}

/** Moves offsets that are out of range to the start or end of the log, with a message. */
async function clamped(lookups: ResetLookups, wanted: readonly NewOffset[]): Promise<NewOffset[]> {
  const [earliest, latest] = [await lookups.offsets(wanted, 'earliest'), await lookups.offsets(wanted, 'latest')];
  return wanted.map((one, i) => {
    const first = earliest[i]?.offset ?? 0n;
    const end = latest[i]?.offset ?? first;
    if (one.offset >= first && one.offset <= end) return one;
    const [which, offset] = one.offset < first ? ['lower than earliest', first] : ['higher than latest', end];
    process.stderr.write(
      `New offset (${one.offset}) is ${which} offset for topic partition ${partitionName(one)}. Value will be set to ${offset}\n`,
    );
    return { ...one, offset: offset as bigint };
  });
}

/** Parses `--to-datetime`, which is in UTC unless it has a time zone, as in Kafka's tool. */
function datetimeOf(values: GroupValues): number {
  const text = values['to-datetime'] as string;
  const hasZone = /(?:Z|[+-]\d{2}:?\d{2})$/.test(text);
  const time = /^\d{4}-\d{2}-\d{2}T/.test(text) ? Date.parse(hasZone ? text : `${text}Z`) : Number.NaN;
  if (Number.isNaN(time))
    throw new UsageError(`--to-datetime must be of the form YYYY-MM-DDTHH:mm:SS.sss, not '${text}'`);
  return time;
}

/** Parses `--by-duration`, an ISO 8601 duration from days to seconds, `P7D` or `PT1H30M`. */
function durationOf(values: GroupValues): number {
  const text = values['by-duration'] as string;
  const durationMs = parseIsoDuration(text);
  if (durationMs === undefined) throw new UsageError(`--by-duration must be of the form PnDTnHnMnS, not '${text}'`);
  return durationMs;
}
