import { describe, expect, test } from 'vitest';
import { create } from '../../metadata/partition-change.ts';
import { LeaderState } from './leader-state.ts';

const log = { logEndOffset: 20, writtenOffset: 20, flushedOffset: 20 };
const member = (brokerId: number) => ({ brokerId, brokerEpoch: 1 });

/** Broker 1 is alone in the ISR. Its last batches, from offset 10 to 20, have epoch 3. */
function leaderIn(leaderEpoch: number, followerEnds: readonly number[]): LeaderState {
  const replicas = [1, 2, 3];
  const state = create({ leader: 1, leaderEpoch, isr: [member(1)], elr: [member(2)], controllerEpoch: 1 });
  const history = { epochStartOffset: 20, lastBatchEpoch: 3, lastBatchEpochStart: 10 };
  const rules = { minInSyncReplicas: 2, lagTimeMaxMs: 1_000, flushBeforeAck: true };
  const registrations = new Map(replicas.map((id) => [id, 1]));
  const leader = new LeaderState({ self: member(1), replicas, state, version: 0, ...history }, rules, registrations, 0);
  for (const [index, end] of followerEnds.entries())
    leader.followerFetched({ ...member(index + 2), fetchOffset: end, flushedOffset: end }, log, 0);
  return leader;
}

describe('a leader whose followers cannot catch up', () => {
  test.each([
    [[17, 15], 15],
    [[17], undefined],
    [[17, 10], undefined],
  ])('with followers at %j commits up to %s', (ends, expected) => {
    expect(leaderIn(4, ends).committableOffset(log)).toBe(expected);
  });

  test('does not count a follower that has restarted since its fetch', () => {
    const leader = leaderIn(4, [17, 15]);
    leader.setRegistrations(new Map([1, 2, 3].map((id) => [id, id === 3 ? 2 : 1])));
    expect(leader.committableOffset(log)).toBeUndefined();
  });

  test('row 81: first records the epochs after its last batch as abandoned', () => {
    const leader = leaderIn(6, [17, 15]);
    expect(leader.committableOffset(log)).toBeUndefined();
    expect(leader.proposeIsr(log, 0, 0)).toMatchObject({ isr: [member(1)], elr: [member(2)], abandoned: [4, 5] });
    leader.stateObserved({ ...leader.leadership.state, abandonedEpochs: [4, 5] }, 1);
    expect(leader.committableOffset(log)).toBe(15);
  });
});
