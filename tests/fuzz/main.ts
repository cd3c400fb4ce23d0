import {
  inShard,
  interruptedStatus,
  interruption,
  parseCommand,
  positiveNumber,
  runCommand,
  UsageError,
  wholeNumber,
} from '../harness/command-line.ts';
import { type TestResult, writeReport } from '../harness/report.ts';
import { runTarget } from './engine/run-target.ts';
import type { Progress } from './engine/worker.ts';
import { keepFinding, keepInputs, targetNames } from './inputs.ts';
import { fuzzMutants } from './mutants.ts';

const usage = `npm run fuzz -- [TARGET ...] [--minutes 10 | --inputs N] [options]
Feeds generated input to Naru's decoders, and reports any input that makes a decoder crash, hang, use too much memory,
or fail a round trip. The search continues with the inputs that reach the most code. It does not use the network.
   TARGET         run only these targets; by default, all targets run in sequence
   --minutes 10   time for all targets together
   --inputs N     number of inputs for each target or mutant, instead of a time limit
   --seed N       tries the same inputs as an earlier run with this seed
   --shard 2/4    run only every fourth of the selected targets, starting with the second
   --untimed      accepts slow inputs unless they hang, so that the result does not depend on the processor
   --keep         keeps inputs that reach more code than the seeds, for later runs and for npm test
   --mutants      removes one limit or check from a decoder at a time; each removal must be detected
   --list         prints all targets
A failing input is added to tests/fuzz/inputs/TARGET.txt, where npm test and every later search try it again.
Exit status 1: a fault was found. 2: wrong arguments. 130: interrupted.`;

const seedsMax = 1_000_000_000;

function chosenTargets(names: readonly string[]): readonly string[] {
  const unknown = names.find((name) => !targetNames.includes(name));
  if (unknown !== undefined) throw new UsageError(`there is no target '${unknown}', only ${targetNames.join(', ')}`);
  return names.length === 0 ? targetNames : names;
}

function statusLine(name: string, { runs, accepted, regions }: Progress): string {
  const percent = Math.round((100 * accepted) / Math.max(1, runs));
  return `${name.padEnd(20)} ${String(runs).padStart(10)} inputs, ${percent} % accepted, ${regions} places in the code`;
}

function reportFinding(name: string, { input, fault }: NonNullable<Progress['finding']>): void {
  const bytes = Buffer.from(input);
  const isKept = keepFinding(name, bytes, fault);
  console.log(`\n${name}: ${fault}\n\ninput of ${bytes.length} bytes: ${bytes.toString('base64').slice(0, 2_000)}`);
  console.log(isKept ? `added to tests/fuzz/inputs/${name}.txt\n` : 'too long to be kept\n');
}

interface SearchOptions {
  readonly names: readonly string[];
  readonly seed: number;
  readonly ms: number;
  readonly inputsMax: number;
  readonly signal: AbortSignal;
  readonly keeps: boolean;
  readonly isTimed: boolean;
}

/** Returns whether no target has a fault. */
async function searchAll({ names, seed, ms, inputsMax, isTimed, signal, keeps }: SearchOptions): Promise<boolean> {
  const results: TestResult[] = [];
  for (const name of names) {
    const onProgress = (progress: Progress): void => {
      if (process.stdout.isTTY) process.stdout.write(`\r${statusLine(name, progress)}`);
    };
    const result = await runTarget({ name, seed, ms: ms / names.length, inputsMax, isTimed, signal, onProgress });
    console.log(`${process.stdout.isTTY ? '\r' : ''}${statusLine(name, result)}`);
    if (signal.aborted) break;
    results.push({ name, outcome: result.finding === undefined ? 'passed' : 'failed', detail: result.finding?.fault });
    if (result.finding !== undefined) {
      reportFinding(name, result.finding);
    } else if (keeps) {
      const inputs = result.furtherInputs.map((input) => Buffer.from(input));
      keepInputs(name, inputs);
    }
  }
  writeReport('fuzz', results);
  return results.every(({ outcome }) => outcome === 'passed');
}

/** Returns whether the search finds all mutants of these targets. */
async function findMutants({ names, seed, ms, inputsMax, isTimed, signal }: SearchOptions): Promise<boolean> {
  const wanted = fuzzMutants.filter(({ target }) => names.includes(target));
  let found = 0;
  for (const mutant of wanted) {
    const options = {
      name: mutant.target,
      seed,
      ms: ms / wanted.length,
      inputsMax,
      isTimed,
      mutant,
      signal,
      onProgress: () => {},
    };
    const { finding, runs } = await runTarget(options);
    if (signal.aborted) break;
    if (finding !== undefined) found++;
    const outcome = finding === undefined ? `NOT FOUND in ${runs} inputs` : `found after ${runs} inputs`;
    console.log(`${mutant.name.padEnd(24)} ${outcome.padEnd(30)} ${finding?.fault.split('\n', 1)[0] ?? ''}`);
  }
  console.log(`${found} of ${wanted.length} mutants found`);
  return found === wanted.length;
}

await runCommand(async () => {
  const { values, positionals } = parseCommand(process.argv.slice(2), {
    minutes: { type: 'string', default: '10' },
    inputs: { type: 'string' },
    seed: { type: 'string', default: String(Math.floor(Math.random() * seedsMax)) },
    shard: { type: 'string' },
    untimed: { type: 'boolean', default: false },
    keep: { type: 'boolean', default: false },
    mutants: { type: 'boolean', default: false },
    list: { type: 'boolean' },
    help: { type: 'boolean' },
  });
  const names = inShard(chosenTargets(positionals), values.shard);
  if (values.help) console.log(usage);
  else if (values.list) console.log(targetNames.join('\n'));
  if (values.help || values.list) return 0;
  const seed = wholeNumber('seed', values.seed, 0);
  const signal = interruption();
  const inputsMax = values.inputs === undefined ? Infinity : wholeNumber('inputs', values.inputs, 1);
  const ms = values.inputs === undefined ? positiveNumber('minutes', values.minutes) * 60_000 : Infinity;
  console.log(`seed ${seed}`);
  const search = { names, seed, ms, inputsMax, signal, keeps: values.keep, isTimed: !values.untimed };
  const isGood = values.mutants ? await findMutants(search) : await searchAll(search);
  return signal.aborted ? interruptedStatus : isGood ? 0 : 1;
});
