import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import {
  inShard,
  interruptedStatus,
  interruption,
  parseOptions,
  runCommand,
  UsageError,
  wholeNumber,
} from '../../harness/command-line.ts';
import { backupSeedsBase } from '../backup/parameters.ts';
import { queueSeedsBase } from '../queues/parameters.ts';
import { drawParameters, reminderSeedsBase } from '../swarm/parameters.ts';
import type { RunReport } from '../swarm/run.ts';
import { limitMsOf, TaskQueue } from '../sweep/task-queue.ts';
import { playInAnotherProcess, playInWorkers, type SeedTask } from '../sweep/workers.ts';
import { failedTest } from './failed-test.ts';
import type { Mutant } from './mutant.ts';
import { mutantNamed, mutants } from './mutants.ts';
import { withWrongLine } from './wrong-line.ts';

const usage = `npm run sim:mutants -- [options]
Finds a seed that fails with each mutant, a wrong rule in the production code. It tries the known seed first, then seeds
with the mutant's weather and protocol, then the others. The mutants take turns of a few seeds. A mutant that names a
test file must make that file fail instead.
   --only NAME,NAME   only these mutants
   --guard TEXT       only the mutants whose guard contains this text, such as Q for share groups
   --seeds 1000       number of seeds to try for each mutant
   --from 1           first seed
   --fresh            ignore the known seeds, to see how many seeds it takes
   --workers 2        number of mutants to search for at the same time
   --minutes 10       start no new test or seed after this time
   --shard 2/4        only every fourth of the selected mutants, starting with the second
   --list             print all mutants
npm run sim -- --seed N --mutant NAME --trace shows how a mutant was found, --minimise with how few faults.
Exit status 1: a mutant was not found. 2: wrong arguments. 130: interrupted.`;

interface Options {
  readonly only: readonly Mutant[] | undefined;
  readonly seeds: number;
  readonly from: number;
  readonly isFresh: boolean;
  readonly workers: number;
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
const resultsWithoutMutant = new Map<number, Promise<RunReport>>();

/** The seeds to try, in this order: the known one, those with the mutant's weather and protocol, then the others. */
function* seedsFor(
  { known, weather, protocol, needsAccess, needsTransactions }: Mutant,
  options: Options,
): Generator<number, undefined> {
  const { seeds } = options;
  const from =
    options.from +
    ([reminderSeedsBase, backupSeedsBase, queueSeedsBase].find((base) => (known?.seed ?? 0) > base) ?? 0);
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
async function takeTurn(
  hunt: Hunt,
  isOver: () => boolean,
  signal: AbortSignal,
): Promise<RunReport | 'ended' | undefined> {
  const { mutant } = hunt;
  const failed: RunReport[] = [];
  let left = turnSeeds;
  let isAtEnd = false;
  const nextTask = (): SeedTask | undefined => {
    if (left-- === 0 || isOver()) return undefined;
    const { value } = hunt.seeds.next();
    isAtEnd = value === undefined;
    return value === undefined ? undefined : { id: value, transactions: 'some' };
  };
  await playInWorkers({
    workers: 1,
    execArgv: ['--import', fileURLToPath(new URL('./preload.ts', import.meta.url))],
    env: { NARU_MUTANT: mutant.name },
    nextTask,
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
    const without =
      resultsWithoutMutant.get(report.seed) ?? playInAnotherProcess({ id: report.seed, transactions: 'some' });
    resultsWithoutMutant.set(report.seed, without);
    if ((await without).violation === undefined) return report;
    const replay = `npm run sim -- --seed ${report.seed} --transactions some`;
    console.log(`seed ${report.seed} fails without ${mutant.name}, too: ${replay}`);
  }
  return isAtEnd ? 'ended' : undefined;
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

async function huntAll(queue: TaskQueue<Mutant>, options: Options, signal: AbortSignal): Promise<void> {
  const unfinished: Hunt[] = [];
  const isOver = (): boolean => signal.aborted || queue.isOutOfTime;
  const finish = ({ mutant }: Hunt, isFound: boolean): void => {
    // An interrupted search has no result.
    if (!signal.aborted) queue.finish(mutant.name, isFound ? undefined : 'the mutant was not found');
  };
  const takeTurns = async (): Promise<void> => {
    while (!isOver()) {
      const next = queue.next();
      const hunt = next ? { mutant: next, seeds: seedsFor(next, options), played: 0 } : unfinished.shift();
      if (hunt === undefined) return;
      const { mutant } = hunt;
      if (mutant.test !== undefined) {
        finish(hunt, await isFoundByTest(mutant, mutant.test, signal));
        continue;
      }
      const outcome = await takeTurn(hunt, isOver, signal);
      if (outcome === undefined) {
        unfinished.push(hunt);
        continue;
      }
      printResult(hunt, outcome === 'ended' ? undefined : outcome, options.isFresh);
      finish(hunt, outcome !== 'ended');
    }
  };
  await Promise.all(Array.from({ length: options.workers }, takeTurns));
  for (const { mutant, played } of unfinished) printLine(mutant, `unfinished after ${played} seeds`);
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
    shard: { type: 'string' },
    list: { type: 'boolean' },
    help: { type: 'boolean' },
  });
  const options: Options = {
    only: values.only?.split(',').map(mutantNamed),
    seeds: wholeNumber('seeds', values.seeds),
    from: wholeNumber('from', values.from, 0),
    isFresh: values.fresh,
    workers: wholeNumber('workers', values.workers),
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
  const queue = new TaskQueue(inShard(wanted, values.shard), limitMsOf(values.minutes));
  await huntAll(queue, options, signal);
  const hasPassed = queue.close('mutants');
  return signal.aborted ? interruptedStatus : hasPassed ? 0 : 1;
});
