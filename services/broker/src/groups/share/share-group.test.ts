import fc from 'fast-check';
import { expect, test } from 'vitest';
import { ShareGroupState, tombstone } from './group-state.ts';
import { type ShareAnswer, ShareGroup, type ShareHeartbeat, type ShareRefusal } from './share-group.ts';
import type { ShareSettings } from './share-settings.ts';
import { shareRecords } from './testing/sample-records.ts';

function setUp(partitions: Record<string, number>) {
  const find = (id: string) => (partitions[id] === undefined ? undefined : { id, partitions: partitions[id] });
  const catalog = { version: 0, isRestricted: false, names: () => [], find, nameOf: (id: string) => id };
  const group = new ShareGroup('g', () => ({ sessionTimeoutMs: 100, membersMax: 6 }) as ShareSettings, catalog);
  const send = (
    memberId: string,
    memberEpoch: number,
    fields: Partial<ShareHeartbeat> = {},
    nowMs = 0,
  ): ShareAnswer | ShareRefusal => {
    const client = { rackId: undefined, clientId: 'c', clientHost: '/h', takesAllPartitions: false };
    const request = { memberId, memberEpoch, topics: memberEpoch === 0 ? ['t'] : undefined, ...client, ...fields };
    const decision = group.heartbeat(request, nowMs);
    if (!decision.ok) return decision;
    for (const record of decision.records) group.apply(record, nowMs);
    return group.answer(request);
  };
  return { group, catalog, send };
}

test("Kafka's members cover each topic evenly, and workers receive all partitions", () => {
  const member = fc.record({ topics: fc.subarray(['t', 'u', 'missing']), takesAllPartitions: fc.boolean() });
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 9 }), fc.array(member, { maxLength: 6 }), (count, members) => {
      const { group, send } = setUp({ t: count, u: 2 });
      for (const [i, fields] of members.entries()) send(`m${i}`, 0, fields);
      const rotating = members.flatMap(({ topics, takesAllPartitions }, i) => {
        const own = group.assignmentOf(`m${i}`).find(({ topic }) => topic === 't')?.partitions ?? [];
        if (topics.includes('t') && !takesAllPartitions) return [own];
        expect(own).toHaveLength(topics.includes('t') ? count : 0);
        return [];
      });
      if (rotating.length === 0) return;
      expect(new Set(rotating.flat())).toEqual(new Set(Array(count).keys()));
      const share = count / rotating.length;
      for (const { length } of rotating) expect([Math.floor(share) || 1, Math.ceil(share)]).toContain(length);
    }),
  );
});

test('a lost response is repeated, and other epochs are fenced without a change', () => {
  const { group, send } = setUp({ t: 2 });
  expect(send('a', 0)).toMatchObject({ memberEpoch: 1, assignment: [{ partitions: [0, 1] }] });
  send('b', 0);
  for (const _ of [1, 2]) expect(send('a', 1)).toMatchObject({ memberEpoch: 2, assignment: [{ partitions: [0] }] });
  expect(send('a', 2)).toEqual({ ok: true, memberEpoch: 2, assignment: undefined });
  expect(send('b', -1)).toMatchObject({ memberEpoch: -1 });
  expect(send('a', 2)).toMatchObject({ memberEpoch: 3, assignment: [{ partitions: [0, 1] }] });
  for (const epoch of [1, 4]) expect(send('a', epoch, { topics: [] })).toMatchObject({ error: 'FENCED_MEMBER_EPOCH' });
  expect(send('b', 2)).toMatchObject({ error: 'UNKNOWN_MEMBER_ID' });
  expect(group.epoch).toBe(3);
});

test('only a change of a subscribed topic starts an epoch', () => {
  const partitions: Record<string, number> = {};
  const { catalog, send } = setUp(partitions);
  expect(send('a', 0)).toMatchObject({ memberEpoch: 1, assignment: [] });
  const after = (change: object, epoch: number) => {
    Object.assign(partitions, change);
    catalog.version++;
    return send('a', epoch);
  };
  expect(after({ u: 1 }, 1)).toMatchObject({ memberEpoch: 1 });
  expect(after({ t: 1 }, 1)).toMatchObject({ memberEpoch: 2, assignment: [{ partitions: [0] }] });
  expect(after({ t: 2 }, 2)).toMatchObject({ memberEpoch: 3, assignment: [{ partitions: [0, 1] }] });
});

test('a full group admits only its members, and a removal is repeated until it is written', () => {
  const { group, send } = setUp({ t: 1 });
  for (const id of 'abcdef') send(id, 0);
  expect(send('g', 0)).toMatchObject({ error: 'GROUP_MAX_SIZE_REACHED' });
  expect(group.tick(99)).toEqual([]);
  expect(group.tick(100)).toHaveLength(7);
  expect(send('a', 0, {}, 1_050).ok).toBe(true);
  for (const record of group.tick(1_100)) group.apply(record, 1_100);
  expect([...group.state.members.keys()]).toEqual(['a']);
});

test('records load in any order, and an interrupted deletion leaves no head without its slots', () => {
  fc.assert(
    fc.property(fc.shuffledSubarray([...shareRecords], { minLength: shareRecords.length }), (records) => {
      const state = new ShareGroupState();
      for (const record of records) state.apply(record);
      expect(new Set(state.records('g'))).toEqual(new Set(shareRecords));
      for (const record of state.records('g')) {
        state.apply(tombstone(record));
        expect(state.partitions.filter(({ head, slots }) => head !== null && slots.size === 0)).toEqual([]);
      }
      expect(state.isBlank).toBe(true);
    }),
  );
});
