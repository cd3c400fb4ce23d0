import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  interruptedStatus,
  interruption,
  parseOptions,
  positiveNumber,
  runCommand,
  UsageError,
  wholeNumber,
} from '../../harness/command-line.ts';
import { queueSeedsBase } from '../queues/parameters.ts';
import { drawParameters } from '../swarm/parameters.ts';
import type { RunReport } from '../swarm/run.ts';
import { playInWorkers } from '../sweep/workers.ts';
import { failedTest } from './failed-test.ts';
import type { Mutant } from './mutant.ts';
import { mutantNamed, mutants } from './mutants.ts';
import { withWrongLine } from './wrong-line.ts';

const usage = `npm run sim:mutants -- [--only NAME,NAME] [--guard TEXT] [--seeds 1000] [--from 1] [--fresh] [--workers 2] [--minutes 60] [--list]
Finds a seed that fails with each mutant, a wrong rule in the production code. It tries the known seed first, then seeds
with the mutant's weather and protocol, then the others. The mutants take turns of a few seeds. A mutant that names a
test file must make that file fail instead.
   --only NAME,NAME   only these mutants
   --guard TEXT       only the mutants whose guard contains this text, such as Q for share groups
   --seeds 1000       number of seeds to try for each mutant
   --from 1           first seed
   --fresh            ignore the known seeds, to see how many seeds it takes
   --workers 2        number of mutants to search for at the same time
   --minutes 60       start no new seed after this time; by default there is no time limit
   --list             print all mutants
npm run sim -- --seed N --mutant NAME --trace shows how a mutant was found, --minimise with how few faults.
Exit status 1: a mutant was not found. 2: wrong arguments. 130: interrupted.`;

interface Options {
  readonly only: readonly Mutant[] | undefined;
  readonly seeds: number;
  readonly from: number;
  readonly isFresh: boolean;
  readonly workers: number;
  readonly deadlineMs: number;
}

/** The search for one mutant. */
interface Hunt {
  readonly mutant: Mutant;
  readonly seeds: Iterator<number, undefined>;
  played: number;
}

/** Seeds that one mutant tries before the next one gets a turn. */
const turnSeeds = 12;

/** By seed: many mutants share one. */
const resultsWithoutMutant = new Map<number, Promise<boolean>>();

/** The seeds to try, in this order: the known one, those with the mutant's weather and protocol, then the others. */
function* seedsFor(
  { known, weather, protocol, needsAccess, needsTransactions }: Mutant,
  options: Options,
): Generator<number, undefined> {
  const { seeds } = options;
  const from = options.from + ((known?.seed ?? 0) > queueSeedsBase ? queueSeedsBase : 0);
  const isFresh = options.isFresh || known === undefined;
  if (!isFresh) yield known.seed;
  const all = Array.from({ length: seeds }, (_, index) => from + index);
  const rest = isFresh ? all : all.filter((seed) => seed !== known.seed);
  const isLikely = (seed: number): boolean => {
    const drawn = drawParameters(seed);
    return (
      drawn.weather === (weather ?? drawn.weather) &&
      (protocol ?? drawn.group?.protocol) === drawn.group?.protocol &&
      (drawn.hasAccess || !needsAccess) &&
      (drawn.transactions !== undefined || !needsTransactions)
    );
  };
  yield* rest.filter(isLikely);
  yield* rest.filter((seed) => !isLikely(seed));
}

/**
 * Plays one turn. Returns the first run that fails with the mutant and passes without it, or `ended` if there are no
 * more seeds.
 */
async function takeTurn(hunt: Hunt, deadlineMs: number, signal: AbortSignal): Promise<RunReport | 'ended' | undefined> {
  const { mutant, seeds } = hunt;
  const isOver = (): boolean => signal.aborted || performance.now() > deadlineMs;
  const failed: RunReport[] = [];
  let left = turnSeeds;
  let isAtEnd = false;
  const nextSeed = (): number | undefined => {
    if (left-- === 0 || isOver()) return undefined;
    const { value } = seeds.next();
    isAtEnd = value === undefined;
    return value;
  };
  await playInWorkers({
    workers: 1,
    execArgv: ['--import', fileURLToPath(new URL('./preload.ts', import.meta.url))],
    env: { NARU_MUTANT: mutant.name },
    nextSeed,
    signal,
    onReport: (report) => {
      // A process that never played a run means a broken mutant, not a found one.
      if (report.events === 0) throw new Error(`${mutant.name}: ${report.violation?.message}`);
      hunt.played++;
      if (report.violation !== undefined) failed.push(report);
      return failed.length === 0;
    },
  });
  for (const report of failed) {
    if (!resultsWithoutMutant.has(report.seed)) resultsWithoutMutant.set(report.seed, failsAnyway(report.seed));
    if (!(await resultsWithoutMutant.get(report.seed))) return report;
    const replay = `npm run sim -- --seed ${report.seed} --transactions some`;
    console.log(`seed ${report.seed} fails without ${mutant.name}, too: ${replay}`);
  }
  return isAtEnd || isOver() ? 'ended' : undefined;
}

async function failsAnyway(seed: number): Promise<boolean> {
  const waiting = [seed];
  let fails = false;
  await playInWorkers({
    workers: 1,
    nextSeed: () => waiting.pop(),
    onReport: ({ violation }) => {
      fails = violation !== undefined;
      return true;
    },
  });
  return fails;
}

function printResult({ mutant, played }: Hunt, found: RunReport | undefined, isFresh: boolean): void {
  const { known } = mutant;
  const fresh = known?.taken === undefined ? '' : `, ${known.taken} from a fresh start`;
  const outcome =
    found === undefined
      ? `NOT FOUND in ${played}`
      : `found, seed ${found.seed}, ${played} played${isFresh ? '' : fresh}`;
  printLine(mutant, outcome, found?.violation?.message);
}

function printLine({ name, guard }: Mutant, outcome: string, reason = ''): void {
  console.log(`${name.padEnd(46)} ${outcome.padEnd(52)} [${guard}]  ${reason.split('\n')[0]?.slice(0, 100)}`);
}

async function isFoundByTest(mutant: Mutant, file: string, signal: AbortSignal): Promise<boolean> {
  const title = await failedTest(file, mutant.name, signal);
  if (signal.aborted) return false;
  printLine(mutant, `${title === undefined ? 'NOT FOUND' : 'found'} by ${basename(file)}`, title);
  return title !== undefined && (await isCovered(mutant, signal));
}

async function isCovered(mutant: Mutant, signal: AbortSignal): Promise<boolean> {
  if (mutant.coveredBy === undefined) return true;
  const { mutant: other, test } = mutant.coveredBy;
  const alone = await failedTest(test, mutant.name, signal);
  const together = await failedTest(test, `${mutant.name}+${other}`, signal);
  if (signal.aborted) return false;
  printLine(mutant, `${alone === undefined ? 'no data lost' : 'NOT COVERED'} in ${basename(test)}`, alone);
  printLine(mutant, `${together === undefined ? 'NOTHING LOST' : 'data lost'} with ${other}`, together);
  return alone === undefined && together !== undefined;
}

/** Returns how many mutants were found. */
async function huntAll(wanted: readonly Mutant[], options: Options, signal: AbortSignal): Promise<number> {
  const waiting: Hunt[] = wanted.map((mutant) => ({ mutant, seeds: seedsFor(mutant, options), played: 0 }));
  let foundCount = 0;
  const takeTurns = async (): Promise<void> => {
    for (let hunt = waiting.shift(); hunt !== undefined; hunt = waiting.shift()) {
      if (hunt.mutant.test !== undefined && !signal.aborted) {
        if (await isFoundByTest(hunt.mutant, hunt.mutant.test, signal)) foundCount++;
        continue;
      }
      const outcome = await takeTurn(hunt, options.deadlineMs, signal);
      // An interrupted search has no result.
      if (signal.aborted) return;
      if (outcome === undefined) {
        waiting.push(hunt);
        continue;
      }
      const found = outcome === 'ended' ? undefined : outcome;
      printResult(hunt, found, options.isFresh);
      if (found !== undefined) foundCount++;
    }
  };
  await Promise.all(Array.from({ length: options.workers }, takeTurns));
  return foundCount;
}

function list(): void {
  for (const { name, file, guard } of mutants) console.log(`${name.padEnd(56)} ${file}   ${guard}`);
}

await runCommand(async () => {
  const values = parseOptions(process.argv.slice(2), {
    only: { type: 'string' },
    guard: { type: 'string', default: '' },
    seeds: { type: 'string', default: '1000' },
    from: { type: 'string', default: '1' },
    fresh: { type: 'boolean', default: false },
    workers: { type: 'string', default: '2' },
    minutes: { type: 'string' },
    list: { type: 'boolean' },
    help: { type: 'boolean' },
  });
  const options: Options = {
    only: values.only?.split(',').map(mutantNamed),
    seeds: wholeNumber('seeds', values.seeds),
    from: wholeNumber('from', values.from, 0),
    isFresh: values.fresh,
    workers: wholeNumber('workers', values.workers),
    deadlineMs: values.minutes === undefined ? Infinity : 60_000 * positiveNumber('minutes', values.minutes),
  };
  if (values.help) console.log(usage);
  else if (values.list) list();
  if (values.help || values.list) return 0;
  for (const mutant of mutants) {
    withWrongLine(mutant, readFileSync(new URL(`../../../${mutant.file}`, import.meta.url), 'utf8'));
  }
  const wanted = (options.only ?? mutants).filter(({ guard }) => guard.includes(values.guard));
  if (wanted.length === 0) throw new UsageError(`no guard contains '${values.guard}'; --list prints the guards`);
  const signal = interruption();
  const foundCount = await huntAll(wanted, options, signal);
  const seconds = (performance.now() / 1_000).toFixed(0);
  console.log(
    `${signal.aborted ? 'interrupted: ' : ''}${foundCount} of ${wanted.length} mutants found in ${seconds} s`,
  );
  return signal.aborted ? interruptedStatus : foundCount === wanted.length ? 0 : 1;
});
