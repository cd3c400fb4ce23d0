import { codeHash } from '../../../scripts/checks/code-hash.ts';
import { type Check, type CheckRecord, Suite } from '../../../scripts/checks/record.ts';
import { argumentsOf, type Case, type Situation } from './cases.ts';
import { keptCases } from './kept-cases.ts';
import type { DamageCases } from './play.ts';

export interface DamageCheck extends Check {
  readonly case: Case;
  /** The case has never failed, and changes nothing or produces the same disk as another case. */
  readonly isRedundant: boolean;
}

/** The arguments of the cases that have a failure in the record, and of the kept cases. */
export function pastFailures(suites: Iterable<Suite>, record: CheckRecord): string[] {
  return [...[...suites].flatMap((suite) => record.everFailedIn(suite)), ...keptCases.map(argumentsOf)];
}

/** The code determines the cases of a situation and their order, so the record identifies a case by its position. */
export async function damageChecks(
  player: DamageCases,
  situations: readonly Situation[],
  record: CheckRecord,
): Promise<DamageCheck[]> {
  const hash = (): string => codeHash(['tests/simulation/damage/worker.ts']);
  const suites = situations.map((each) => [each, new Suite(`damage ${Object.values(each).join(' ')}`, hash)] as const);
  const checks: DamageCheck[] = [];
  for (const [situation, suite] of suites) {
    const { cases, skipped } = await player.list(situation);
    const failures = new Set(pastFailures([suite], record));
    for (const [id, each] of [...cases, ...skipped].entries())
      checks.push({ suite, id, case: each, isRedundant: id >= cases.length && !failures.has(argumentsOf(each)) });
  }
  return checks;
}
