import type { Clock } from '@naru/runtime';
import type { SeededRandom } from '@naru/runtime/simulated';
import type { Leaders } from './transaction-calls.ts';

const outdatedMs = 5_000;
const outdatedShare = 0.3;

/**
 * The leaders as a client learns them from brokers with metadata of different ages. Soon after an election, some
 * lookups name the previous leader, even if an earlier lookup has named its successor (row 65).
 */
export function outdatedLeaders(world: Leaders, clock: Clock, random: SeededRandom): Leaders {
  const seen = new Map<string, { leader: number; previous: number; changedMs: number }>();
  const stateOf: Leaders['control']['stateOf'] = (topic, partition) => {
    const state = world.control.stateOf(topic, partition);
    if (state === undefined || state.leader < 0) return state;
    const [key, { leader }, nowMs] = [`${topic}-${partition}`, state, clock.monotonicMs()];
    const before = seen.get(key);
    const known = before?.leader === leader ? before : { leader, previous: before?.leader ?? leader, changedMs: nowMs };
    seen.set(key, known);
    return nowMs - known.changedMs < outdatedMs && random.chance(outdatedShare) ? { leader: known.previous } : state;
  };
  return {
    get brokerIds() {
      return world.brokerIds;
    },
    control: { stateOf },
  };
}
