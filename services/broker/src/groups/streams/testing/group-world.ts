import assert from 'node:assert/strict';
import type { Steps } from '@naru/runtime';
import { decodeRecord, encodeRecord } from '../../records/group-record.ts';
import type { StreamsGroupRecord } from '../../records/streams-group-records.ts';
import type { StreamsHeartbeat } from '../group-types.ts';
import { StreamsGroup } from '../streams-group.ts';
import { inRole, noTasks, roleOf, type TaskSet } from '../task-set.ts';
import { internal, topologyOf } from './topologies.ts';

/** A thread of the application. Two threads share a process. */
interface Thread {
  readonly id: string;
  readonly processId: string;
  epoch: number;
  /** The last assignment that the thread received. */
  target: TaskSet;
  /** The thread opens tasks immediately and closes them late, which is the worst case for a handover. */
  open: TaskSet;
  /** For each active task, the epoch that a transaction may have noted when the task was opened. */
  readonly openedIn: Map<string, number>;
  readonly sent: StreamsHeartbeat[];
}

/** `kept`: the coordinator fails, and the log keeps only this many records of the write. */
export type Fate = 'answered' | 'answer-lost' | { readonly kept: number };

const topology = topologyOf(
  { sourceTopics: ['plain'] },
  { sourceTopics: ['table'], stateChangelogTopics: [internal('log')] },
);

/** A streams group, its compacted log, and members that know only the responses they received. */
export class GroupWorld {
  readonly threads = new Map<number, Thread>();
  readonly topics = new Map([
    ['plain', 3],
    ['table', 4],
    ['log', 4],
  ]);
  readonly settings = {
    sessionTimeoutMs: 1_000,
    heartbeatIntervalMs: 100,
    initialRebalanceDelayMs: 50,
    membersMax: 100,
    smallGroupMembersMax: 100,
    standbyReplicas: 1,
  };
  readonly #catalog = {
    version: 0,
    find: (id: string) => (this.topics.has(id) ? { id, partitions: this.topics.get(id) ?? 0 } : undefined),
  };
  readonly #log = new Map<string, ReturnType<typeof encodeRecord>>();
  #nowMs = 0;
  #started = 0;
  #assignment: Steps<readonly StreamsGroupRecord[]> | undefined;
  group = this.#loaded();

  heartbeat(slot: number, fate: Fate): void {
    const thread = this.threads.get(slot) ?? this.#start(slot);
    const request = requestOf(thread);
    thread.sent.push(request);
    const isMember = this.#isMember(thread);
    const decision = this.group.heartbeat(request, this.#nowMs);
    if (!decision.ok) {
      assert(!isMember, `${thread.id} got ${decision.error} without a reason`);
      this.threads.delete(slot);
      return;
    }
    this.#write(decision.records, fate);
    if (fate !== 'answered') return;
    thread.epoch = decision.answer.memberEpoch;
    thread.target = decision.answer.assignment ?? thread.target;
    const kept = [...thread.open].filter((key) => !thread.target.has(inRole('active', key)));
    for (const key of thread.target) if (!thread.open.has(key)) thread.openedIn.set(key, thread.epoch);
    thread.open = new Set([...kept, ...thread.target]);
  }

  /** An earlier heartbeat arrives again. No member waits for its response. */
  repeat(slot: number, age: number): void {
    const request = this.threads.get(slot)?.sent.at(-2 - age);
    const decision = request && this.group.heartbeat(request, this.#nowMs);
    if (decision?.ok) this.#write(decision.records, 'answer-lost');
  }

  closeRevoked(slot: number): void {
    const thread = this.threads.get(slot);
    if (thread !== undefined) thread.open = thread.target;
  }

  leave(slot: number, fate: Fate): void {
    const thread = this.threads.get(slot);
    const decision = thread && this.group.heartbeat({ ...requestOf(thread), memberEpoch: -1 }, this.#nowMs);
    this.threads.delete(slot);
    if (decision?.ok) this.#write(decision.records, fate);
  }

  /** 0 deletes the topic. */
  setPartitions(topic: string, partitions: number): void {
    if (partitions === 0) this.topics.delete(topic);
    else this.topics.set(topic, partitions);
    this.#catalog.version++;
  }

  /** Continues the assignment of a large group. */
  assign(steps: number, fate: Fate): void {
    if (this.group.needsAssignment) this.#assignment ??= this.group.assign();
    for (let left = steps; left > 0 && this.#assignment !== undefined; left--) {
      const step = this.#assignment.next();
      if (!step.done) continue;
      this.#assignment = undefined;
      this.#write(step.value, fate);
    }
  }

  pass(ms: number, fate: Fate): void {
    this.#nowMs += ms;
    if (this.group.nextDeadlineMs <= this.#nowMs) this.#write(this.group.tick(this.#nowMs), fate);
  }

  /** Throws unless each task has one owner and only that owner can commit for the task. */
  check(): void {
    const threads = [...this.threads.values()];
    const claims = threads
      .filter((one) => this.#isMember(one))
      .flatMap(({ open, processId }) => [
        ...[...open].filter((key) => roleOf(key) === 'active'),
        ...[...open].map((key) => `${inRole('active', key)} in ${processId}`),
      ]);
    assert.deepEqual(claims, [...new Set(claims)], 'a task is open twice');
    for (const thread of threads) {
      for (const key of [...thread.open].filter((one) => roleOf(one) === 'active')) {
        const read = [{ topic: key.includes(':0/') ? 'plain' : 'table', partition: Number(key.split('/')[1]) }];
        const mayCommit = ({ id }: Thread, generation: number): boolean =>
          this.group.checkCommit({ memberId: id, instanceId: '', generation }, read) === undefined;
        assert.equal(mayCommit(thread, thread.openedIn.get(key) ?? 0), this.#isMember(thread), `${thread.id}, ${key}`);
        if (!this.#isMember(thread)) continue;
        assert(!threads.some((other) => other !== thread && mayCommit(other, other.epoch)), `two commit for ${key}`);
      }
    }
  }

  /** A removed thread still runs its tasks until its next heartbeat. */
  #isMember({ id, epoch }: Thread): boolean {
    return epoch === 0 || (this.group.state.members.get(id)?.current.epoch ?? 0) > 0;
  }

  #start(slot: number): Thread {
    const names = { id: `m${++this.#started}`, processId: `p${slot >> 1}` };
    const thread = { ...names, epoch: 0, target: noTasks, open: noTasks, openedIn: new Map(), sent: [] };
    this.threads.set(slot, thread);
    return thread;
  }

  #write(all: readonly StreamsGroupRecord[], fate: Fate): void {
    const records = typeof fate === 'string' ? all : all.slice(0, fate.kept);
    if (records.length > 0) this.group.apply(records, this.#nowMs);
    for (const bytes of records.map(encodeRecord)) {
      const key = Buffer.from(bytes.key).toString('hex');
      this.#log.delete(key);
      if (bytes.value !== null) this.#log.set(key, bytes);
    }
    // A delayed join of a removed member would add the member again until its session expires, as in Kafka.
    for (const thread of this.threads.values()) if (!this.#isMember(thread)) thread.sent.fill(requestOf(thread));
    if (typeof fate === 'string') return;
    const next = this.#loaded();
    assert.deepEqual(next.state.members, this.group.state.members, 'the compacted log has other members');
    assert.deepEqual({ ...next.state }, { ...this.group.state }, 'the compacted log has other epochs');
    this.group = next;
    this.#assignment = undefined;
    // Requests end with their coordinator.
    for (const { sent } of this.threads.values()) sent.length = 0;
  }

  #loaded(): StreamsGroup {
    const group = new StreamsGroup('app', () => this.settings, this.#catalog);
    const records = [...this.#log.values()].map(({ key, value }) => decodeRecord(key, value) as StreamsGroupRecord);
    group.apply(records, this.#nowMs);
    return group;
  }
}

function requestOf({ id, processId, epoch, open, sent }: Thread): StreamsHeartbeat {
  return {
    memberId: id,
    memberEpoch: epoch,
    processId,
    topology: epoch === 0 ? topology : undefined,
    owned: open,
    sequence: sent.length + 1,
    rebalanceTimeoutMs: 700,
    clientId: 'test',
    clientHost: '/host',
    endpointInformationEpoch: 0,
    shutdownApplication: false,
  };
}
