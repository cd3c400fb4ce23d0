import { codeHash } from '../../../scripts/checks/code-hash.ts';
import { type Check, type CheckRecord, Suite } from '../../../scripts/checks/record.ts';
import { backupSeedsBase } from '../backup/parameters.ts';
import { queueSeedsBase } from '../queues/parameters.ts';
import { seedsThatFailed, seedsWithTransactionsThatFailed } from '../seeds.ts';
import type { RunsWithTransactions } from '../swarm/parameters.ts';

export interface SeedCheck extends Check {
  readonly id: number;
  readonly transactions: RunsWithTransactions;
}

export function hashOfRuns(): string {
  return codeHash(['tests/simulation/sweep/worker.ts', 'tests/simulation/sweep/summary.ts']);
}

/** A seed between a million and a thousand million, so that each change of the code is tested with other seeds. */
export function seedOfCode(): number {
  return 1_000_000 + (Number.parseInt(hashOfRuns().slice(0, 8), 16) % 999_000_000);
}

function seedSuite(transactions: RunsWithTransactions): Suite {
  return new Suite(`seeds with transactions in ${transactions} runs`, hashOfRuns);
}

/** Holds the `activityOf` the runs, so that a sweep that runs in parts is judged as a whole. */
export function activitySuite(transactions: RunsWithTransactions): Suite {
  return new Suite(`activity with transactions in ${transactions} runs`, hashOfRuns);
}

/**
 * A seed with a share group follows every eighth seed, and one with a backup every tenth. These are consecutive too,
 * so that all weathers occur.
 */
export function* consecutiveSeeds(
  first: number,
  count: number,
  transactions: RunsWithTransactions,
): Generator<SeedCheck, undefined> {
  const suite = seedSuite(transactions);
  for (let played = 1; played <= count; played++) {
    yield { suite, id: first + played - 1, transactions };
    if (first > queueSeedsBase) continue;
    if (played % 8 === 0) yield { suite, id: queueSeedsBase + Math.floor((first + played) / 8), transactions };
    if (played % 10 === 0) yield { suite, id: backupSeedsBase + Math.floor((first + played) / 10), transactions };
  }
}

/** The seeds of `seeds.ts`, and those that have a failure in the record. */
export function keptSeeds(record: CheckRecord): SeedCheck[] {
  return (['some', 'all'] as const).flatMap((transactions) => {
    const suite = seedSuite(transactions);
    const listed = transactions === 'some' ? seedsThatFailed : seedsWithTransactionsThatFailed;
    const seeds = new Set([...record.everFailedIn(suite).map(Number), ...listed.map(({ seed }) => seed)]);
    return Array.from(seeds, (id) => ({ suite, id, transactions }));
  });
}
