import { describe, expect, test } from 'vitest';
import { seedsThatFailed, seedsWithTransactionsThatFailed } from './seeds.ts';
import { drawParameters } from './swarm/parameters.ts';
import { runSeed } from './swarm/run.ts';

describe.each([
  ['some', seedsThatFailed],
  ['all', seedsWithTransactionsThatFailed],
] as const)('seeds that once failed violate no invariant: npm run sim -- --transactions %s', (transactions, kept) => {
  test.each(kept)('--seed $seed', { timeout: 300_000 }, async ({ seed }) => {
    const { violation } = await runSeed(drawParameters(seed, transactions));
    expect(violation?.message).toBeUndefined();
  });
});
