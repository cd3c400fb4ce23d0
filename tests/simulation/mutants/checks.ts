import { codeHash, hashOf } from '../../../scripts/checks/code-hash.ts';
import { type Check, Suite } from '../../../scripts/checks/record.ts';
import { hashOfRuns } from '../sweep/checks.ts';
import type { Mutant } from './mutant.ts';
import { mutantNamed } from './mutants.ts';

/** The check passes when the mutant is found. The numbers in its suite are the seeds that did not find it. */
export interface MutantCheck extends Check {
  readonly mutant: Mutant;
}

const testRunner = ['tests/simulation/mutants/failed-test.ts', 'scripts/test-seed.ts', 'scripts/test-poison.ts'];

/** Each mutant has its own hash, so its result survives changes to the code that its test does not execute. */
export function mutantCheck(mutant: Mutant): MutantCheck {
  const { name, test, coveredBy } = mutant;
  const injected = coveredBy === undefined ? [mutant] : [mutant, mutantNamed(coveredBy.mutant)];
  const hash = (): string =>
    hashOf([
      ...injected.flatMap(({ file, line, wrong }) => [file, line, wrong]),
      test === undefined ? hashOfRuns() : codeHash([test, coveredBy?.test ?? test, ...testRunner]),
    ]);
  return { suite: new Suite('mutant', hash), id: name, mutant };
}
