import { describe, expect, test } from 'vitest';
import type { Member, PartitionState } from '../../metadata/partition-state.ts';
import type { IsrProposal } from './isr-proposals.ts';
import { type Leadership, proposalRetryMs, type ReplicationRules } from './leader-state.ts';
import { type Effect, PartitionStateMachine } from './partition-state-machine.ts';

const member = (brokerId: number, brokerEpoch = 100 + brokerId): Member => ({ brokerId, brokerEpoch });
const self = member(1);
const everyone = new Map([1, 2, 3].map((id) => [id, 100 + id]));
const durable: ReplicationRules = { minInSyncReplicas: 1, lagTimeMaxMs: 1_000, flushBeforeAck: true };

function stateOf(isr: readonly Member[], elr: readonly Member[] = [], leaderEpoch = 5): PartitionState {
  return { leader: 1, leaderEpoch, isr, elr, controllerEpoch: 1 };
}

interface Setup {
  readonly isr?: readonly Member[];
  readonly elr?: readonly Member[];
  readonly isUnconfirmed?: boolean;
  readonly end?: number;
  readonly highWatermark?: number;
  readonly rules?: Partial<ReplicationRules>;
}

/** Broker 1 leads in epoch 5 from version 7 of the state, with a synced log of `end` records. */
class Leader {
  readonly machine: PartitionStateMachine;
  readonly effects: Effect[] = [];
  readonly #leadership: Leadership;
  nowMs = 0;

  constructor({
    isr = [self, member(2), member(3)],
    elr = [],
    end = 10,
    highWatermark = 0,
    rules = {},
    isUnconfirmed,
  }: Setup = {}) {
    const restored = { logStartOffset: 0, logEndOffset: end, writtenOffset: end, flushedOffset: end, highWatermark };
    this.machine = new PartitionStateMachine(restored, { ...durable, ...rules }, everyone);
    const state = { ...stateOf(isr, elr), isUnconfirmed };
    this.#leadership = { self, replicas: [1, 2, 3], state, version: 7, epochStartOffset: end };
    this.#note(this.machine.lead(this.#leadership, this.nowMs));
  }

  append(count: number, flush = true): void {
    const end = this.machine.logEndOffset + count;
    this.#note(this.machine.appended(end));
    if (flush) this.#note(this.machine.flushed(end));
  }

  fetch(brokerId: number, offset: number, { flushed = offset, epoch = 100 + brokerId } = {}): void {
    const fetch = { brokerId, brokerEpoch: epoch, fetchOffset: offset, flushedOffset: flushed };
    this.#note(this.machine.followerFetched(fetch, this.nowMs));
  }

  respond(outcome: Parameters<PartitionStateMachine['proposalCompleted']>[2]): void {
    this.#note(this.machine.proposalCompleted(this.#leadership, this.proposal as IsrProposal, outcome, this.nowMs));
  }

  observe(state: PartitionState, version: number): void {
    this.#note(this.machine.stateObserved(state, version, this.nowMs));
  }

  after(ms: number): void {
    this.nowMs += ms;
    this.#note(this.machine.tick(this.nowMs));
  }

  /** The latest proposal. */
  get proposal(): IsrProposal | undefined {
    const proposals = this.effects.filter((effect) => effect.kind === 'propose-isr');
    return proposals.at(-1)?.proposal;
  }

  get proposals(): number {
    return this.effects.filter((effect) => effect.kind === 'propose-isr').length;
  }

  get maximal(): readonly number[] | undefined {
    return this.machine.leader?.inSync.maximal.map((m) => m.brokerId);
  }

  #note(effects: readonly Effect[]): void {
    this.effects.push(...effects);
  }
}

describe('the high watermark', () => {
  test('R4: is the offset up to which every member of the ISR has synced its log', () => {
    const leader = new Leader();
    leader.append(10);
    leader.fetch(2, 20);
    expect(leader.machine.highWatermark).toBe(0);
    leader.fetch(3, 20, { flushed: 15 });
    expect(leader.machine.highWatermark).toBe(15);
    leader.fetch(3, 20);
    expect(leader.machine.highWatermark).toBe(20);
  });

  test('waits for the sync of the leader, too', () => {
    const leader = new Leader();
    leader.append(10, false);
    leader.fetch(2, 20);
    leader.fetch(3, 20);
    expect(leader.machine.highWatermark).toBe(10);
    leader.machine.flushed(20);
    expect(leader.machine.highWatermark).toBe(20);
  });

  test('counts appended records without flush.before.ack', () => {
    const leader = new Leader({ rules: { flushBeforeAck: false } });
    leader.append(10, false);
    leader.fetch(2, 20, { flushed: 0 });
    leader.fetch(3, 20, { flushed: 0 });
    expect(leader.machine.highWatermark).toBe(20);
  });

  test('row 4: does not advance until every member has fetched in this leader epoch', () => {
    const leader = new Leader({ end: 10 });
    leader.fetch(2, 10);
    expect(leader.machine.highWatermark).toBe(0);
    leader.fetch(3, 10);
    expect(leader.machine.highWatermark).toBe(10);
  });

  test('row 10: does not count the new incarnation of a member as the member', () => {
    const leader = new Leader();
    leader.fetch(2, 10);
    leader.fetch(3, 10, { epoch: 999 });
    expect(leader.machine.highWatermark).toBe(0);
  });

  test('rows 7, 8: does not advance below min.insync.replicas, or while a replica outside the ISR is eligible (KIP-966)', () => {
    const alone = new Leader({ isr: [self], elr: [member(2)], rules: { minInSyncReplicas: 2 } });
    alone.append(10);
    expect(alone.machine.highWatermark).toBe(0);
    const lowered = new Leader({ isr: [self], elr: [member(2)], rules: { minInSyncReplicas: 1 } });
    lowered.append(10);
    expect(lowered.machine.highWatermark, 'broker 2 may be elected').toBe(0);
    expect(lowered.proposal).toMatchObject({ isr: [self], elr: [] });
    lowered.respond({ kind: 'committed', version: 8 });
    expect(lowered.machine.highWatermark).toBe(20);
  });

  test('row 15: does not show the latest offset before it has passed the start of the epoch', () => {
    const leader = new Leader({ end: 10, highWatermark: 4 });
    expect(leader.machine.knowsLatestOffset).toBe(false);
    leader.fetch(2, 10);
    leader.fetch(3, 10);
    expect(leader.machine.knowsLatestOffset).toBe(true);
  });
});

describe('joining the ISR', () => {
  const isr = [self, member(2)];

  test('R6: a registered incarnation that has everything up to the high watermark joins', () => {
    const leader = new Leader({ isr, highWatermark: 10 });
    leader.fetch(3, 9);
    expect(leader.proposal).toBeUndefined();
    leader.fetch(3, 10, { flushed: 9 });
    expect(leader.proposal, 'on its disk').toBeUndefined();
    leader.fetch(3, 10);
    expect(leader.proposal).toMatchObject({ baseVersion: 7, added: [member(3)], isr: [...isr, member(3)] });
  });

  test('row 9: an incarnation that is no longer registered does not', () => {
    const leader = new Leader({ isr, highWatermark: 10 });
    leader.machine.registrationsChanged(new Map([...everyone, [3, 200]]), 0);
    leader.fetch(3, 10);
    expect(leader.proposal).toBeUndefined();
    leader.fetch(3, 10, { epoch: 200 });
    expect(leader.proposal?.added).toEqual([member(3, 200)]);
  });

  test('row 11: a follower below the start of the epoch does not, however old the high watermark of the new leader is', () => {
    const leader = new Leader({ isr, end: 10, highWatermark: 3 });
    leader.fetch(3, 9);
    expect(leader.proposal).toBeUndefined();
    leader.fetch(3, 10);
    expect(leader.proposal).toBeDefined();
  });

  test('row 67: a leader that was elected after a restart waits until a member of the ELR has matched its log', () => {
    const leader = new Leader({
      isr: [self],
      elr: [member(2, 52)],
      isUnconfirmed: true,
      rules: { minInSyncReplicas: 2 },
    });
    leader.fetch(3, 10);
    expect(leader.proposal).toBeUndefined();
    leader.fetch(2, 0);
    leader.fetch(3, 10);
    expect(leader.proposal?.isr).toEqual([self, member(3)]);
  });

  test('row 10: a new incarnation replaces the earlier one', () => {
    const leader = new Leader({ isr, highWatermark: 10 });
    const [removal] = leader.machine.registrationsChanged(new Map([...everyone, [2, 200]]), 0);
    expect(removal).toMatchObject({ kind: 'propose-isr', proposal: { isr: [self] } });
    if (removal?.kind !== 'propose-isr') return;
    const version = removal.proposal.baseVersion + 1;
    leader.machine.proposalCompleted(removal.leadership, removal.proposal, { kind: 'committed', version }, 0);
    leader.fetch(2, 10, { epoch: 200 });
    expect(leader.proposal).toMatchObject({ isr: [self, member(2, 200)], added: [member(2, 200)] });
    leader.fetch(2, 10);
    expect(leader.machine.leader?.progressOf(2)?.brokerEpoch, 'the old one counts for nothing').toBe(200);
  });

  test('a rejected member is not proposed again, but others that were proposed with it are', () => {
    const leader = new Leader({ isr: [self], highWatermark: 10, end: 10 });
    leader.fetch(2, 10);
    leader.respond({ kind: 'rejected', member: member(2) });
    leader.fetch(2, 10);
    expect(leader.proposals).toBe(1);
    leader.fetch(3, 10);
    expect(leader.proposal?.added).toEqual([member(3)]);
  });
});

describe('a slow follower that has left the ISR below min.insync.replicas', () => {
  function leaderWithBacklog(): Leader {
    const leader = new Leader({ isr: [self, member(2)], rules: { minInSyncReplicas: 2 } });
    leader.append(100);
    leader.after(900);
    leader.fetch(2, 20);
    leader.after(200);
    leader.respond({ kind: 'committed', version: 8 });
    leader.fetch(2, 30);
    expect(leader.maximal).toEqual([1]);
    return leader;
  }

  test('rejoins when it has copied the backlog of that time', () => {
    const leader = leaderWithBacklog();
    leader.append(50);
    leader.fetch(2, 110);
    expect(leader.maximal).toEqual([1, 2]);
  });

  test('rejoins when it stalls, because a full disk can free only committed records', () => {
    const leader = leaderWithBacklog();
    leader.after(1_001);
    leader.fetch(2, 30);
    expect(leader.maximal).toEqual([1, 2]);
  });
});

describe('leaving the ISR', () => {
  test('a follower that has not synced yet when flush.before.ack is switched on has replica.lag.time.max.ms for it', () => {
    const leader = new Leader({ rules: { flushBeforeAck: false } });
    leader.append(10, false);
    for (const id of [2, 3]) leader.fetch(id, 20, { flushed: 10 });
    leader.machine.rulesChanged(durable, leader.nowMs);
    leader.fetch(2, 20, { flushed: 10 });
    leader.after(1_000);
    expect(leader.proposal).toBeUndefined();
    leader.after(1);
    expect(leader.proposal?.isr).toEqual([self, member(3)]);
  });

  test('a follower that has not caught up for replica.lag.time.max.ms leaves', () => {
    const leader = new Leader();
    leader.append(10);
    leader.fetch(2, 20);
    leader.after(1_001);
    expect(leader.proposal).toMatchObject({ isr: [self, member(2)], elr: [] });
  });

  test('a follower that keeps up with a constantly growing log stays (KAFKA-1546)', () => {
    const leader = new Leader();
    for (let i = 0; i < 50; i++) {
      leader.append(10);
      // The followers always report the log end offset of two fetches ago.
      for (const id of [2, 3])
        leader.fetch(id, leader.machine.logEndOffset - 5, { flushed: leader.machine.logEndOffset - 20 });
      leader.after(100);
    }
    expect(leader.proposals).toBe(0);
  });

  test('KIP-966: below min.insync.replicas, a member that leaves stays eligible', () => {
    const leader = new Leader({ rules: { minInSyncReplicas: 2 } });
    leader.append(10);
    leader.after(1_001);
    expect(leader.proposal).toMatchObject({ isr: [self], elr: [member(2), member(3)] });
    leader.respond({ kind: 'committed', version: 8 });
    expect(leader.machine.leader?.isUnderMinInSync).toBe(true);
    leader.fetch(2, 20);
    expect(leader.proposal).toMatchObject({ isr: [self, member(2)], elr: [], added: [member(2)] });
  });

  test('it must fetch to join again: an unchanged high watermark is not enough', () => {
    const leader = new Leader({ rules: { minInSyncReplicas: 2 }, highWatermark: 10 });
    leader.fetch(2, 10);
    leader.append(10);
    leader.after(1_001);
    leader.respond({ kind: 'committed', version: 8 });
    leader.after(1_001);
    expect(leader.proposals).toBe(1);
    leader.fetch(2, 10);
    expect(leader.proposal?.added).toEqual([member(2)]);
  });

  test('row 10: an earlier incarnation leaves as soon as a newer one fetches', () => {
    const leader = new Leader({ highWatermark: 10, end: 20 });
    leader.fetch(3, 0, { epoch: 200 });
    expect(leader.proposal?.isr).toEqual([self, member(2)]);
  });

  test('a follower that has lost a part of its log leaves immediately', () => {
    const leader = new Leader();
    leader.append(10);
    leader.fetch(2, 20);
    leader.fetch(3, 20);
    leader.fetch(3, 0);
    leader.after(1);
    expect(leader.proposal?.isr).toEqual([self, member(2)]);
    expect(leader.machine.highWatermark).toBe(20);
  });
});

describe('an ISR change in flight', () => {
  const isr = [self, member(2)];

  test('row 6: a member that may have been added counts until the change is committed or rejected', () => {
    const leader = new Leader({ isr, highWatermark: 10 });
    leader.fetch(2, 10);
    leader.fetch(3, 10);
    expect(leader.maximal).toEqual([1, 2, 3]);
    leader.append(10);
    leader.fetch(2, 20);
    expect(leader.machine.highWatermark).toBe(10);
    leader.respond({ kind: 'rejected', member: member(3) });
    expect(leader.maximal).toEqual([1, 2]);
    expect(leader.machine.highWatermark).toBe(20);
  });

  test('row 6: so does a member that may have been removed', () => {
    const leader = new Leader();
    leader.fetch(2, 10);
    leader.append(10);
    leader.fetch(2, 20);
    leader.after(1_001);
    expect(leader.proposal?.isr).toEqual([self, member(2)]);
    expect(leader.maximal).toEqual([1, 2, 3]);
    expect(leader.machine.highWatermark).toBe(0);
    leader.respond({ kind: 'committed', version: 8 });
    expect(leader.machine.highWatermark).toBe(20);
  });

  test('row 6: with an unknown outcome the maximal ISR stays until the version has moved', () => {
    const leader = new Leader({ isr, highWatermark: 10 });
    leader.fetch(3, 10);
    leader.respond({ kind: 'unknown' });
    expect(leader.maximal).toEqual([1, 2, 3]);
    leader.after(proposalRetryMs);
    expect(leader.proposals, 'the version has to be moved').toBe(2);
    expect(leader.proposal?.baseVersion).toBe(7);
    leader.respond({ kind: 'unknown' });
    leader.observe(stateOf([...isr, member(3)]), 8);
    expect(leader.machine.leader?.inSync.version).toBe(8);
    expect(leader.maximal).toEqual([1, 2, 3]);
  });

  test('row 24: after a conflict, nothing is proposed before the new state is seen', () => {
    const leader = new Leader({ isr, highWatermark: 10 });
    leader.fetch(3, 10);
    leader.respond({ kind: 'conflict' });
    leader.fetch(3, 10);
    leader.after(5_000);
    expect(leader.proposals).toBe(1);
    leader.observe(stateOf([self]), 8);
    expect(leader.proposal).toMatchObject({ baseVersion: 8, isr: [self, member(3)] });
  });

  test('the metadata may show its success before the response arrives', () => {
    const leader = new Leader({ isr, highWatermark: 10 });
    leader.fetch(3, 10);
    leader.observe(stateOf([...isr, member(3)]), 8);
    leader.respond({ kind: 'committed', version: 8 });
    expect(leader.effects.filter((effect) => effect.kind === 'isr-changed')).toHaveLength(1);
    expect(leader.proposals).toBe(1);
  });

  test('a replica that is no longer assigned leaves the ISR without a wait for its lag', () => {
    const leader = new Leader();
    leader.effects.push(...leader.machine.replicasChanged([1, 2], 0));
    expect(leader.proposal?.isr).toEqual([self, member(2)]);
  });

  test('a leader stops leading when a committed ISR does not include it, or its registration has ended', () => {
    const seen = new Leader();
    seen.observe(stateOf([member(2)]), 8);
    expect(seen.machine.role).toBe('idle');
    const unregistered = new Leader({ isr, highWatermark: 10 });
    unregistered.fetch(3, 10);
    unregistered.respond({ kind: 'not-registered' });
    expect(unregistered.effects.at(-1)).toEqual({ kind: 'leadership-lost' });
  });
});

describe('roles', () => {
  test('R5: an epoch is led once, and epochs do not decrease', () => {
    const { machine } = new Leader();
    const leadership = { self, replicas: [1], state: stateOf([self]), version: 9, epochStartOffset: 10 };
    expect(() => machine.lead(leadership, 0)).toThrow('R5');
    expect(() => machine.follow({ leader: 2, leaderEpoch: 5 })).toThrow('R5');
    machine.follow({ leader: 2, leaderEpoch: 6 });
    expect(() => machine.follow({ leader: 3, leaderEpoch: 5 })).toThrow('R5');
  });

  test('a former leader commits nothing because of late fetches or metadata of its leadership', () => {
    const leader = new Leader();
    leader.machine.follow({ leader: 2, leaderEpoch: 6 });
    leader.effects.length = 0;
    for (const id of [2, 3]) leader.fetch(id, 10);
    leader.observe(stateOf([self]), 8);
    expect([...leader.effects, ...leader.machine.replicasChanged([1], 0)]).toEqual([]);
    expect([leader.machine.role, leader.machine.highWatermark]).toEqual(['follower', 0]);
  });

  test('the high watermark stays between the log start and the log end (L3)', () => {
    const { machine } = new Leader();
    machine.follow({ leader: 2, leaderEpoch: 6 });
    expect(machine.logStartMoved(4)).toEqual([{ kind: 'high-watermark-advanced', highWatermark: 4 }]);
    const inverted = { logStartOffset: 5, logEndOffset: 4, writtenOffset: 4, flushedOffset: 4 };
    expect(() => machine.truncated(inverted)).toThrow('L3');
  });

  test('a follower adopts the high watermark of its leader up to its own log end (L3)', () => {
    const { machine } = new Leader();
    machine.follow({ leader: 2, leaderEpoch: 6 });
    machine.leaderResponded(50);
    expect(machine.highWatermark).toBe(10);
    machine.truncated({ logStartOffset: 0, logEndOffset: 4, writtenOffset: 4, flushedOffset: 4 });
    expect(machine.highWatermark).toBe(4);
  });
});
