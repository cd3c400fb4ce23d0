import { decidePartition, decidePreferred } from '../../../services/broker/src/controller/core/leader-election.ts';
import { supportedFeatures } from '../../../services/broker/src/metadata/features.ts';
import { logStartOf } from '../../../services/broker/src/metadata/log-start.ts';
import {
  type BrokerImage,
  emptyImage,
  type PartitionImage,
  type TopicImage,
} from '../../../services/broker/src/metadata/metadata-image.ts';
import * as change from '../../../services/broker/src/metadata/partition-change.ts';
import type { Member } from '../../../services/broker/src/metadata/partition-state.ts';
import { awaitsMembers } from '../../../services/broker/src/metadata/partition-state.ts';
import { timeBounds } from '../../../services/broker/src/replication/core/cleanup-terms.ts';
import { LeaderState } from '../../../services/broker/src/replication/core/leader-state.ts';
import { reconcile, truncationPoint } from '../../../services/broker/src/replication/core/log-reconciliation.ts';
import {
  agreedStart,
  mayRecordDeletion,
  permittedStart,
} from '../../../services/broker/src/replication/core/removal-rules.ts';
import { judgeTruncation } from '../../../services/broker/src/replication/core/truncation-rule.ts';
import { currentEpoch, endOf, epochAt, ids, type Log, memberOf, replicaOf, type World, withReplica } from './world.ts';

// The steps only move data. Every decision is made by the broker's own pure cores. Metadata reaches all brokers at
// once, and the controller reacts immediately; the random simulation covers their delays.

export interface Scope {
  readonly records: number;
  /** From this leader epoch on, no crash or preferred election begins. Their consequences have no limit. */
  readonly epochs: number;
  readonly crashes: number;
  readonly hasRetention: boolean;
  /** No deletion is recorded yet, as after an upgrade, and the faulty broker can lose the start of its log. */
  readonly isUpgraded?: boolean;
}

export function firstWorld({ records, crashes, isUpgraded }: Scope): World {
  return {
    replicas: ids.map(() => ({ epochs: [], start: 0, isUp: true, highWatermark: 0, reported: -1 })),
    state: change.create({
      leader: 0,
      leaderEpoch: 0,
      isr: ids.map(memberOf),
      elr: [],
      controllerEpoch: 1,
      deletedBelow: isUpgraded ? undefined : 0,
    }),
    committed: [],
    expired: 0,
    fault: undefined,
    recordsLeft: records,
    crashesLeft: crashes,
  };
}

/** Every step that is possible in a world. */
export function* stepsOf(world: World, scope: Scope): Generator<readonly [name: string, World]> {
  const { state, fault, recordsLeft, expired } = world;
  const crashesLeft = state.leaderEpoch < scope.epochs ? world.crashesLeft : 0;
  const leader = world.replicas[state.leader];
  if (leader !== undefined && recordsLeft > 0 && state.leaderEpoch <= scope.epochs) {
    const epochs = [...leader.epochs, state.leaderEpoch];
    yield [
      `broker ${state.leader} appends in epoch ${state.leaderEpoch}`,
      withReplica({ ...world, recordsLeft: recordsLeft - 1 }, state.leader, { epochs }),
    ];
  }
  if (leader !== undefined) yield ['the leader writes the partition state', propose(world)];
  if (crashesLeft > 0) yield ['all brokers crash', crash(world, ids)];
  if (fault === undefined && awaitsMembers(state))
    yield ['the wait for a missing broker ends', decide({ ...world, fault: 'spent' }, { hasWaited: true })];
  if (scope.hasRetention && expired < world.committed.length)
    yield ['a record expires', { ...world, expired: expired + 1 }];
  for (const [id, { isUp, epochs, start }] of world.replicas.entries()) {
    if (!isUp) {
      yield [`broker ${id} starts`, restart(world, id, { epochs, start })];
      if (typeof fault === 'object' && fault.id === id && fault.copy)
        yield [`broker ${id} starts from the copy`, restart({ ...world, fault: 'spent' }, id, fault.copy)];
      continue;
    }
    if (fault === undefined && crashesLeft > 0)
      yield [`the log of broker ${id} is copied`, { ...world, fault: { id, copy: { epochs, start } } }];
    if (crashesLeft > 0) yield [`broker ${id} crashes`, crash(world, [id])];
    if (scope.hasRetention) yield [`broker ${id} applies retention`, retain(world, id)];
    if (scope.hasRetention && fault === undefined)
      yield [`the clock of broker ${id} jumps`, { ...world, fault: { id } }];
    if (scope.isUpgraded && fault === undefined && world.replicas.every(({ highWatermark }) => highWatermark > start)) {
      const faulty = { ...world, fault: { id, hasLostStart: true } };
      yield [`broker ${id} loses its first record`, withReplica(faulty, id, { start: start + 1 })];
    }
    if (id === state.leader && state.deletedBelow === undefined) yield ['the leader records its start', record(world)];
    if (leader === undefined || id === state.leader) continue;
    yield [`broker ${id} fetches`, fetch(world, id)];
    if (state.leaderEpoch < scope.epochs) yield [`broker ${id} is preferred`, decide(world, { preferred: id })];
  }
}

function record(world: World): World {
  const { state } = world;
  const others = state.isr.flatMap(({ brokerId }) =>
    brokerId === state.leader ? [] : replicaOf(world, brokerId).start,
  );
  return { ...world, state: change.recordDeletion(state, agreedStart(replicaOf(world, state.leader).start, others)) };
}

function crash(world: World, some: readonly number[]): World {
  const down = some.reduce(
    (before, id) => withReplica(before, id, { isUp: false, highWatermark: 0, reported: -1 }),
    world,
  );
  const age = (member: Member): Member => (some.includes(member.brokerId) ? { ...member, brokerEpoch: 1 } : member);
  const state = { ...world.state, isr: world.state.isr.map(age), elr: world.state.elr.map(age) };
  return decide({ ...down, state, crashesLeft: world.crashesLeft - 1 });
}

function restart(world: World, id: number, log: Log): World {
  return decide(withReplica(world, id, { ...log, isUp: true, highWatermark: log.start }));
}

const directories = new Map(ids.map((id) => [id, { directoryId: 'data', since: 0, features: supportedFeatures }]));
const settings = { minInsyncReplicas: 2, uncleanLeaderElection: false };
const registration = {
  epoch: currentEpoch,
  version: 0,
  endpoints: [],
  rack: undefined,
  directoryId: 'data',
  damaged: new Map(),
  stopping: false,
  features: supportedFeatures,
};

/** Lets the controller decide once. */
function decide(
  world: World,
  { preferred, refusing, hasWaited }: { preferred?: number; refusing?: number; hasWaited?: true } = {},
): World {
  const brokers = new Map<number, BrokerImage>();
  for (const [id, log] of world.replicas.entries()) {
    if (!log.isUp) continue;
    const end = { leaderEpoch: epochAt(log, log.epochs.length - 1), endOffset: log.epochs.length };
    const refusals = id === refusing ? new Map([['topic:0', 0]]) : undefined;
    brokers.set(id, { id, hasWaited, refusals, logEnds: new Map([['topic', new Map([[0, end]])]]), ...registration });
  }
  const replicas = [...new Set([preferred ?? 0, ...ids])];
  const partitions: readonly PartitionImage[] = [
    { replicas, adding: [], removing: [], state: world.state, stateVersion: 0, stateZxid: 0 },
  ];
  const view = {
    image: { ...emptyImage, brokers, directories },
    controllerEpoch: 1,
    away: [],
    settingsOf: () => settings,
  };
  const { state } =
    (preferred === undefined ? decidePartition : decidePreferred)(view, { id: 'topic', partitions } as TopicImage, 0) ??
    world;
  if (state.leaderEpoch === world.state.leaderEpoch) return commit({ ...world, state });
  return { ...world, state, replicas: world.replicas.map((replica) => ({ ...replica, reported: -1 })) };
}

const rules = { minInSyncReplicas: 2, lagTimeMaxMs: 1, flushBeforeAck: true };

/** Rebuilds the leader's state from the positions that it has received. */
function leaderOf(world: World) {
  const { state, replicas } = world;
  const log = replicaOf(world, state.leader);
  const position = {
    logEndOffset: log.epochs.length,
    writtenOffset: log.epochs.length,
    flushedOffset: log.epochs.length,
  };
  const epochStartOffset = endOf(log, state.leaderEpoch - 1).endOffset;
  const lastBatchEpoch = epochAt(log, epochStartOffset - 1);
  const leadership = {
    self: memberOf(state.leader),
    replicas: ids,
    state,
    version: 0,
    epochStartOffset,
    lastBatchEpoch,
    lastBatchEpochStart: lastBatchEpoch < 0 ? undefined : log.epochs.indexOf(lastBatchEpoch),
  };
  const registrations = new Map(ids.filter((id) => replicas[id]?.isUp).map((id) => [id, currentEpoch]));
  const leader = new LeaderState(leadership, rules, registrations, 0);
  leader.stateObserved(state, 0);
  for (const [brokerId, { reported }] of replicas.entries()) {
    if (reported >= 0)
      leader.followerFetched(
        { brokerId, brokerEpoch: currentEpoch, fetchOffset: reported, flushedOffset: reported },
        position,
        0,
      );
  }
  return { leader, log, position, epochStartOffset };
}

function commit(world: World): World {
  if (world.state.leader < 0) return world;
  const { leader, log, position } = leaderOf(world);
  const highWatermark = leader.committableOffset(position) ?? 0;
  if (highWatermark <= log.highWatermark) return world;
  const committed = [...world.committed, ...log.epochs.slice(world.committed.length, highWatermark)];
  return withReplica({ ...world, committed }, world.state.leader, { highWatermark });
}

function propose(world: World): World {
  const { leader, log, position } = leaderOf(world);
  const proposal = leader.proposeIsr(position, log.highWatermark, 0);
  if (proposal === undefined) return world;
  const { isr, elr, abandoned } = proposal;
  return commit({ ...world, state: change.changeIsr(world.state, { isr, elr, controllerEpoch: 1 }, abandoned) });
}

/** The follower truncates its log, or receives at most one record and reports it. */
function fetch(world: World, id: number): World {
  const { state } = world;
  const [own, log] = [replicaOf(world, id), replicaOf(world, state.leader)];
  const logEndOffset = own.epochs.length;
  const lastEpoch = own.epochs.at(-1) ?? -1;
  const view = {
    logStartOffset: log.start,
    logEndOffset: log.epochs.length,
    endOf: (epoch: number) => endOf(log, epoch),
  };
  const result = reconcile({ fetchOffset: logEndOffset, lastFetchedEpoch: lastEpoch }, view);
  if (result.kind === 'out-of-range')
    return withReplica(world, id, {
      epochs: log.epochs.slice(0, log.start),
      start: log.start,
      highWatermark: log.start,
    });
  if (result.kind === 'consistent') {
    const epochs = [...own.epochs, ...log.epochs.slice(logEndOffset, logEndOffset + 1)];
    const highWatermark = Math.max(own.highWatermark, Math.min(log.highWatermark, epochs.length));
    const start = Math.max(own.start, permittedStart(log.start, logStartOf(state).retained));
    return commit(withReplica(world, id, { epochs, start, highWatermark, reported: epochs.length }));
  }
  const to = truncationPoint(result.end, endOf(own, result.end.epoch), own.start);
  const { epochStartOffset } = leaderOf(world);
  const isSuperseded = result.end.endOffset < epochStartOffset || log.highWatermark > epochStartOffset;
  const isUnconfirmed =
    state.isUnconfirmed === true && [...state.isr, ...state.elr].some(({ brokerId }) => brokerId === id);
  const election = {
    uncleanEpoch: state.uncleanEpoch ?? -1,
    uncomparedEpoch: state.uncomparedEpoch,
    abandonedEpochs: state.abandonedEpochs,
    isUnconfirmed,
  };
  const verdict = judgeTruncation(
    { to, logEndOffset, highWatermark: own.highWatermark, lastEpoch, isSuperseded },
    election,
  );
  if (verdict === 'refuse') return decide(world, { refusing: id });
  return withReplica(world, id, {
    epochs: own.epochs.slice(0, to),
    start: Math.min(own.start, to),
    highWatermark: Math.min(own.highWatermark, to),
  });
}

/** The timestamp of a record is its offset, and the retention is 0. */
function retain(world: World, id: number): World {
  const { fault, state: before } = world;
  const timeAt = (at: number) => {
    const isWrong = typeof fault === 'object' && fault.id === at && fault.copy === undefined;
    return isWrong ? 1_000 : world.expired;
  };
  const witnesses = ids.filter((other) => other !== id && replicaOf(world, other).isUp).map(timeAt);
  const nowMs = timeBounds(timeAt(id), witnesses)?.earliestMs ?? 0;
  const own = replicaOf(world, id);
  const end = Math.min(nowMs, own.highWatermark);
  const isNew = end > (before.deletedBelow ?? 0) && mayRecordDeletion(before, memberOf(id));
  const state = isNew ? change.recordDeletion(before, end) : before;
  return withReplica({ ...world, state }, id, {
    start: Math.max(own.start, permittedStart(end, logStartOf(state).retained)),
  });
}
