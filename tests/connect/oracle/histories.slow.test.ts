import { it } from 'vitest';
import { installTimeoutMs } from '../harness/programs.ts';
import { expectNoFault, outcomesOf, seedsFrom } from './histories-suite.ts';

it('histories end in equal tables or in an error, and reveal no secret', {
  timeout: installTimeoutMs,
}, async (test) => {
  expectNoFault(await outcomesOf(test, 15, seedsFrom(1, 12)), 0.5);
});
