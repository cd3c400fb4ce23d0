import { it } from 'vitest';
import { installTimeoutMs } from '../harness/programs.ts';
import { expectNoFault, outcomesOf } from './histories-suite.ts';

/** They have both sources, three converters, partitions, migrations, concurrent writers and a hidden column. */
const seeds = [6, 9, 10, 12];

it('a few histories end in equal tables, and reveal no secret', { timeout: installTimeoutMs }, async (test) => {
  expectNoFault(await outcomesOf(test, 15, seeds), 1);
});
