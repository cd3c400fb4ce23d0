import { topologyOf } from './build.ts';
import { hasDefinition, resultsByDefinition, suppressesAggregate } from './definitions.ts';
import { type Case, closed, closingKey, emitsOnce, operatorsOf, type Plan, typeOf } from './plan.ts';
import { type Output, run, type Schedule } from './run.ts';

/** The first schedule judges the others where there is no definition. */
export const schedules = {
  'without a cache': { isCaching: false, interruptionOf: () => undefined },
  'as a backlog': {
    isCaching: true,
    interruptionOf: ({ key, interruption }) => (key === closingKey ? interruption : undefined),
  },
  'with commits and restarts': { isCaching: true, interruptionOf: ({ interruption }) => interruption },
} satisfies Record<string, Schedule>;

export interface Failure {
  /** Shrinking preserves the kind. */
  readonly kind: string;
  readonly detail: string;
}

export function check(given: Case): Failure | undefined {
  const suppressions = operatorsOf(given.plan).filter((one) => one.op === 'suppress');
  if (suppressions.every(suppressesAggregate)) return compare(given, hasDefinition(given));
  // The definitions do not say when these suppressions emit, but only a time limit may let the cache decide that.
  const hasTimeLimit = suppressions.some(({ after }) => after !== undefined);
  return compare(closed(given), hasDefinition(given)) ?? (hasTimeLimit ? undefined : compare(given, false));
}

/** Runs a case under every schedule. */
function compare(given: Case, isDefined: boolean): Failure | undefined {
  const { plan, inputs } = given;
  let expected = isDefined ? comparable(resultsByDefinition(given)) : undefined;
  try {
    const topology = topologyOf(given);
    for (const [name, schedule] of Object.entries(schedules)) {
      const outputs = run(topology, inputs, schedule);
      const repeated = outputs.find(({ key }, i) => emitsOnce(plan) && outputs.findIndex((one) => one.key === key) < i);
      if (repeated !== undefined) return { kind: `a final result is repeated ${name}`, detail: repeated.key };
      const results = resultsOf(plan, outputs);
      expected ??= results;
      const detail = differenceOf(expected, results);
      const judge = isDefined ? 'the definition' : 'those without a cache';
      if (detail !== undefined) return { kind: `the results ${name} differ from ${judge}`, detail };
    }
  } catch (error) {
    return { kind: `a ${(error as Error).name} is thrown`, detail: String((error as Error).stack) };
  }
  return undefined;
}

/** Returns all records of a stream, or the last value of each row of a table. */
export function resultsOf(plan: Plan, outputs: readonly Output[]): string[] {
  if (typeOf(plan) === 'stream') return comparable(outputs.map(({ key, value, time }) => `${key}=${value}@${time}`));
  const rows = new Map(outputs.map(({ key, value }) => [key, value]));
  return comparable([...rows].flatMap(([key, value]) => (value === null ? [] : `${key}=${value}`)));
}

function comparable(results: readonly string[]): string[] {
  return results.filter((result) => !result.startsWith(closingKey)).sort();
}

export function differenceOf(expected: readonly string[], found: readonly string[]): string | undefined {
  const [wanted, actual] = [expected.join(' '), found.join(' ')];
  return wanted === actual ? undefined : `expected: ${wanted}\nfound:    ${actual}`;
}
