/**
 * Verifies that Naru can be deployed as the manual describes: `npm run test:deploy [-- PART … --short]`. A part that
 * cannot run on this machine is reported as skipped, with the reason.
 */
import { parseArgs } from 'node:util';
import { inShard, runCommand, UsageError } from '../harness/command-line.ts';
import { listingOf } from '../harness/listing.ts';
import { countsOf, type TestResult, writeReport } from '../harness/report.ts';
import { part as ansible } from './ansible/part.ts';
import { parts as aws } from './aws/part.ts';
import { part as checks } from './checks/part.ts';
import { part as container } from './container/part.ts';
import { descriptions } from './descriptions.ts';
import { parts as hosts } from './hosts/part.ts';
import { part as kubernetes, scenarioParts as kubernetesScenarios } from './kubernetes/part.ts';
import { part as monitoring } from './monitoring/part.ts';
import { type Form, type Part, Results } from './part.ts';

/** All parts, in order of execution. */
const parts: readonly Part[] = [
  checks,
  ansible,
  container,
  kubernetes,
  monitoring,
  ...aws,
  ...hosts,
  ...kubernetesScenarios,
];
/** The default parts of `--short`. They need no host image, no release archive and no Kubernetes. */
const shortParts: readonly Part[] = [checks, ansible, container, kubernetes, monitoring];

const usage = `npm run test:deploy -- [PART …] [--short] [--shard 2/4] [--list]
   PART      ${parts.map(({ name }) => name).join(', ')}; default: all
   --short   run a fixed subset of the checks; default parts: ${shortParts.map(({ name }) => name).join(', ')}
   --shard   2/4 runs only every fourth of the selected parts, starting with the second
   --list    describe the parts instead of running them
Exit status 1: a check failed. 2: invalid arguments.`;

await runCommand(async () => {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      short: { type: 'boolean' },
      shard: { type: 'string' },
      list: { type: 'boolean' },
      help: { type: 'boolean' },
    },
  });
  if (values.help) {
    console.log(usage);
    return 0;
  }
  const unknown = positionals.filter((name) => !parts.some((part) => part.name === name));
  if (unknown.length > 0) throw new UsageError(`unknown part: ${unknown.join(', ')}`);
  const defaults = values.short ? shortParts : parts;
  const chosen = positionals.length === 0 ? defaults : parts.filter(({ name }) => positionals.includes(name));
  if (values.list) {
    console.log(listingOf(inShard(chosen, values.shard), descriptions));
    return 0;
  }
  const all: TestResult[] = [];
  for (const part of inShard(chosen, values.shard))
    all.push(...(await run(part, values.short ? 'short' : 'whole')).all);
  console.log();
  for (const { name } of parts) console.log(`${name.padEnd(32)}${extentOf(name, all)}`);
  return summarize(all) ? 0 : 1;
});

async function run(part: Part, form: Form): Promise<Results> {
  const results = new Results(part.name);
  const startedMs = performance.now();
  try {
    await part.run(results, form);
  } catch (error) {
    results.check(
      'completes without an error',
      false,
      error instanceof Error ? (error.stack ?? error.message) : String(error),
    );
  }
  results.say(`finished in ${Math.round((performance.now() - startedMs) / 1_000)} s`);
  return results;
}

/** Describes how much of a part has run. */
function extentOf(part: string, all: readonly TestResult[]): string {
  const own = all.filter(({ suite }) => suite === part);
  const skipped = own.filter(({ outcome }) => outcome === 'skipped').map(({ name }) => name);
  if (own.length === 0) return 'not selected';
  const ran = own.length > skipped.length ? `ran ${own.length - skipped.length} checks` : 'did not run';
  return skipped.length === 0 ? ran : `${ran}; not possible on this machine: ${skipped.join(', ')}`;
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
