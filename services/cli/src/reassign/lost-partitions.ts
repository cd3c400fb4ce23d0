import { setTimeout as sleep } from 'node:timers/promises';
import { type Admin, ElectionNotNeededError, type PartitionDescription, type TopicPartition } from '@naru/client';
import { groupBy } from '@naru/runtime';
import { CommandError } from '../command.ts';
import { announceUncleanElection } from '../doctor/loss-notice.ts';
import { remark } from '../flags.ts';
import { partitionName, partitionNames, sortedPartitions } from '../partitions.ts';
import { repairElectedLogs } from '../transactions/hanging.ts';
import { print } from './progress-display.ts';
import type { RebalanceValues } from './rebalance-flags.ts';
import { isConfirmed } from './rebalance-run.ts';

// A drain cannot copy a partition without a leader. Only the operator knows whether its broker will return, so such a
// partition is given up only by name.

export type Partition = PartitionDescription & TopicPartition;

/** The new replicas are empty, so this is far longer than they need to elect a leader and complete their moves. */
const settleMs = 60_000;
const retryMs = 250;

export async function allPartitions(admin: Admin): Promise<Partition[]> {
  const topics = (await admin.describeTopics().settled()).flatMap((topic) => ('error' in topic ? [] : [topic]));
  return sortedPartitions(
    topics.flatMap(({ name, partitions }) => partitions.map((each) => ({ ...each, topic: name }))),
  );
}

export function isOn(brokers: readonly number[], { replicas }: Partition): boolean {
  return replicas.some((id) => brokers.includes(id));
}

const runningOf = ({ replicas, offlineReplicas }: Partition): number[] =>
  replicas.filter((id) => !offlineReplicas.includes(id));

/** The offline replicas that the operator has not declared lost. They may have all records. */
const awaitedOf = ({ offlineReplicas }: Partition, brokers: readonly number[]): number[] =>
  offlineReplicas.filter((id) => !brokers.includes(id));

const brokersText = (ids: readonly number[]): string => `broker ${ids.join(' and ')}`;

/** One line for each group of partitions with the same prospects. */
function prospectLines(partitions: readonly Partition[], brokers: readonly number[]): string[] {
  const prospectOf = (partition: Partition): string => {
    const [awaited, running] = [awaitedOf(partition, brokers), runningOf(partition)];
    if (awaited.length > 0) return `the replica on ${brokersText(awaited)} is offline too; restore or drain it as well`;
    if (running.length === 0) return 'no replica is running, so giving up loses all records';
    return `giving up loses the records that the running replica on ${brokersText(running)} lacks`;
  };
  return [...groupBy(partitions, prospectOf)].map(([prospect, own]) => `  ${partitionNames(own, ', ')}: ${prospect}`);
}

/** What the operator can do about the partitions that a drain has left out. `command` repeats that drain. */
export function leaderlessText(partitions: readonly Partition[], brokers: readonly number[], command: string): string {
  const lost = partitions.filter((partition) => awaitedOf(partition, brokers).length === 0);
  const flags = [...groupBy(lost, ({ topic }) => topic).values()].map((own) => `--give-up=${partitionNames(own, ',')}`);
  const giveUp = [
    'Otherwise, this command gives up only the following partitions, and keeps the rest of their topics:',
    `  ${command} ${flags.join(' ')}`,
  ];
  return [
    `These partitions cannot leave ${brokersText(brokers)}, because they have no leader:`,
    ...prospectLines(partitions, brokers),
    'If their replicas can return, start them and repeat the drain, which then loses nothing.',
    ...(lost.length > 0 ? giveUp : []),
  ].join('\n');
}

/** Gives the named partitions a leader without the drained brokers. It can be repeated after an interruption. */
export async function giveUp(
  admin: Admin,
  brokers: readonly number[],
  names: readonly string[],
  values: RebalanceValues,
): Promise<void> {
  const lost = choose(await allPartitions(admin), brokers, names);
  if (lost.length === 0) return;
  // With --json, standard output has only the plan.
  (values.json ? remark : print)(['To be given up:', ...prospectLines(lost, brokers)].join('\n'));
  if (values['dry-run']) return;
  await announceUncleanElection(admin);
  if (!values.yes && !(await isConfirmed())) throw new CommandError('Nothing was changed.');
  // These include the partitions that an interrupted run has reassigned, whose moves would prevent a plan.
  await elect(
    admin,
    lost.filter((partition) => runningOf(partition).length > 0),
  );
  const orphans = new Set(lost.filter((partition) => runningOf(partition).length === 0).map(partitionName));
  if (orphans.size > 0) {
    const goal = { kind: 'drain', brokers, skipLeaderless: true, ignoreRacks: values['disable-rack-aware'] } as const;
    const { leaderlessMoves = [] } = await admin.rebalancer.plan(goal);
    const moves = leaderlessMoves.filter((move) => orphans.has(partitionName(move)));
    const targets = moves.map(({ topic, partition, to }) => ({ topic, partition, replicas: to }));
    if (targets.length > 0) await admin.alterPartitionReassignments(targets).orThrow();
    await elect(admin, moves);
  }
  print(`These partitions have a leader again: ${partitionNames(lost, ', ')}`);
  const logs = lost.map(({ topic, partition }) => ({ topic, partition }));
  for (const line of await repairElectedLogs(admin, logs)) remark(line);
}

/** Checks all names before anything is changed. */
function choose(partitions: readonly Partition[], brokers: readonly number[], names: readonly string[]): Partition[] {
  const byName = new Map(partitions.map((partition) => [partitionName(partition), partition]));
  const refuse = (problem: string): never => {
    throw new CommandError(`--give-up: ${problem}. Nothing was changed.`);
  };
  return [...new Set(names)].flatMap((name) => {
    const partition = byName.get(name) ?? refuse(`there is no partition '${name}'; a name looks like orders-0`);
    if (partition.leader !== undefined) {
      remark(`${name} has a leader, and is not given up.`);
      return [];
    }
    if (!isOn(brokers, partition)) refuse(`${name} has no replica on ${brokersText(brokers)}`);
    const awaited = awaitedOf(partition, brokers);
    if (awaited.length === 0) return [partition];
    return refuse(`the offline ${brokersText(awaited)} may have the records of ${name}; restore or drain it as well`);
  });
}

/** Holds unclean elections until the partitions have leaders and no reassignments. A new replica needs a moment. */
async function elect(admin: Admin, partitions: readonly TopicPartition[]): Promise<void> {
  if (partitions.length === 0) return;
  const names = partitions.map(({ topic, partition }) => ({ topic, partition }));
  for (const endMs = performance.now() + settleMs; ; await sleep(retryMs)) {
    const outcomes = await admin.electLeaders('unclean', names).settled();
    const failed = outcomes.filter(({ error }) => error !== undefined && !(error instanceof ElectionNotNeededError));
    const pending = failed.length > 0 ? failed : await admin.listPartitionReassignments(names);
    if (pending.length === 0) return;
    if (performance.now() < endMs) continue;
    const problem = failed[0]?.error?.message ?? 'The reassignment is still in progress.';
    throw new CommandError(`${partitionNames(pending, ', ')}: ${problem} See 'naru doctor', and repeat the command.`);
  }
}
