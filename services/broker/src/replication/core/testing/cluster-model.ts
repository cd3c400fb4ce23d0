import { assert, type Random } from '@naru/runtime';
import {
  includesMember,
  type Member,
  noLeader,
  type PartitionState,
  sameMember,
} from '../../../metadata/partition-state.ts';
import type { IsrProposal } from '../isr-proposals.ts';
import type { Leadership, ReplicationRules } from '../leader-state.ts';
import { type EpochEnd, reconcile, truncationPoint } from '../log-reconciliation.ts';
import { type Effect, PartitionStateMachine } from '../partition-state-machine.ts';

/**
 * One partition, its replicas, a coordinator and a controller in memory. It runs one random event at a time, and checks
 * every invariant after each (tests/invariants.ts). A log is a list of (epoch, value). A crash keeps the synced part
 * and a random part of the rest.
 */
export interface ModelOptions {
  readonly brokers: number;
  readonly rules: ReplicationRules;
}

interface Entry {
  readonly epoch: number;
  readonly value: number;
}

interface Fetch {
  readonly kind: 'fetch';
  readonly from: Member;
  readonly leader: number;
  readonly leaderEpoch: number;
  readonly fetchOffset: number;
  readonly flushedOffset: number;
  readonly lastEpoch: number;
  readonly wantData: boolean;
}

interface FetchResponse {
  readonly kind: 'response';
  readonly to: Member;
  readonly leaderEpoch: number;
  readonly fetchOffset: number;
  readonly highWatermark: number;
  readonly diverging: EpochEnd | undefined;
  readonly entries: readonly Entry[];
}

interface Write {
  readonly leader: Member;
  readonly leadership: Leadership;
  readonly proposal: IsrProposal;
}

interface Broker {
  readonly id: number;
  alive: boolean;
  epoch: number;
  log: Entry[];
  flushed: number;
  checkpointedHighWatermark: number;
  machine: PartitionStateMachine;
  /** States that the watch has not delivered yet. */
  pendingStates: {
    readonly state: PartitionState;
    readonly version: number;
    readonly registrations: ReadonlyMap<number, number>;
  }[];
  lastStateVersion: number;
}

export class ClusterModel {
  readonly #random: Random;
  readonly #options: ModelOptions;
  readonly #brokers: Broker[] = [];
  readonly #replicas: readonly number[];
  #state: PartitionState;
  #version = 0;
  #registrations = new Map<number, number>();
  #zxid = 0;
  #nowMs = 0;
  #nextValue = 1;
  /** For each ordered pair of brokers, because a stream keeps its order. */
  #streams = new Map<string, (Fetch | FetchResponse)[]>();
  #writes: Write[] = [];
  /** Everything below the highest high watermark that any leader has had. */
  #committed: Entry[] = [];
  #leaders = new Map<number, Member>();
  readonly counts = { elections: 0, isrChanges: 0, truncations: 0, committed: 0, crashes: 0, unknownOutcomes: 0 };

  constructor(random: Random, options: ModelOptions) {
    this.#random = random;
    this.#options = options;
    this.#replicas = Array.from({ length: options.brokers }, (_, i) => i + 1);
    for (const id of this.#replicas) {
      this.#zxid++;
      this.#registrations.set(id, this.#zxid);
    }
    const isr = this.#replicas.map((brokerId) => ({
      brokerId,
      brokerEpoch: this.#registrations.get(brokerId) as number,
    }));
    this.#state = { leader: 1, leaderEpoch: 0, isr, elr: [], controllerEpoch: 1 };
    for (const { brokerId, brokerEpoch } of isr) {
      this.#brokers.push({
        id: brokerId,
        alive: true,
        epoch: brokerEpoch,
        log: [],
        flushed: 0,
        checkpointedHighWatermark: 0,
        machine: this.#machine(0, 0, 0),
        pendingStates: [],
        lastStateVersion: -1,
      });
    }
    this.#publish();
  }

  /** Runs one random event, then checks the invariants. */
  step(): void {
    this.#nowMs += this.#random.nextInt(20);
    const broker = this.#brokers[this.#random.nextInt(this.#brokers.length)] as Broker;
    const dice = this.#random.nextInt(1000);
    if (dice < 180) this.#append(broker);
    else if (dice < 330) this.#flush(broker);
    else if (dice < 520) this.#sendFetch(broker);
    else if (dice < 800) this.#deliver();
    else if (dice < 870) this.#deliverState(broker);
    else if (dice < 910) this.#control();
    else if (dice < 950) this.#completeWrite();
    else if (dice < 975) this.#run(broker, (machine) => machine.tick(this.#nowMs));
    else if (dice < 983) this.#breakConnection();
    else if (dice < 990) this.#crash(broker);
    else this.#restart(broker);
    this.#check();
  }

  /** Starts all brokers and delivers all messages. Then all replicas must become identical (L7). */
  heal(): void {
    for (const broker of this.#brokers) if (!broker.alive) this.#restart(broker);
    for (let round = 0; round < 200; round++) {
      this.#nowMs += 10;
      this.#control();
      while (this.#writes.length > 0) this.#commitWrite(this.#writes.shift() as Write, true);
      for (const broker of this.#brokers) {
        while (broker.pendingStates.length > 0) this.#deliverState(broker);
        this.#flush(broker);
        this.#run(broker, (machine) => machine.tick(this.#nowMs));
        this.#sendFetch(broker);
      }
      while ([...this.#streams.values()].some((stream) => stream.length > 0)) this.#deliver();
      this.#check();
    }
    // Without flush.before.ack, there may be no replica left that is known to be complete. The partition is then
    // correctly offline.
    if (!this.#options.rules.flushBeforeAck && this.#state.leader === noLeader) return;
    const [first, ...others] = this.#brokers as [Broker, ...Broker[]];
    for (const other of others) {
      assert(JSON.stringify(other.log) === JSON.stringify(first.log), 'L7: replicas are identical after healing');
    }
    assert(this.#state.isr.length === this.#brokers.length, `all replicas are back in the ISR: ${this.describe()}`);
  }

  get counters(): typeof this.counts {
    return { ...this.counts, committed: this.#committed.length };
  }

  describe(): string {
    const brokers = this.#brokers.map((b) => ({
      id: b.id,
      epoch: b.epoch,
      role: b.machine.role,
      le: b.machine.leaderEpoch,
      hw: b.machine.highWatermark,
      leo: b.log.length,
      flushed: b.flushed,
      isr: b.machine.leader?.inSync.committed,
      maximal: b.machine.leader?.inSync.maximal,
    }));
    return JSON.stringify({ state: this.#state, version: this.#version, committed: this.#committed.length, brokers });
  }

  #machine(logEndOffset: number, flushedOffset: number, highWatermark: number): PartitionStateMachine {
    const restored = { logStartOffset: 0, logEndOffset, writtenOffset: logEndOffset, flushedOffset, highWatermark };
    return new PartitionStateMachine(restored, this.#options.rules, new Map());
  }

  #publish(): void {
    const next = { state: this.#state, version: this.#version, registrations: new Map(this.#registrations) };
    for (const broker of this.#brokers) if (broker.alive) broker.pendingStates.push(next);
  }

  #append(broker: Broker): void {
    if (!broker.alive || broker.machine.role !== 'leader') return;
    broker.log.push({ epoch: broker.machine.leaderEpoch, value: this.#nextValue++ });
    this.#run(broker, (machine) => machine.appended(broker.log.length));
  }

  #flush(broker: Broker): void {
    if (!broker.alive) return;
    broker.flushed = broker.log.length;
    this.#run(broker, (machine) => machine.flushed(broker.flushed));
  }

  #sendFetch(broker: Broker): void {
    const following = broker.machine.following;
    if (!broker.alive || following === undefined) return;
    this.#stream(broker.id, following.leader).push({
      kind: 'fetch',
      from: { brokerId: broker.id, brokerEpoch: broker.epoch },
      leader: following.leader,
      leaderEpoch: following.leaderEpoch,
      fetchOffset: broker.log.length,
      flushedOffset: broker.flushed,
      lastEpoch: broker.log.at(-1)?.epoch ?? -1,
      wantData: this.#random.nextInt(3) > 0,
    });
  }

  #stream(from: number, to: number): (Fetch | FetchResponse)[] {
    const key = `${from}>${to}`;
    const stream = this.#streams.get(key) ?? [];
    this.#streams.set(key, stream);
    return stream;
  }

  #deliver(): void {
    const waiting = [...this.#streams.values()].filter((stream) => stream.length > 0);
    const message = waiting[this.#random.nextInt(Math.max(1, waiting.length))]?.shift();
    if (message?.kind === 'fetch') this.#serve(message);
    else if (message?.kind === 'response') this.#receive(message);
  }

  /** A connection breaks, and its messages are lost. */
  #breakConnection(): void {
    const streams = [...this.#streams.values()];
    const stream = streams[this.#random.nextInt(Math.max(1, streams.length))];
    if (stream !== undefined) stream.length = 0;
  }

  #serve(fetch: Fetch): void {
    const broker = this.#broker(fetch.leader);
    const leader = broker.machine.leader;
    if (!broker.alive || leader === undefined || broker.machine.leaderEpoch !== fetch.leaderEpoch) return;
    const result = reconcile(
      { fetchOffset: fetch.fetchOffset, lastFetchedEpoch: fetch.lastEpoch },
      { logStartOffset: 0, logEndOffset: broker.log.length, endOf: (epoch) => endOf(broker.log, epoch) },
    );
    const response: Omit<FetchResponse, 'diverging' | 'entries'> = {
      kind: 'response',
      to: fetch.from,
      leaderEpoch: fetch.leaderEpoch,
      fetchOffset: fetch.fetchOffset,
      highWatermark: broker.machine.highWatermark,
    };
    const back = this.#stream(fetch.leader, fetch.from.brokerId);
    if (result.kind !== 'consistent') {
      const diverging = result.kind === 'diverging' ? result.end : { epoch: -1, endOffset: 0 };
      if (fetch.wantData) back.push({ ...response, diverging, entries: [] });
      return;
    }
    const { brokerId, brokerEpoch } = fetch.from;
    const { fetchOffset, flushedOffset } = fetch;
    this.#run(broker, (machine) =>
      machine.followerFetched({ brokerId, brokerEpoch, fetchOffset, flushedOffset }, this.#nowMs),
    );
    if (fetch.wantData) back.push({ ...response, diverging: undefined, entries: broker.log.slice(fetch.fetchOffset) });
  }

  #receive(response: FetchResponse): void {
    const broker = this.#broker(response.to.brokerId);
    const following = broker.machine.following;
    if (!broker.alive || broker.epoch !== response.to.brokerEpoch) return;
    if (following === undefined || following.leaderEpoch !== response.leaderEpoch) return;
    if (response.fetchOffset !== broker.log.length) return;
    if (response.diverging !== undefined) {
      this.#truncate(broker, truncationPoint(response.diverging, endOf(broker.log, response.diverging.epoch), 0));
      return;
    }
    broker.log.push(...response.entries);
    this.#run(broker, (machine) => machine.appended(broker.log.length));
    this.#run(broker, (machine) => machine.leaderResponded(response.highWatermark));
  }

  #truncate(broker: Broker, to: number): void {
    const self: Member = { brokerId: broker.id, brokerEpoch: broker.epoch };
    const inIsr = includesMember(this.#state.isr, self);
    assert(
      !inIsr || to >= this.#committed.length,
      'R8: a member of the ISR never truncates below the true high watermark',
    );
    if (to < broker.log.length) this.counts.truncations++;
    broker.log.length = Math.min(broker.log.length, to);
    broker.flushed = Math.min(broker.flushed, to);
    broker.machine.truncated({
      logStartOffset: 0,
      logEndOffset: broker.log.length,
      writtenOffset: broker.log.length,
      flushedOffset: broker.flushed,
    });
  }

  /** The watch delivers the next state, and the broker takes its role, as in `ReplicaManager`. */
  #deliverState(broker: Broker): void {
    const next = broker.alive ? broker.pendingStates.shift() : undefined;
    if (next === undefined) return;
    const { state, version } = next;
    const self: Member = { brokerId: broker.id, brokerEpoch: broker.epoch };
    this.#run(broker, (machine) => machine.registrationsChanged(next.registrations, this.#nowMs));
    const machine = broker.machine;
    if (state.leaderEpoch < machine.leaderEpoch || version < broker.lastStateVersion) return;
    broker.lastStateVersion = version;
    if (state.leader === broker.id) {
      if (machine.role === 'leader' && state.leaderEpoch === machine.leaderEpoch) {
        this.#run(broker, () => machine.stateObserved(state, version, this.#nowMs));
      } else if (includesMember(state.isr, self) && state.leaderEpoch > machine.leaderEpoch) {
        this.#lead(broker, self, state, version);
      } else if (!includesMember(state.isr, self)) {
        machine.becomeIdle();
      }
    } else if (state.leader === noLeader) {
      machine.becomeIdle();
    } else if (machine.role !== 'follower' || state.leaderEpoch > machine.leaderEpoch) {
      machine.follow({ leader: state.leader, leaderEpoch: state.leaderEpoch });
    }
  }

  #lead(broker: Broker, self: Member, state: PartitionState, version: number): void {
    const led = this.#leaders.get(state.leaderEpoch);
    assert(led === undefined || sameMember(led, self), 'R5: one incarnation leads a leader epoch');
    this.#leaders.set(state.leaderEpoch, self);
    const leadership: Leadership = {
      self,
      replicas: this.#replicas,
      state,
      version,
      epochStartOffset: broker.log.length,
    };
    this.#run(broker, (machine) => machine.lead(leadership, this.#nowMs));
  }

  #run(broker: Broker, event: (machine: PartitionStateMachine) => readonly Effect[]): void {
    if (!broker.alive) return;
    const before = broker.machine.highWatermark;
    for (const effect of event(broker.machine)) {
      if (effect.kind === 'propose-isr') {
        const leader: Member = { brokerId: broker.id, brokerEpoch: broker.epoch };
        this.#writes.push({ leader, leadership: effect.leadership, proposal: effect.proposal });
      } else if (effect.kind === 'high-watermark-advanced' && broker.machine.role === 'leader') {
        this.#commit(broker, before, effect.highWatermark);
      }
    }
  }

  #commit(broker: Broker, before: number, highWatermark: number): void {
    assert(highWatermark > before, 'R4: a high watermark grows');
    for (let offset = 0; offset < highWatermark; offset++) {
      const entry = broker.log[offset] as Entry;
      const known = this.#committed[offset];
      assert(known === undefined || known.value === entry.value, `what was committed at ${offset} never changes`);
      if (known === undefined) this.#committed.push(entry);
    }
  }

  #completeWrite(): void {
    if (this.#writes.length === 0) return;
    const [write] = this.#writes.splice(this.#random.nextInt(this.#writes.length), 1) as [Write];
    this.#commitWrite(write, false);
  }

  /**
   * The coordinator applies the multi request. The response may be lost, before or after the write was applied (row 6).
   */
  #commitWrite(write: Write, reliable: boolean): void {
    const { leader, proposal } = write;
    const broker = this.#broker(leader.brokerId);
    const lost = !reliable && this.#random.nextInt(4) === 0;
    if (lost) {
      this.counts.unknownOutcomes++;
      this.#respond(broker, write, { kind: 'unknown' });
      // It is in flight, and may still be applied at any later time.
      if (this.#random.nextInt(3) > 0) return;
    }
    const gone = proposal.added.find((member) => !this.#isLive(member));
    if (!this.#isLive(leader)) this.#respond(broker, write, { kind: 'not-registered' });
    else if (gone !== undefined) this.#respond(broker, write, { kind: 'rejected', member: gone });
    else if (proposal.baseVersion !== this.#version) this.#respond(broker, write, { kind: 'conflict' });
    else this.#apply(broker, write);
  }

  #apply(broker: Broker, write: Write): void {
    const { proposal } = write;
    for (const member of proposal.added) this.#checkJoin(broker, member);
    this.#set({ ...this.#state, isr: proposal.isr, elr: proposal.elr });
    this.counts.isrChanges++;
    this.#respond(broker, write, { kind: 'committed', version: this.#version });
  }

  #respond(broker: Broker, write: Write, outcome: Parameters<PartitionStateMachine['proposalCompleted']>[2]): void {
    if (!broker.alive || broker.epoch !== write.leader.brokerEpoch) return;
    this.#run(broker, (machine) => machine.proposalCompleted(write.leadership, write.proposal, outcome, this.#nowMs));
  }

  #checkJoin(leader: Broker, member: Member): void {
    const joining = this.#broker(member.brokerId);
    if (!joining.alive || joining.epoch !== member.brokerEpoch) return;
    assert(
      replicatedBy(joining, this.#options.rules) >= this.#committed.length,
      `R6: ${leader.id} only adds complete replicas`,
    );
  }

  #set(state: PartitionState): void {
    this.#state = state;
    this.#version++;
    this.#zxid++;
    this.#publish();
  }

  #isLive = (member: Member): boolean => this.#registrations.get(member.brokerId) === member.brokerEpoch;

  /**
   * Removes dead members from the ISR and elects a leader, in this order: ISR, ELR, then a later incarnation if there
   * is no other.
   */
  #control(): void {
    const { isr, elr, leader } = this.#state;
    const liveIsr = isr.filter(this.#isLive);
    const leaderLives = liveIsr.some((m) => m.brokerId === leader);
    if (leaderLives && liveIsr.length === isr.length) return;
    const min = Math.min(this.#options.rules.minInSyncReplicas, this.#replicas.length);
    const liveElr = elr.filter(this.#isLive);
    const elected = leaderLives ? undefined : (liveIsr[0] ?? liveElr[0] ?? this.#lastResort([...isr, ...elr]));
    if (!leaderLives && elected === undefined) {
      if (leader !== noLeader)
        this.#set({ ...this.#state, leader: noLeader, leaderEpoch: this.#state.leaderEpoch + 1 });
      return;
    }
    const nextIsr = elected !== undefined && !includesMember(liveIsr, elected) ? [elected] : liveIsr;
    const nextElr =
      nextIsr.length >= min ? [] : [...elr, ...isr].filter((m) => !nextIsr.some((n) => n.brokerId === m.brokerId));
    this.counts.elections += elected === undefined ? 0 : 1;
    this.#set({
      ...this.#state,
      leader: elected?.brokerId ?? leader,
      leaderEpoch: elected === undefined ? this.#state.leaderEpoch : this.#state.leaderEpoch + 1,
      isr: nextIsr,
      elr: nextElr,
    });
  }

  #lastResort(members: readonly Member[]): Member | undefined {
    if (!this.#options.rules.flushBeforeAck || members.some(this.#isLive)) return undefined;
    const brokerId = members.map((m) => m.brokerId).find((id) => this.#registrations.has(id));
    return brokerId === undefined ? undefined : { brokerId, brokerEpoch: this.#registrations.get(brokerId) as number };
  }

  #crash(broker: Broker): void {
    if (!broker.alive) return;
    // Without flush.before.ack, the guarantee holds as long as one complete incarnation is alive.
    const others = this.#brokers.filter(
      (b) => b !== broker && this.#isLive({ brokerId: b.id, brokerEpoch: b.epoch }) && b.alive,
    );
    const safe = others.filter((b) => includesMember(this.#state.isr, { brokerId: b.id, brokerEpoch: b.epoch }));
    if (!this.#options.rules.flushBeforeAck && safe.length === 0) return;
    this.counts.crashes++;
    broker.alive = false;
    broker.checkpointedHighWatermark = this.#random.nextInt(broker.machine.highWatermark + 1);
    broker.log.length = broker.flushed + this.#random.nextInt(broker.log.length - broker.flushed + 1);
    broker.pendingStates = [];
    for (const [key, stream] of this.#streams) if (key.split('>').includes(String(broker.id))) stream.length = 0;
    // The broker's session expires immediately, or the broker restarts before the failure is noticed (row 10).
    if (this.#random.nextInt(2) === 0) {
      this.#registrations.delete(broker.id);
      this.#publish();
    }
  }

  #restart(broker: Broker): void {
    if (broker.alive) return;
    this.#zxid++;
    broker.alive = true;
    broker.epoch = this.#zxid;
    broker.flushed = broker.log.length;
    broker.machine = this.#machine(broker.log.length, broker.flushed, broker.checkpointedHighWatermark);
    broker.lastStateVersion = -1;
    this.#registrations.set(broker.id, broker.epoch);
    this.#publish();
  }

  #broker(id: number): Broker {
    return this.#brokers[id - 1] as Broker;
  }

  #check(): void {
    const trueHighWatermark = this.#committed.length;
    for (const member of [...this.#state.isr, ...this.#state.elr]) {
      const broker = this.#broker(member.brokerId);
      if (!broker.alive || broker.epoch !== member.brokerEpoch) continue;
      for (let offset = Math.max(0, trueHighWatermark - 50); offset < trueHighWatermark; offset++) {
        assert(
          broker.log[offset]?.value === this.#committed[offset]?.value,
          `R1, R2: ${member.brokerId} in ISR or ELR lacks ${offset} of ${trueHighWatermark}`,
        );
      }
    }
    for (const broker of this.#brokers) {
      const leader = broker.alive ? broker.machine.leader : undefined;
      const current = leader !== undefined && broker.machine.leaderEpoch === this.#state.leaderEpoch;
      if (leader === undefined || !current || !this.#isLive({ brokerId: broker.id, brokerEpoch: broker.epoch }))
        continue;
      if (leader.isUnderMinInSync || leader.inSync.version > this.#version) continue;
      if (this.#writtenByLeader(leader.inSync.version)) {
        for (const member of this.#state.isr) {
          assert(includesMember(leader.inSync.maximal, member), 'R3: the maximal ISR covers the committed one');
        }
      }
    }
  }

  /**
   * Whether the controller has made no write between the leader's view and the committed state. R3 may be violated only
   * after such a write, and these writes only remove members.
   */
  #writtenByLeader(version: number): boolean {
    return this.#version - version <= 1;
  }
}

function replicatedBy(broker: Broker, rules: ReplicationRules): number {
  return rules.flushBeforeAck ? broker.flushed : broker.log.length;
}

function endOf(log: readonly Entry[], epoch: number): EpochEnd | undefined {
  let end: EpochEnd | undefined;
  for (const [index, entry] of log.entries()) {
    if (entry.epoch <= epoch) end = { epoch: entry.epoch, endOffset: index + 1 };
  }
  return end;
}
