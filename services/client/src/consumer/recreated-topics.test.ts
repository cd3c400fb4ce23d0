import { expect, test } from 'vitest';
import type { Cluster } from '../cluster/cluster.ts';
import { CommitFailedError } from '../errors.ts';
import { PartitionState } from './partition-state.ts';
import { commitCheck, followTopic } from './recreated-topics.ts';

/** A partition that has been read up to offset 10 in the topic with the id `first`. */
function setUp() {
  const state = new PartitionState('t', 0);
  const parts = { begin: () => state.seek(0), firstUnprocessed: () => undefined, drop() {}, loadCommitted() {} };
  const see = (topicId: string): void => {
    const cluster = { metadata: { image: { topics: new Map([['t', { topicId }]]) } }, logger: { warn() {} } };
    followTopic(cluster as unknown as Cluster, state, parts);
  };
  const readTo = (offset: number): void => {
    state.seek(offset, 0);
    state.source = 'leader';
  };
  see('first');
  readTo(10);
  return { state, see, readTo };
}

test('metadata that is out of date for a moment neither repeats nor skips records', () => {
  const { state, see } = setUp();
  see('outdated');
  see('first');
  expect([state.topicId, state.position, state.positionEpoch]).toEqual(['first', 10, 0]);
});

test('a commit that was requested before the topic was replaced fails, however far the new topic was read', () => {
  const { state, see, readTo } = setUp();
  const check = commitCheck({ find: () => state }, [{ topic: 't', partition: 0, offset: 10 }]);
  check();
  see('second');
  readTo(20);
  expect(check).toThrow(CommitFailedError);
});
