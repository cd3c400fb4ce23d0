import type { Broker } from '@naru/broker';
import type { SimulatedNode } from '@naru/runtime/simulated';
import type { FaultAtlas } from '../swarm/fault-atlas.ts';
import { require } from '../swarm/violation.ts';
import type { World } from '../swarm/world.ts';
import { compactedTopics } from './compaction.ts';
import type { CommittedState, Member } from './control.ts';
import { DurabilityChecker } from './durability.ts';
import { SecondCopyChecker } from './second-copy.ts';
import { LogCursor } from './stored-log.ts';
import { describe, type PartitionTruth, type Replica, type Truth } from './truth.ts';

/** The state of a replica after the previous event. */
interface Seen {
  readonly replica: Replica;
  readonly truth: PartitionTruth;
  readonly cursor: LogCursor;
  /** By machine: the durable end of its replica when it was last checked. A disk outlives its process. */
  readonly durable: Map<SimulatedNode, number>;
  role: string;
  leader: Replica['state']['leader'];
  leaderEpoch: number;
  highWatermark: number;
  lastStableOffset: number;
  logEndOffset: number;
  flushedOffset: number;
}

export interface ReplicaCounts {
  leaderships: number;
  highWatermarkSteps: number;
  truncations: number;
}

/**
 * Checks L3, R1, R3, R4, R5, R10 and R13 after every event of a broker: which broker leads, how the high watermark
 * moves, and that it covers only records on enough disks. Reads the brokers' objects and disks and changes nothing.
 */
export class ReplicaChecker {
  readonly counts: ReplicaCounts = { leaderships: 0, highWatermarkSteps: 0, truncations: 0 };
  readonly #world: World;
  readonly #truth: Truth;
  readonly #atlas: FaultAtlas;
  readonly #secondCopy: SecondCopyChecker;
  readonly #durability: DurabilityChecker;
  readonly #seen = new WeakMap<Broker, Map<Replica, Seen>>();
  readonly #durable = new Map<PartitionTruth, Map<SimulatedNode, number>>();

  constructor(world: World, truth: Truth, atlas: FaultAtlas) {
    this.#world = world;
    this.#truth = truth;
    this.#atlas = atlas;
    this.#secondCopy = new SecondCopyChecker(world);
    this.#durability = new DurabilityChecker(world, atlas);
  }

  afterEvent(broker: Broker): void {
    let seen = this.#seen.get(broker);
    if (seen === undefined) {
      seen = new Map();
      this.#seen.set(broker, seen);
    }
    for (const { partition } of broker.replicas.hosted) {
      if (partition === undefined) continue;
      let before = seen.get(partition);
      if (before === undefined) {
        before = this.#first(partition);
        seen.set(partition, before);
        this.#durability.opened(broker, partition);
      }
      if (!isAsSeen(partition, before)) this.#compare(broker, before);
    }
  }

  #first(replica: Replica): Seen {
    const truth = this.#truth.of(replica.topicId, replica.index, replica.topic);
    const durable = this.#durable.get(truth) ?? new Map<SimulatedNode, number>();
    this.#durable.set(truth, durable);
    return {
      replica,
      truth,
      cursor: new LogCursor(),
      durable,
      role: '',
      leader: undefined,
      leaderEpoch: -1,
      highWatermark: -1,
      lastStableOffset: -1,
      logEndOffset: -1,
      flushedOffset: -1,
    };
  }

  #compare(broker: Broker, seen: Seen): void {
    const { replica } = seen;
    const { state } = replica;
    const { role, leaderEpoch, highWatermark, logEndOffset } = state;
    // The log may know of a sync before the partition does, when another partition requested it.
    const { flushedOffset, writtenOffset } = replica.log;
    this.#checkBounds(broker, replica);
    this.#secondCopy.observe(replica);
    if (logEndOffset < seen.logEndOffset) this.#truncated(broker, seen, logEndOffset);
    if (seen.leaderEpoch < 0 && leaderEpoch >= 0) this.#checkReplaced(broker, seen);
    const wasSameLeader = seen.role === 'leader' && seen.leaderEpoch === leaderEpoch;
    if (role === 'leader' && !wasSameLeader) {
      this.#elected(broker, seen);
      // A leader that is alone in the ISR commits its whole log immediately.
      const { highWatermark: committed } = seen.truth;
      if (highWatermark > committed) this.#stepped(broker, seen, committed, !wasReported(seen, highWatermark));
    }
    if (wasSameLeader) {
      require(highWatermark >= seen.highWatermark, 'R4', () =>
        `${at(broker, replica)}: the leader's high watermark falls from ${seen.highWatermark} to ${highWatermark}`);
      require(replica.lastStableOffset >= seen.lastStableOffset, 'T16', () =>
        `${at(broker, replica)}: the last stable offset falls from ${seen.lastStableOffset} to ${replica.lastStableOffset}`);
      if (highWatermark > seen.highWatermark) this.#stepped(broker, seen, seen.highWatermark, role === 'leader');
    }
    // When a leader learns of an ISR change and of its successor in one event, it may advance the high watermark once
    // more.
    const hasResigned = seen.role === 'leader' && !wasSameLeader && role !== 'leader';
    if (hasResigned && highWatermark > seen.highWatermark) this.#stepped(broker, seen, seen.highWatermark, false);
    // It may even have become leader and lost the leadership within that event.
    const { highWatermark: committed } = seen.truth;
    const hasLedMeanwhile = !hasResigned && role === 'idle' && leaderEpoch > seen.leaderEpoch;
    if (hasLedMeanwhile && highWatermark > committed) this.#stepped(broker, seen, committed, false);
    require(highWatermark <= seen.truth.highWatermark, 'R4', () =>
      `${at(broker, replica)}: its high watermark is ${highWatermark}, the largest of any leader is ${seen.truth.highWatermark}`);
    seen.role = role;
    seen.leader = state.leader;
    seen.leaderEpoch = leaderEpoch;
    seen.highWatermark = highWatermark;
    seen.lastStableOffset = replica.lastStableOffset;
    seen.logEndOffset = logEndOffset;
    seen.flushedOffset = flushedOffset;
    seen.durable.set(
      this.#world.machineOf(broker),
      replica.log.config['flush.before.ack'] ? flushedOffset : writtenOffset,
    );
  }

  /** R4: a leader keeps a follower's position for a whole epoch, so a process has only one log in each epoch. */
  #checkReplaced(broker: Broker, { replica, truth }: Seen): void {
    for (const earlier of this.#seen.get(broker)?.values() ?? []) {
      require(earlier.truth !== truth || earlier.leaderEpoch < replica.leaderEpoch, 'R4', () =>
        `${at(broker, replica)}: replaces a log that was in epoch ${earlier.leaderEpoch}`);
    }
  }

  #checkBounds(broker: Broker, replica: Replica): void {
    const { highWatermark, logStartOffset, logEndOffset, writtenOffset, flushedOffset } = replica.state;
    require(logStartOffset <= highWatermark &&
      highWatermark <= logEndOffset &&
      flushedOffset <= writtenOffset &&
      writtenOffset <= logEndOffset, 'L3', () =>
      `${at(broker, replica)}: start ${logStartOffset}, HW ${highWatermark}, flushed ${flushedOffset}, written ${writtenOffset}, end ${logEndOffset}`);
  }

  #truncated({ id, self }: Broker, seen: Seen, logEndOffset: number): void {
    this.counts.truncations++;
    const state = this.#stateOf(seen.replica);
    const isMember = state?.isr.some((m) => m.brokerId === id && m.brokerEpoch === self?.brokerEpoch) ?? false;
    require(!isMember || logEndOffset >= seen.truth.highWatermark, 'R8', () =>
      `b${id} ${seen.truth.name}: is in the ISR and truncates to ${logEndOffset}, below the high watermark ${seen.truth.highWatermark}`);
  }

  /** The committed state; undefined if the topic was deleted or replaced by another of its name. */
  #stateOf({ topic, topicId, index }: Replica): CommittedState | undefined {
    const { control } = this.#world;
    return control.topicIdOf(topic) === topicId ? control.stateOf(topic, index) : undefined;
  }

  /** R1, R5. */
  #elected(broker: Broker, { replica, truth, cursor }: Seen): void {
    this.counts.leaderships++;
    const { leaderEpoch, logEndOffset } = replica.state;
    const leader = `b${broker.id} (epoch ${replica.state.leader?.leadership.self.brokerEpoch})`;
    const other = truth.leaders.get(leaderEpoch);
    require(other === undefined || other === leader, 'R5', () =>
      `${truth.name}: ${leader} leads epoch ${leaderEpoch}, which ${other} has led`);
    truth.leaders.set(leaderEpoch, leader);
    const last = truth.committed.at(-1);
    if (last === undefined) return;
    // The broker was paused before it became leader, and already has a successor. It has no followers and may lack the
    // records that were committed since then.
    if ((this.#stateOf(replica)?.leaderEpoch ?? -1) > leaderEpoch) return;
    require(logEndOffset >= last.endOffset, 'R1', () =>
      `${leader} leads ${truth.name} with a log up to ${logEndOffset}, but ${last.endOffset} is committed`);
    // A cleaner may have removed the batch (L9 checks the remaining records), or the run has damaged a part of the log
    // that is not read at startup.
    if (this.#isChanged(broker.id, replica)) return;
    // B1 checks the records below the local log.
    if (last.baseOffset < replica.log.logStartOffset && this.#world.parameters.backup !== undefined) return;
    // Records of one epoch have one writer (R5), so if the last batch matches, all earlier batches match.
    const node = this.#world.machineOf(broker);
    const [own] = cursor.read(node.disk, replica.log.directory, last.baseOffset, last.endOffset);
    require(own?.leaderEpoch === last.leaderEpoch && own.crc === last.crc, 'R1', () =>
      `${leader} leads ${truth.name} with ${own && describe(own)} where ${describe(last)} is committed`);
  }

  /** R4, checked on the follower itself: it can only have fetched in a leader epoch that it has reached. */
  #checkFollower(
    leader: Broker,
    replica: Replica,
    member: { readonly brokerId: number; readonly brokerEpoch: number },
  ): void {
    const follower = this.#world.brokers.get(member.brokerId);
    if (follower?.self?.brokerEpoch !== member.brokerEpoch) return;
    const epoch = follower.replicas.partitionById(replica.topicId, replica.index)?.leaderEpoch;
    require(epoch === undefined || epoch >= replica.leaderEpoch, 'R4', () =>
      `${at(leader, replica)}: counts b${member.brokerId}, which is only in epoch ${epoch}`);
  }

  /**
   * R3: until another leader is elected, the leader counts every replica that could be elected. While the ISR is large
   * enough there is no ELR (R9).
   */
  #checkCounted(broker: Broker, replica: Replica, counted: readonly Member[]): void {
    const state = this.#stateOf(replica);
    if (state?.leader !== broker.id || state.leaderEpoch !== replica.leaderEpoch) return;
    if (state.isr.length < this.#world.topicParameters(replica.topic).minInSync) return;
    for (const { brokerId, brokerEpoch } of state.isr) {
      require(counted.some((member) => member.brokerId === brokerId && member.brokerEpoch === brokerEpoch), 'R3', () =>
        `${at(broker, replica)}: counts ${counted.map((member) => member.brokerId)}; b${brokerId}@${brokerEpoch} is also in the ISR since version ${state.version}`);
    }
  }

  /**
   * Committed records may have been cleaned or damaged since. The broker notices damage only when it reads the records.
   */
  #isChanged(brokerId: number, replica: Replica): boolean {
    return compactedTopics.has(replica.topic) || this.#isDamaged(brokerId, replica);
  }

  #isDamaged(brokerId: number, replica: Replica): boolean {
    return brokerId === this.#atlas.victim && this.#atlas.isDamaged(replica.log.directory);
  }

  /** R4, R10: a leader's high watermark advanced from `from` to its current value. */
  #stepped(broker: Broker, seen: Seen, from: number, isStillLeader: boolean): void {
    this.counts.highWatermarkSteps++;
    const { replica, truth } = seen;
    const { highWatermark, leader } = replica.state;
    if (isStillLeader && leader !== undefined) {
      this.#checkCounted(broker, replica, leader.inSync.maximal);
      for (const member of leader.inSync.maximal) {
        if (member.brokerId === broker.id) continue;
        const progress = leader.progressOf(member.brokerId);
        require(progress?.brokerEpoch === member.brokerEpoch && progress.replicatedOffset >= highWatermark, 'R4', () =>
          `${at(broker, replica)}: HW ${highWatermark}, but b${member.brokerId} has reported ${progress?.replicatedOffset}`);
        this.#checkFollower(broker, replica, member);
      }
    }
    const node = this.#world.machineOf(broker);
    const isChanged = this.#isChanged(broker.id, replica);
    if (isChanged) seen.cursor.forget();
    // A log can start within a batch, and so can the high watermark of a replica that has just opened.
    const isAtStart = from > 0 && from <= replica.log.logStartOffset;
    const unread = isChanged || isAtStart ? Math.max(from, truth.highWatermark) : from;
    const isNew = highWatermark > truth.highWatermark;
    truth.commit(
      unread < highWatermark ? seen.cursor.read(node.disk, replica.log.directory, unread, highWatermark) : [],
      `b${broker.id} in epoch ${replica.leaderEpoch}`,
    );
    const { minInSync, flushBeforeAck } = this.#world.topicParameters(replica.topic);
    const own = flushBeforeAck ? replica.log.flushedOffset : replica.log.writtenOffset;
    let holders = own >= highWatermark ? 1 : 0;
    // A broker that is no longer a replica may have deleted its log.
    for (const id of this.#world.control.replicasOfTopic(replica.topicId, replica.index)) {
      if (id === broker.id) continue;
      // A log that the run has damaged counts, because the broker had the records.
      const holds = (machine: SimulatedNode): boolean => (seen.durable.get(machine) ?? -1) >= highWatermark;
      if (this.#isDamaged(id, replica) || this.#world.machinesOf(`b${id}`).some(holds)) holders++;
    }
    if (holders < 2 && isNew && isStillLeader) this.#secondCopy.committedAlone(replica);
    require(holders >= minInSync, 'R10', () =>
      `${at(broker, replica)}: HW ${highWatermark} with ${holders} holders, its own end is ${own}, others ${[...seen.durable].map(([{ name }, end]) => `${name} ${end}`)}; min.insync.replicas is ${minInSync}`);
  }
}

/** Whether the previous epoch of the same leader has committed `offset`, in the event in which that epoch ended. */
function wasReported({ leader }: Seen, offset: number): boolean {
  if (leader === undefined) return false;
  const followers = leader.inSync.maximal.filter(({ brokerId }) => brokerId !== leader.leadership.self.brokerId);
  return followers.every(({ brokerId }) => (leader.progressOf(brokerId)?.replicatedOffset ?? -1) >= offset);
}

/** Fast path: runs after every event for every replica, and mostly nothing has changed. */
function isAsSeen({ state, log }: Replica, seen: Seen): boolean {
  return (
    seen.highWatermark === state.highWatermark &&
    seen.logEndOffset === state.logEndOffset &&
    seen.flushedOffset === log.flushedOffset &&
    seen.leaderEpoch === state.leaderEpoch &&
    seen.role === state.role
  );
}

function at({ id }: Broker, { topic, index, leaderEpoch }: Replica): string {
  return `b${id} ${topic}-${index} in epoch ${leaderEpoch}`;
}
