import { describe, expect, test } from 'vitest';
import { InvariantViolation } from './checkers.ts';
import {
  forgetsItsVote,
  leaderCountsItselfBeforeSync,
  promisesBeforeSync,
  type Rules,
  readsWithoutQuorum,
  soundRules,
} from './rules.ts';
import { Simulation } from './simulation.ts';

const seeds = Number(process.env.RAFT_SEEDS ?? 60);
const firstSeed = Number(process.env.RAFT_FIRST_SEED ?? 1);

function runSeed(seed: number, rules: Rules) {
  const size = seed % 2 === 0 ? 3 : 5;
  return new Simulation({ seed, size, steps: 4_000, rules, changesMembers: seed % 3 === 0 }).run();
}

describe('Z1–Z6, Z15, row 28 with lost, duplicated and reordered messages, crashes and membership changes', () => {
  test(`${seeds} seeds keep every invariant, and each kind of event occurs`, () => {
    const total = { committed: 0, terms: 0, reads: 0, snapshotsInstalled: 0, crashes: 0, configurations: 0 };
    for (let seed = firstSeed; seed < firstSeed + seeds; seed += 1) {
      try {
        const report = runSeed(seed, soundRules);
        for (const key of Object.keys(total) as (keyof typeof total)[]) total[key] += report[key];
      } catch (error) {
        throw new Error(`seed ${seed}: ${error instanceof Error ? error.message : error}`, { cause: error });
      }
    }
    expect(total.committed).toBeGreaterThan(seeds * 20);
    expect(total.terms).toBeGreaterThan(seeds * 3);
    expect(total.reads).toBeGreaterThan(seeds);
    expect(total.snapshotsInstalled).toBeGreaterThan(seeds / 10);
    expect(total.crashes).toBeGreaterThan(seeds * 5);
    expect(total.configurations).toBeGreaterThan(seeds / 10);
  });

  test('the same seed gives the same run', () => {
    expect(runSeed(7, soundRules)).toEqual(runSeed(7, soundRules));
  });
});

describe('row 70: one node at a time restarts with an older copy of its disk', () => {
  const run = (seed: number, olderDisks: 'recovered' | 'trusted') => {
    const options = { seed, size: seed % 4 === 0 ? 5 : 3, steps: 6_000, changesMembers: seed % 3 === 0 } as const;
    return new Simulation({ ...options, rules: soundRules, olderDisks }).run();
  };

  test(`${seeds} seeds keep every invariant and converge`, () => {
    let rollbacks = 0;
    for (let seed = firstSeed; seed < firstSeed + seeds; seed += 1) {
      expect(() => (rollbacks += run(seed, 'recovered').rollbacks), `seed ${seed}`).not.toThrow();
    }
    expect(rollbacks).toBeGreaterThan(seeds * 2);
  });

  test('nodes that rely on their disks break an invariant', () => {
    expect(() => {
      for (let seed = 1; seed <= 60; seed += 1) run(seed, 'trusted');
    }).toThrow(/Z\d|committed entry/);
  });
});

test(`row 70: a node is replaced while its old process runs: ${seeds} seeds keep every invariant and converge`, () => {
  let replacements = 0;
  for (let seed = firstSeed; seed < firstSeed + seeds; seed += 1) {
    const options = { seed, size: seed % 4 === 0 ? 5 : 3, steps: 8_000, changesMembers: seed % 3 === 0 } as const;
    const run = () => new Simulation({ ...options, rules: soundRules, replacesNode: true }).run();
    expect(() => (replacements += run().replacements), `seed ${seed}`).not.toThrow();
  }
  expect(replacements).toBeGreaterThan(seeds);
});

describe('the checkers detect a node that breaks a rule', () => {
  for (const rules of [leaderCountsItselfBeforeSync, promisesBeforeSync, forgetsItsVote, readsWithoutQuorum]) {
    test(rules.name, () => {
      expect(firstDetection(rules)).toBeDefined();
    });
  }
});

function firstDetection(rules: Rules): number | undefined {
  for (let seed = 1; seed <= 300; seed += 1) {
    try {
      runSeed(seed, rules);
    } catch (error) {
      const assertion = error instanceof Error && error.name === 'AssertionError';
      if (process.env.RAFT_VERBOSE) console.log(rules.name, seed, String(error));
      if (error instanceof InvariantViolation || assertion) return seed;
      // A node that has lost acknowledged entries may never catch up, which is not yet a violation.
      if (!String(error).includes('no convergence')) throw error;
    }
  }
  return undefined;
}
