import type { Workers } from '@naru/runtime/workers';
import { beforeEach, describe, expect, test } from 'vitest';
import { CostlyPatterns } from '../coordinator/costly-patterns.ts';
import type { ConsumerGroupRecord } from '../records/group-record.ts';
import type { MemberHeartbeat, ServerAssignedGroupSettings } from './group-types.ts';
import { noPartitions, type PartitionSet } from './partition-set.ts';
import { PatternMatches } from './pattern-matches.ts';
import { ServerAssignedGroup } from './server-assigned-group.ts';
import { topicPattern } from './topic-pattern.ts';

const settings: ServerAssignedGroupSettings = {
  sessionTimeoutMs: 45_000,
  heartbeatIntervalMs: 5_000,
  membersMax: 10,
  assignors: ['uniform'],
  migrationPolicy: 'bidirectional',
};
const topics = ['orders', 'orders.audit'];
/** The topics that each user is authorized to describe. */
const rights = new Map<string, readonly string[]>();
const catalog = {
  version: 1,
  isRestricted: true,
  names: () => topics,
  find: (name: string) => (topics.includes(name) ? { id: name, partitions: 2 } : undefined),
  nameOf: (id: string) => id,
};

function setRights(all: Readonly<Record<string, readonly string[]>>): void {
  for (const [user, visible] of Object.entries(all)) rights.set(user, visible);
  catalog.version++;
}

/** A group whose records are applied immediately. Members are named after their users. */
class Members {
  group = new ServerAssignedGroup('g', settings, catalog);
  readonly #log: ConsumerGroupRecord[] = [];
  readonly #held = new Map<string, { readonly epoch: number; readonly owned: PartitionSet }>();

  /** Another coordinator takes over. */
  failOver(): void {
    this.group = ServerAssignedGroup.restore('g', this.#log, settings, catalog, 0);
  }

  /** All members send heartbeats until nothing changes any more. */
  settle(...users: readonly string[]): Readonly<Record<string, readonly string[]>> {
    for (let round = 0; round < 5; round++) for (const user of users) this.beat(user);
    return Object.fromEntries(users.map((user) => [user, [...(this.#held.get(user)?.owned ?? [])].sort()]));
  }

  beat(user: string): void {
    const { epoch, owned } = this.#held.get(user) ?? { epoch: 0, owned: noPartitions };
    const request: MemberHeartbeat = {
      memberId: user,
      memberEpoch: epoch,
      instanceId: '',
      rackId: undefined,
      rebalanceTimeoutMs: 20_000,
      topics: undefined,
      topicPattern: 'orders.*',
      assignor: undefined,
      owned,
      sequence: 0,
      clientId: user,
      clientHost: '/h',
      view: { name: user, shows: (topic) => rights.get(user)?.includes(topic) === true },
    };
    const decision = this.group.heartbeat(request, 0);
    if (!decision.ok) throw new Error(decision.error);
    this.group.apply(decision.records, 0);
    this.#log.push(...decision.records);
    const { memberEpoch, assignment } = decision.answer;
    this.#held.set(user, { epoch: memberEpoch, owned: assignment ?? owned });
  }
}

const orders = ['orders/0', 'orders/1'];
const audit = ['orders.audit/0', 'orders.audit/1'];
let members: Members;

beforeEach(() => {
  members = new Members();
  setRights({ alice: ['orders'], boss: topics });
});

describe('a pattern', () => {
  test('that an earlier release has stored keeps its topics, although it exceeds the limit for requests', async () => {
    const subscribedTopicRegex = `(?i)[${'a-\ufffd'.repeat(8)}]+`;
    expect(topicPattern(subscribedTopicRegex)).toBeUndefined();
    const workers: Workers = { run: async (task, input) => task.run(input, []) };
    const pattern = new PatternMatches(subscribedTopicRegex, catalog);
    await new CostlyPatterns(workers).update(pattern);
    expect(pattern.topics).toEqual(['orders']);
  });

  test('is tested only against new topics, and loses deleted ones', () => {
    const own = { ...catalog, names: () => ['a1', 'a2', 'b'] };
    const pattern = new PatternMatches('a.', own);
    Array.from(pattern.update());
    Object.assign(own, { version: own.version + 1, names: () => ['a2', 'b', 'a3'] });
    expect([Array.from(pattern.update()).length, pattern.topics]).toEqual([1, ['a2', 'a3']]);
  });

  test('matches only topics that the member may see', () => {
    expect(members.settle('alice')).toEqual({ alice: orders });
    const { alice = [], boss = [] } = members.settle('alice', 'boss');
    expect(alice.every((partition) => orders.includes(partition))).toBe(true);
    expect([...alice, ...boss].sort()).toEqual([...audit, ...orders]);
  });

  test('follows permission changes while the group runs, although others have the same topics', () => {
    members.settle('alice', 'boss');
    setRights({ alice: [] });
    expect(members.settle('alice', 'boss')).toEqual({ alice: [], boss: [...audit, ...orders] });
    setRights({ alice: topics });
    expect(members.settle('alice', 'boss').alice).toHaveLength(2);
    setRights({ alice: [], boss: [] });
    expect(members.settle('alice', 'boss')).toEqual({ alice: [], boss: [] });
  });

  test('does not show more, or start a rebalance, when another coordinator takes over', () => {
    const before = members.settle('alice', 'boss');
    const { epoch } = members.group.state;
    members.failOver();
    expect(members.settle('boss', 'alice')).toEqual(before);
    expect(members.group.state.epoch).toBe(epoch);
    members.failOver();
    // The new member starts a rebalance before the coordinator knows the permissions of the other members.
    members.beat('guest');
    const { alice = [] } = members.settle('alice', 'boss', 'guest');
    expect(alice.every((partition) => orders.includes(partition))).toBe(true);
  });
});
