import type { MemberEvent, MemberHistories } from '../workload/groups/group-history.ts';
import type { History, ListedOffset } from '../workload/history.ts';
import { type Violation, Violations } from './violation.ts';

type CommitEvent = MemberEvent & { kind: 'commit' };

/**
 * The period in which a member owned a partition, from the member's point of view. It lasts from the assignment until
 * the revocation or the member's exit.
 */
interface Tenure {
  readonly member: string;
  readonly partition: number;
  readonly sinceMs: number;
  readonly processed: (MemberEvent & { kind: 'processed' })[];
  readonly acked: CommitEvent[];
}

/**
 * Checks the recorded events of the members of a group (group G of the invariants). Has no side effects. A paused
 * member does not know that its partitions have new owners, and briefly continues to process records. Ownership is
 * therefore judged by acknowledged commits only (G1, G4). G2 and G8 concern the state of the coordinator and are
 * checked by the simulation.
 */
export function checkGroups(history: History, members: MemberHistories): Violation[] {
  const violations = new Violations();
  const tenures = [...members].flatMap(([member, events]) => tenuresOf(member, events));
  for (const [partition, ofPartition] of Map.groupBy(tenures, (tenure) => tenure.partition)) {
    checkOneHolder(partition, ofPartition, violations);
    checkStarts(partition, ofPartition, violations);
    checkTenures(partition, ofPartition, violations);
    checkObserved(partition, ofPartition, history.committed, violations);
  }
  checkEnds(history, violations);
  checkAllProcessed(history, tenures, violations);
  return violations.list;
}

function tenuresOf(member: string, events: readonly MemberEvent[]): Tenure[] {
  const tenures: Tenure[] = [];
  const current = new Map<number, Tenure>();
  for (const event of events) {
    switch (event.kind) {
      case 'assigned':
        for (const partition of event.partitions) {
          const tenure: Tenure = { member, partition, sinceMs: event.atMs, processed: [], acked: [] };
          current.set(partition, tenure);
          tenures.push(tenure);
        }
        break;
      case 'revoked':
        // The tenure is kept, because the commit of its last records may complete after the revocation.
        break;
      case 'processed':
        current.get(event.partition)?.processed.push(event);
        break;
      case 'commit':
        if (event.isAcked) current.get(event.partition)?.acked.push(event);
        break;
    }
  }
  return tenures;
}

/**
 * G1, G4: acknowledged commits of two tenures never alternate. A commit between two commits of another member is from a
 * second owner, or from a member that was removed from the group.
 */
function checkOneHolder(partition: number, tenures: readonly Tenure[], violations: Violations): void {
  for (const tenure of tenures) {
    const firstEnded = Math.min(...tenure.acked.map((commit) => commit.endedMs));
    const lastInvoked = Math.max(...tenure.acked.map((commit) => commit.invokedMs));
    for (const other of tenures) {
      if (other === tenure) continue;
      const between = other.acked.find((commit) => commit.invokedMs > firstEnded && commit.endedMs < lastInvoked);
      if (between === undefined) continue;
      violations.add(
        'G1',
        `${other.member} committed ${between.offset} of partition ${partition} between two commits of ${tenure.member}`,
      );
    }
  }
}

/** G3: a new owner starts at the committed offset or later. */
function checkStarts(partition: number, tenures: readonly Tenure[], violations: Violations): void {
  const commits = tenures.flatMap((tenure) => tenure.acked);
  for (const { member, sinceMs, processed } of tenures) {
    const [first] = processed;
    if (first === undefined) continue;
    const committed = highest(commits.filter((commit) => commit.endedMs < sinceMs));
    if (first.from < committed) {
      violations.add(
        'G3',
        `${member} started at ${first.from} in partition ${partition}, although ${committed} was committed`,
      );
    }
  }
}

/** C7: within a tenure the offsets have no gaps. G6 finds records that are skipped at its start. */
function checkTenures(partition: number, tenures: readonly Tenure[], violations: Violations): void {
  for (const { member, processed } of tenures) {
    for (const [i, run] of processed.entries()) {
      const before = processed[i - 1];
      if (before === undefined || before.to === run.from) continue;
      violations.add('C7', `${member} skipped from ${before.to} to ${run.from} in partition ${partition}`);
    }
  }
}

/**
 * G3 for a client outside the group: a fetched committed offset is never smaller than an earlier one or an acknowledged
 * commit.
 */
function checkObserved(
  partition: number,
  tenures: readonly Tenure[],
  observed: readonly ListedOffset[],
  violations: Violations,
): void {
  const ofPartition = observed.filter((one) => one.partition === partition);
  const known = [...tenures.flatMap((tenure) => tenure.acked), ...ofPartition];
  for (const one of ofPartition) {
    const before = highest(known.filter((earlier) => earlier.endedMs < one.invokedMs));
    if (one.offset < before) {
      violations.add('G3', `the committed offset of partition ${partition} is ${one.offset} after ${before}`);
    }
  }
}

/** G5: no committed offset is larger than an end offset that a client receives later. */
function checkEnds({ ends, committed }: History, violations: Violations): void {
  for (const one of committed) {
    const later = ends.find((end) => end.partition === one.partition && end.invokedMs > one.endedMs);
    if (later !== undefined && later.offset < one.offset) {
      violations.add(
        'G5',
        `${one.offset} was committed in partition ${one.partition}, whose end offset is ${later.offset}`,
      );
    }
  }
}

/** G6: at least one member has processed every record that is in the log at the end. */
function checkAllProcessed(history: History, tenures: readonly Tenure[], violations: Violations): void {
  const processed = new Map<number, Set<number>>();
  for (const { partition, processed: runs } of tenures) {
    const offsets = processed.get(partition) ?? new Set<number>();
    processed.set(partition, offsets);
    for (const { from, to } of runs) for (let offset = from; offset < to; offset++) offsets.add(offset);
  }
  for (const read of history.final) {
    if (processed.get(read.partition)?.has(read.offset) !== true) {
      violations.add('G6', `${read.partition}@${read.offset} was not processed by any member`);
    }
  }
}

/** The cost of the group's rebalances. */
export interface GroupFigures {
  /** How often a member was assigned partitions. */
  readonly assignments: number;
  /** Records that were processed more than once. */
  readonly reprocessed: number;
}

export function groupFiguresOf(members: MemberHistories): GroupFigures {
  const events = [...members.values()].flat();
  const seen = new Set<string>();
  let reprocessed = 0;
  for (const event of events) {
    if (event.kind !== 'processed') continue;
    for (let offset = event.from; offset < event.to; offset++) {
      const place = `${event.partition}@${offset}`;
      if (seen.has(place)) reprocessed++;
      seen.add(place);
    }
  }
  return { assignments: events.filter((event) => event.kind === 'assigned').length, reprocessed };
}

/** G7: a rolling restart of brokers causes no rebalance. */
export function checkNoRebalance(
  members: MemberHistories,
  { fromMs, toMs }: { readonly fromMs: number; readonly toMs: number },
): Violation[] {
  const violations = new Violations();
  for (const [member, events] of members) {
    for (const event of events) {
      if (event.kind === 'assigned' && event.atMs > fromMs && event.atMs < toMs) {
        violations.add('G7', `${member} was assigned partitions again although the members did not change`);
      }
    }
  }
  return violations.list;
}

function highest(commits: readonly { readonly offset: number }[]): number {
  return commits.reduce((most, { offset }) => Math.max(most, offset), 0);
}
