import { errorCodes } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { expect, test } from 'vitest';
import { type FetchPlan, IncrementalFetch } from './incremental-fetch.ts';

function position(partition: number, topicId = 'id'): broker.PartitionFetch {
  return { topic: 't', topicId, partition, fetchOffset: 0, currentLeaderEpoch: 0, lastFetchedEpoch: -1, maxBytes: 1 };
}

const all = Array.from({ length: 20 }, (_, partition) => position(partition));

function plan(session: IncrementalFetch, positions: readonly broker.PartitionFetch[]): FetchPlan {
  return session.plan(new Map(positions.map((one) => [`t/${one.partition}`, one])));
}

function opened(): IncrementalFetch {
  const session = new IncrementalFetch();
  expect(plan(session, all)).toEqual({ sessionId: 0, sessionEpoch: 0, listed: all, forgotten: [] });
  session.onResponse({ errorCode: 0, sessionId: 9 });
  return session;
}

test('a few partitions are fetched without a session', () => {
  expect(plan(new IncrementalFetch(), all.slice(0, 3)).sessionEpoch).toBe(-1);
});

test('a request in a session lists only the changes', () => {
  const moved = { ...position(1), fetchOffset: 5 };
  const next = plan(opened(), [moved, ...all.slice(2)]);
  expect(next).toEqual({ sessionId: 9, sessionEpoch: 1, listed: [moved], forgotten: [all[0]] });
});

test.each([errorCodes.NONE, errorCodes.FETCH_SESSION_ID_NOT_FOUND])(
  'a session that ends with code %i is replaced',
  (errorCode) => {
    const session = opened();
    plan(session, all);
    session.onResponse({ errorCode, sessionId: 0 });
    expect(plan(session, all)).toMatchObject({ sessionEpoch: 0, listed: all });
  },
);

test('a re-created topic replaces the session', () => {
  const listed = [position(0, 'other'), ...all.slice(1)];
  expect(plan(opened(), listed)).toEqual({ sessionId: 9, sessionEpoch: 0, listed, forgotten: [] });
});
