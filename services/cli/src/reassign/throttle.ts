import process from 'node:process';
import type { Admin, ConfigAlteration } from '@naru/client';
import { remark, wholeNumber } from '../flags.ts';
import { partitionName } from '../partitions.ts';
import { directoryMoves } from './directories.ts';
import type { Placement } from './reassignment-file.ts';

const rates = ['leader.replication.throttled.rate', 'follower.replication.throttled.rate'] as const;
const directoryRate = 'replica.alter.log.dirs.io.max.bytes.per.second';
const lists = ['leader.replication.throttled.replicas', 'follower.replication.throttled.replicas'] as const;

/** The reassignment of a partition from the current brokers to others. */
interface Move {
  readonly topic: string;
  readonly partition: number;
  readonly from: readonly number[];
  readonly to: readonly number[];
}

/** The rate of a throttle flag in bytes per second; undefined for no limit. */
export function throttleOf(flag: string, text: string | undefined): number | undefined {
  const rate = text === undefined ? -1 : wholeNumber(flag, text, -1);
  return rate < 0 ? undefined : rate;
}

/**
 * Sets the throttles of KIP-73, as Kafka's tool does before it starts the moves: the rate of every participating
 * broker, and the throttled replicas of every topic. This includes moves that are already in progress.
 */
export async function throttleMoves(
  admin: Admin,
  current: readonly Placement[],
  wanted: readonly Placement[],
  bytesPerSecond: number,
): Promise<void> {
  const ongoing = await admin.listPartitionReassignments();
  const moves = new Map<string, Move>();
  for (const { topic, partition, replicas, addingReplicas, removingReplicas } of ongoing) {
    const from = replicas.filter((id) => !addingReplicas.includes(id));
    const to = replicas.filter((id) => !removingReplicas.includes(id));
    moves.set(partitionName({ topic, partition }), { topic, partition, from, to });
  }
  for (const [index, { topic, partition, replicas: to }] of wanted.entries()) {
    const from = current[index]?.replicas ?? [];
    moves.set(partitionName({ topic, partition }), { topic, partition, from, to });
  }
  const brokers = new Set([...moves.values()].flatMap(({ from, to }) => [...from, ...to]));
  const rate = Object.fromEntries(rates.map((name) => [name, bytesPerSecond]));
  await admin
    .incrementalAlterConfigs([...topicAlterations([...moves.values()]), ...brokerAlterations(brokers, { set: rate })])
    .orThrow();
  process.stdout.write(`The inter-broker throttle limit was set to ${bytesPerSecond} B/s\n`);
}

function topicAlterations(moves: readonly Move[]): readonly ConfigAlteration[] {
  return [...new Set(moves.map(({ topic }) => topic))].map((name) => {
    const own = moves.filter(({ topic }) => topic === name);
    const leaders = own.flatMap(({ partition, from }) => from.map((id) => `${partition}:${id}`));
    const followers = own.flatMap(({ partition, from, to }) =>
      to.filter((id) => !from.includes(id)).map((id) => `${partition}:${id}`),
    );
    return {
      resource: { type: 'topic', name },
      set: { [lists[0]]: leaders.join(','), [lists[1]]: followers.join(',') },
    };
  });
}

function brokerAlterations(
  ids: Iterable<number>,
  change: Omit<ConfigAlteration, 'resource'>,
): readonly ConfigAlteration[] {
  return Array.from(ids, (id) => ({ resource: { type: 'broker', name: String(id) }, ...change }));
}

/**
 * Removes the throttles of all brokers and of these topics, unless a reassignment is still in progress. Prints a
 * message if there were any.
 */
export async function clearThrottles(admin: Admin, topics: readonly string[]): Promise<void> {
  if ((await admin.listPartitionReassignments()).length > 0) return;
  const described = await admin.describeConfigs(topics.map((name) => ({ type: 'topic', name }))).settled();
  const throttled = described.filter(({ entries }) =>
    entries.some(({ name, isDefault }) => lists.some((list) => list === name) && !isDefault),
  );
  if (throttled.length === 0) return;
  const brokers = (await admin.describeCluster()).brokers.map(({ id }) => id);
  const names = throttled.map(({ resource }) => resource.name);
  const alterations = names.map((name) => ({ resource: { type: 'topic' as const, name }, remove: lists }));
  await admin.incrementalAlterConfigs([...alterations, ...brokerAlterations(brokers, { remove: rates })]).orThrow();
  process.stdout.write(
    `\nClearing broker-level throttles on brokers ${brokers.join(',')}\nClearing topic-level throttles on topics ${names.join(',')}\n`,
  );
}

/** Limits the rate of moves between the log directories of the brokers for which the file names a directory. */
export async function throttleDirectories(admin: Admin, wanted: readonly Placement[], rate: number): Promise<void> {
  const brokers = new Set(directoryMoves(wanted).map(({ brokerId }) => brokerId));
  if (brokers.size === 0) return remark('--replica-alter-log-dirs-throttle has no effect: the file names no directory');
  await admin.incrementalAlterConfigs(brokerAlterations(brokers, { set: { [directoryRate]: rate } })).orThrow();
  process.stdout.write(`The replica-alter-dir throttle limit was set to ${rate} B/s\n`);
}

/** Removes that limit from those of the brokers that no longer move any replica. */
export async function clearDirectoryThrottles(admin: Admin, wanted: readonly Placement[]): Promise<void> {
  const named = new Set(directoryMoves(wanted).map(({ brokerId }) => brokerId));
  if (named.size === 0) return;
  const idle = [...(await admin.describeLogDirs())].flatMap(([id, directories]) =>
    named.has(id) && !directories.some(({ replicas }) => replicas.some(({ isFuture }) => isFuture)) ? id : [],
  );
  const described = await admin.describeConfigs(idle.map((id) => ({ type: 'broker', name: String(id) }))).settled();
  const throttled = described
    .filter(({ entries }) => entries.some(({ name, source }) => name === directoryRate && source === 'dynamic-broker'))
    .map(({ resource }) => Number(resource.name));
  if (throttled.length === 0) return;
  await admin.incrementalAlterConfigs(brokerAlterations(throttled, { remove: [directoryRate] })).orThrow();
  process.stdout.write(`Clearing log directory throttles on brokers ${throttled.join(',')}\n`);
}
