import type { Runtime } from '../runtime.ts';
import { nodeClock } from './clock.ts';
import { nodeNetwork, resolveAhead } from './network.ts';
import { nodeRandom } from './random.ts';
import { nodeTimers } from './timers.ts';

/**
 * The runtime of a process without a disk and stores. They are omitted because they import LevelDB, which the SDK's
 * package does not contain and which bundlers would try to resolve.
 */
export function createClientRuntime(): Runtime {
  return {
    clock: nodeClock,
    timers: nodeTimers,
    random: nodeRandom,
    network: nodeNetwork,
    resolveAhead,
    get disk(): never {
      throw new Error('a client has no disk');
    },
    get stores(): never {
      throw new Error('a client has no stores');
    },
  };
}
