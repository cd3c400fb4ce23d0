import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { filesOf } from '../../../scripts/ci/imports.ts';
import { backupSeedsBase } from '../backup/parameters.ts';
import { queueSeedsBase } from '../queues/parameters.ts';
import {
  procedureSeedsBase,
  type RunsWithTransactions,
  reminderSeedsBase,
  slowSeedsBase,
} from '../swarm/parameters.ts';
import type { SeedTask } from './workers.ts';

/** A seed between a million and a thousand million, so that each change of the code is tested with other seeds. */
export function seedOfCode(): number {
  const code = Buffer.concat(filesOf(['tests/simulation/sweep/worker.ts']).map((file) => readFileSync(file)));
  return 1_000_000 + (hash('sha256', code, 'buffer').readUInt32BE() % 999_000_000);
}

/**
 * A seed with slow hosts follows every sixth seed, one with procedures every fourth, one with a share group every
 * eighth, one with a backup every tenth, and one with scheduled records every twelfth. These are consecutive too, so
 * that all weathers occur.
 */
export function* consecutiveSeeds(
  first: number,
  count: number,
  transactions: RunsWithTransactions,
): Generator<SeedTask, undefined> {
  for (let played = 1; played <= count; played++) {
    yield { id: first + played - 1, transactions };
    if (first > queueSeedsBase) continue;
    if (played % 6 === 0) yield { id: slowSeedsBase + Math.floor((first + played) / 6), transactions };
    if (played % 4 === 0) yield { id: procedureSeedsBase + Math.floor((first + played) / 4), transactions };
    if (played % 8 === 0) yield { id: queueSeedsBase + Math.floor((first + played) / 8), transactions };
    if (played % 10 === 0) yield { id: backupSeedsBase + Math.floor((first + played) / 10), transactions };
    if (played % 12 === 0) yield { id: reminderSeedsBase + Math.floor((first + played) / 12), transactions };
  }
}
