import { RebalanceRefusedError } from '../../errors.ts';
import type { TopicPartition } from '../../topic-partition.ts';
import { type Broker, hasRoom, misplacedReplicas, type Partition, type Placement, roomOf, sumOf } from './placement.ts';
import type { PlannedBroker, PlannedMove, RebalanceGoal, RebalancePlan } from './rebalance-results.ts';

/** Compares the new placement with the current one. Throws `RebalanceRefusedError` if it cannot be carried out. */
export function summarize(
  placement: Placement,
  targets: readonly Broker[],
  goal: RebalanceGoal,
  misplacedBefore: number,
): RebalancePlan {
  const empty = () => ({ replicas: 0, leaders: 0, bytes: 0 });
  const loads = new Map(placement.brokers.map(({ id }) => [id, { before: empty(), after: empty() }]));
  const count = (side: 'before' | 'after', ids: readonly number[], leader: number | undefined, bytes: number): void => {
    for (const id of ids) {
      const load = (loads.get(id) as Loads)[side];
      load.replicas++;
      load.bytes += bytes;
      if (id === leader) load.leaders++;
    }
  };
  const moves: PlannedMove[] = [];
  const leaderlessMoves: PlannedMove[] = [];
  let leaderChanges = 0;
  for (const partition of placement.partitions) {
    const { replicas, leader, sizeBytes } = partition.current;
    const wanted = moveOf(partition, goal);
    if (wanted !== undefined && leader === undefined) leaderlessMoves.push(wanted);
    const move = leader === undefined ? undefined : wanted;
    count('before', replicas, leader, sizeBytes);
    count('after', move?.to ?? replicas, move?.to[0] ?? leader, sizeBytes);
    if (move === undefined) continue;
    moves.push(move);
    if (move.to[0] !== leader) leaderChanges++;
  }
  moves.sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1));
  const brokers = placement.brokers.map((broker) => plannedBroker(broker, loads.get(broker.id) as Loads));
  const misplaced = placement.partitions.filter((partition) => misplacedReplicas(partition, targets).length > 0);
  return {
    goal,
    description: `${leaderlessMoves.length > 0 ? 'partial ' : ''}${describeRebalanceGoal(goal)}`,
    moves,
    ...(leaderlessMoves.length > 0 && { leaderlessMoves }),
    bytesToMove: sumOf(brokers, ({ incomingBytes }) => incomingBytes),
    leaderChanges,
    rackViolations: { before: misplacedBefore, after: misplaced.length },
    brokers,
    warnings: [...warningsOf(placement, targets, goal), ...leaderlessWarnings(leaderlessMoves)],
  };
}

type Loads = Record<'before' | 'after', { replicas: number; leaders: number; bytes: number }>;

function moveOf({ current, replicas }: Partition, goal: RebalanceGoal): PlannedMove | undefined {
  const { topic, partition, replicas: from, leader, isr, sizeBytes } = current;
  const to = replicas.map(({ id }) => id);
  if (to.length === from.length && to.every((id, index) => id === from[index])) {
    const needsElection = leader !== undefined && leader !== to[0] && isr.includes(to[0] as number);
    if (goal.kind !== 'rebalance' || !needsElection) return undefined;
  } else if (leader === undefined && !(goal.kind === 'drain' && goal.skipLeaderless)) {
    const otherwise = goal.kind === 'drain' ? 'move only the others (skipLeaderless)' : 'drain its lost brokers';
    throw new RebalanceRefusedError(
      `${nameOf(current)} has no leader from which it could be copied. ` +
        `Restore one of its replicas (${listed('broker', from)}) first, or ${otherwise}.`,
    );
  }
  return { topic, partition, from, to, sizeBytes };
}

function leaderlessWarnings(moves: readonly PlannedMove[]): string[] {
  if (moves.length === 0) return [];
  const names = listed('partition', moves.map(nameOf));
  return [`Without a leader, ${names} cannot move. 'naru drain' ends with the ways to restore or give up each.`];
}

function plannedBroker(broker: Broker, { before, after }: Loads): PlannedBroker {
  const { id, rack, isOnline, disks = [] } = broker;
  const incoming = [...broker.partitions].filter(({ current }) => !current.replicas.includes(id));
  const incomingBytes = sumOf(incoming, ({ sizeBytes }) => sizeBytes);
  const largestBytes = incoming.reduce((max, { sizeBytes }) => Math.max(max, sizeBytes), 0);
  const total = sumOf(disks, ({ totalBytes }) => totalBytes);
  const usable = sumOf(disks, ({ usableBytes }) => usableBytes);
  if (incoming.length > 0 && !hasRoom(broker, incomingBytes, largestBytes)) {
    const mib = (bytes: number): string => `${(bytes / 2 ** 20).toFixed(1)} MiB`;
    const roomMax = Math.max(0, ...disks.map(roomOf));
    const cause =
      disks.length > 1 && largestBytes >= roomMax
        ? `no single disk can hold a replica of ${mib(largestBytes)}, because the emptiest of its ${disks.length} ` +
          `disks has room for ${mib(roomMax)} besides its reserve`
        : `it would receive ${mib(incomingBytes)} in replicas of up to ${mib(largestBytes)}, and ${mib(usable)} of ` +
          `${mib(total)} are free, including a reserve of ${mib(usable - sumOf(disks, roomOf))}`;
    throw new RebalanceRefusedError(
      `The plan would fill a disk of broker ${id}: ${cause}. ` +
        'Add disk space or a broker first, or shorten the retention of large topics.',
    );
  }
  const useWith = (bytes: number) => (total > 0 ? Math.max(0, total - usable + bytes) / total : undefined);
  return {
    id,
    rack,
    isOnline,
    before: { ...before, diskUse: useWith(0) },
    after: { ...after, diskUse: useWith(after.bytes - before.bytes) },
    incomingBytes,
  };
}

function warningsOf({ brokers, partitions }: Placement, targets: readonly Broker[], goal: RebalanceGoal): string[] {
  const hasRacks = !goal.ignoreRacks && targets.some(({ rack }) => rack !== undefined);
  const warnings = brokers.flatMap((broker) => {
    const { id, isOnline, rack } = broker;
    if (goal.kind === 'drain' && goal.brokers.includes(id)) return [];
    if (!isOnline) return `Broker ${id} is offline and receives no replicas.`;
    if (!targets.includes(broker)) return `Broker ${id} is drained. To use it again: naru rebalance --include ${id}`;
    return hasRacks && rack === undefined ? `Broker ${id} has no broker.rack, and counts as a rack of its own.` : [];
  });
  const mean = sumOf(targets, ({ bytes }) => bytes) / targets.length;
  if (goal.kind === 'rebalance' && targets.some(({ bytes }) => Math.abs(bytes - mean) > mean / 10)) {
    const places = hasRacks ? 'racks' : sharesHost(targets) && 'hosts';
    const cause = `single partitions are too large${places ? ` or the ${places} have different numbers of brokers` : ''}`;
    warnings.push(`Some brokers remain more than 10 % from the mean size, because ${cause}.`);
  }
  const crowded = partitions.filter(({ replicas }) => sharesHost(replicas)).map(({ current }) => nameOf(current));
  if (crowded.length > 0) {
    warnings.push(`Replicas of ${listed('partition', crowded)} will share a host, whose failure can lose records.`);
  }
  if (goal.kind === 'replication-factor' && goal.replicationFactor === 1) {
    warnings.push('With a single replica, the loss of one disk loses records.');
  }
  return warnings;
}

function sharesHost(brokers: readonly Broker[]): boolean {
  return new Set(brokers.map(({ hostKey }) => hostKey)).size < brokers.length;
}

/** The `description` of the plans and the progress of a goal, such as `drain of broker 2`. */
export function describeRebalanceGoal(goal: RebalanceGoal): string {
  if (goal.kind === 'drain') return `drain of ${listed('broker', goal.brokers, 300)}`;
  const topics = goal.topics === undefined ? 'the cluster' : listed('topic', goal.topics);
  if (goal.kind === 'rebalance') return `rebalance of ${topics}`;
  return `change of ${topics} to replication factor ${goal.replicationFactor}`;
}

/** For example `broker 2` or `brokers 2, 3`. */
export function listed(noun: string, names: readonly (string | number)[], shownMax = 5): string {
  const more = names.length > shownMax ? ` and ${names.length - shownMax} more` : '';
  return `${noun}${names.length === 1 ? '' : 's'} ${names.slice(0, shownMax).join(', ')}${more}`;
}

export function nameOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}
