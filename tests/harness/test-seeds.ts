import { randomInt } from 'node:crypto';

/**
 * The seeds of a test that generates its faults. A gate runs the `fixed` ones. A search runs consecutive seeds instead:
 * `NARU_TEST_SEED` is the first, and `NARU_SEEDS` is their number.
 */
export function testSeeds(fixed: readonly number[], countVariable = 'NARU_SEEDS'): readonly number[] {
  const { NARU_TEST_SEED: asked, [countVariable]: count } = process.env;
  if (asked === undefined && count === undefined) return fixed;
  const first = asked === 'random' ? randomInt(1e9) : Number(asked ?? 1);
  return Array.from({ length: Number(count ?? fixed.length) }, (_, index) => first + index);
}
