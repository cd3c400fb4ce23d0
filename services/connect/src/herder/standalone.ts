import { memoryLog } from '../storage/state-log.ts';
import type { Assignment } from './assignor.ts';
import type { Backing, HerderBasics } from './parts.ts';

export function standaloneBacking({ config, status, changes }: HerderBasics): Backing {
  const { signal } = new AbortController();
  return {
    configLog: memoryLog(config, changes.notify),
    statusLog: memoryLog(status, changes.notify),
    group: {
      isRebalancing: false,
      isLost: () => false,
      session: () => signal,
      join: async (self, assign) => ({ ...((await assign([self]))[0] as Assignment), isLeader: true, generation: 0 }),
    },
  };
}
