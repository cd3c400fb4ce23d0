/**
 * Proves that Naru can be deployed as the manual says: `npm run test:deploy [-- PART … --short]`. A part that this
 * machine does not allow is reported as skipped, with the reason. The exit status is 1 if a check failed. Writes its
 * counts to $NARU_TEST_REPORT (scripts/ci.ts).
 */

import { parseArgs } from 'node:util';
import { interruptedStatus, runCommand, UsageError } from '../harness/command-line.ts';
import { countsOf, type TestResult, writeReport } from '../harness/report.ts';
import { part as checks } from './checks/part.ts';
import { part as hosts, upgradePart as upgrade } from './hosts/part.ts';
import { part as kubernetes, changePart as kubernetesToTls } from './kubernetes/part.ts';
import { part as monitoring } from './monitoring/part.ts';
import { type Form, type Part, Results } from './part.ts';

/** In order of execution. The hosts take longest, so that a time limit ends them and not the others. */
const parts: readonly Part[] = [checks, kubernetes, kubernetesToTls, monitoring, hosts, upgrade];

const usage = `npm run test:deploy -- [PART …] [--short]
   PART      ${parts.map(({ name }) => name).join(', ')}; default: all
   --short   only what CI has time for
Exit status 1: a check failed. 2: wrong arguments.`;

// What a part has started ends with this process.
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(interruptedStatus));

await runCommand(async () => {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: { short: { type: 'boolean' }, help: { type: 'boolean' } },
  });
  if (values.help) {
    console.log(usage);
    return 0;
  }
  const unknown = positionals.filter((name) => !parts.some((part) => part.name === name));
  if (unknown.length > 0) throw new UsageError(`unknown part: ${unknown.join(', ')}`);
  const chosen = parts.filter(({ name }) => positionals.length === 0 || positionals.includes(name));
  const all: TestResult[] = [];
  for (const part of chosen) all.push(...(await run(part, values.short ? 'short' : 'whole')).all);
  return summarize(all) ? 0 : 1;
});

async function run(part: Part, form: Form): Promise<Results> {
  const results = new Results(part.name);
  try {
    await part.run(results, form);
  } catch (error) {
    results.check('runs to its end', false, error instanceof Error ? (error.stack ?? error.message) : String(error));
  }
  return results;
}

/** Prints the summary and writes the reports. Returns whether no check failed. */
function summarize(results: readonly TestResult[]): boolean {
  const { numPassedTests, numPendingTests, failures, skips } = countsOf(results);
  console.log(`\n${numPassedTests} passed, ${failures.length} failed, ${numPendingTests} skipped`);
  for (const line of skips) console.log(`skipped ${line}`);
  for (const line of failures) console.log(`failed  ${line}`);
  writeReport('deploy', results);
  return failures.length === 0;
}
