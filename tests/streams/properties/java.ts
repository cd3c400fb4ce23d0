import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { withOracle } from '../oracle/java.ts';
import { topologyOf } from './build.ts';
import { differenceOf, resultsOf, schedules } from './check.ts';
import { caseOf } from './generate.ts';
import { type Case, closed, delays, isPunctual, operatorsOf, type Plan } from './plan.ts';
import { type Output, run } from './run.ts';
import { describe } from './shrink.ts';

/** With the default retention, Java loses windows in several ways. */
const retention = 1_000 * 86_400_000;

/** Compares Naru's results for a backlog with those of Java's test driver. The shortest differences come first. */
export async function compareWithJava(seeds: readonly number[]): Promise<{ compared: number; differences: string[] }> {
  const cases = seeds.map((seed) => ({ seed, ...closed(caseOf(seed)) })).filter((given) => !deviates(given));
  const outputs: Output[][] = await withOracle(['Generated.java'], async (directory, java) => {
    const file = join(directory, 'cases.json');
    await writeFile(file, JSON.stringify(cases));
    await java('Generated', file, String(retention));
    return JSON.parse(await readFile(file, 'utf8'));
  });
  const differences = cases.flatMap((given, i) => {
    // A longer retention lets sessions and cogroups accept more late records. No other result may depend on it.
    const needsRetention =
      !isPunctual(given) && operatorsOf(given.plan).some((one) => isSession(one) || isCogroup(one));
    const topology = topologyOf(given, needsRetention ? retention : undefined);
    const own = run(topology, given.inputs, schedules['as a backlog']);
    const difference = differenceOf(resultsOf(given.plan, outputs[i]!), resultsOf(given.plan, own));
    return difference === undefined ? [] : `seed ${given.seed}: Java differs\n${describe(given)}\n${difference}`;
  });
  return { compared: cases.length, differences: differences.sort((a, b) => a.length - b.length) };
}

const isSession = (plan: Plan): boolean => plan.op === 'aggregate' && plan.windows?.kind === 'session';
const isSliding = (plan: Plan): boolean => plan.op === 'aggregate' && plan.windows?.kind === 'sliding';
const isCogroup = (plan: Plan): boolean => plan.op === 'aggregate' && plan.of.length > 1;

/** Whether a case can meet a deviation in docs/reference/streams-java.md. The definitions judge those cases. */
function deviates(given: Case): boolean {
  const isLate = !isPunctual(given);
  const isOrdered = given.inputs.every(({ time }, i) => time >= (given.inputs[i - 1]?.time ?? 0));
  return operatorsOf(given.plan).some((plan) => {
    const upstream = operatorsOf(plan);
    switch (plan.op) {
      case 'joinViews':
      case 'toStream':
        return true;
      case 'joinStreams':
        return isLate || plan.windows.before === 0 || plan.windows.after === 0 || (plan.type !== 'join' && !isOrdered);
      case 'aggregate':
        // A window of Java cannot end at its start.
        if (plan.windows?.kind === 'sliding' && plan.windows.difference === 0) return true;
        return (
          (isCogroup(plan) && plan.of.every(({ op }) => op === 'rekey')) || (isLate && isSession(plan) && delays(plan))
        );
      case 'joinTables':
        return upstream.some((one) => isCogroup(one) && 'windows' in one);
      case 'filter':
        return upstream.some((one) => isSession(one) && 'isUncached' in one && one.isUncached);
      case 'suppress':
        // Java's second result replaces its early one, unless a filter removes it.
        if (upstream.some(isSliding) && upstream.some(({ op }) => op === 'filter')) return true;
        return upstream.some((one) => isSession(one) || (isLate && one.of.length > 1));
      case 'regroup':
      case 'lookup':
      case 'joinByForeignKey':
        return upstream.some((one) => delays(one) || (one.op === 'aggregate' && one.isUncached));
      default:
        return false;
    }
  });
}
