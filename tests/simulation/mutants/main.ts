import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import {
  interruptedStatus,
  interruption,
  parseOptions,
  runCommand,
  UsageError,
  wholeNumber,
} from '../../harness/command-line.ts';
import { limitMsOf, TaskQueue } from '../sweep/task-queue.ts';
import { failedSeed } from './failed-seed.ts';
import { failedTest } from './failed-test.ts';
import type { Mutant } from './mutant.ts';
import { mutantNamed, mutants } from './mutants.ts';
import { seedsOf } from './workloads.ts';
import { withWrongLine } from './wrong-line.ts';

const usage = `npm run sim:mutants -- [options]
Checks that the tests detect each mutant, a wrong rule in the production code. Its test file, or a seed of its workload,
must fail with the mutant and pass without it.
   --only NAME,NAME   only these mutants
   --guard TEXT       only the mutants whose guard contains this text, such as Q for share groups
   --seeds 100        most seeds to try for a mutant with a workload
   --from 1           first seed
   --workers 2        number of mutants to search for at the same time
   --minutes 10       start no new test or seed after this time
   --list             print all mutants
npm run sim -- --seed N --mutant NAME --trace shows how a mutant was found, --minimise with how few faults.
Exit status 1: a mutant was not found or could not be checked. 2: wrong arguments. 130: interrupted.`;

interface Search {
  readonly seeds: number;
  readonly from: number;
  readonly queue: TaskQueue<Mutant>;
  readonly signal: AbortSignal;
}

/** Describes what detects the mutant, and throws if nothing does. Returns undefined if the time runs out first. */
async function detect(mutant: Mutant, { seeds, from, queue, signal }: Search): Promise<string | undefined> {
  withWrongLine(mutant, readFileSync(new URL(`../../../${mutant.file}`, import.meta.url), 'utf8'));
  if (mutant.workload === undefined) return detectByTest(mutant, mutant.test as string, signal);
  const candidates = seedsOf(mutant.workload, from);
  let played = 0;
  const nextSeed = (): number | undefined => {
    if (played === seeds || (played > 0 && queue.isOutOfTime)) return undefined;
    played++;
    return candidates.next().value;
  };
  const found = await failedSeed(nextSeed, mutant.name, signal);
  if (found !== undefined) return `seed ${found.seed}, ${played} played: ${found.violation?.message}`;
  if (played < seeds) return undefined;
  throw new Error(`${played} seeds of the workload ${mutant.workload} pass`);
}

async function detectByTest({ name, coveredBy }: Mutant, file: string, signal: AbortSignal): Promise<string> {
  const title = await failedTest(file, name, signal);
  if (title === undefined) throw new Error(`${file} passes`);
  if (coveredBy !== undefined) {
    const { mutant: other, test } = coveredBy;
    if ((await failedTest(test, name, signal)) !== undefined) throw new Error(`no other defence covers it in ${test}`);
    const together = await failedTest(test, `${name}+${other}`, signal);
    if (together === undefined) throw new Error(`${test} passes even together with ${other}`);
  }
  return `${basename(file)}: ${title}`;
}

async function checkWaitingMutants(search: Search): Promise<void> {
  const { queue, signal } = search;
  for (let mutant = queue.next(); mutant !== undefined; mutant = queue.next()) {
    const { name, guard } = mutant;
    const print = (text: string): void => console.log(`${name.padEnd(56)} ${text}  [${guard}]`);
    const result = await detect(mutant, search).catch((error: Error) => error);
    if (signal.aborted) return;
    if (result === undefined) print('unfinished');
    else if (result instanceof Error) {
      print(`NOT FOUND: ${result.message}`);
      queue.finish(name, result.message);
    } else {
      print(`found by ${result.split('\n')[0]?.slice(0, 140)}`);
      queue.finish(name, undefined);
    }
  }
}

function list(): void {
  for (const { name, file, guard } of mutants) console.log(`${name.padEnd(56)} ${file}   ${guard}`);
}

await runCommand(async () => {
  const values = parseOptions(process.argv.slice(2), {
    only: { type: 'string' },
    guard: { type: 'string', default: '' },
    seeds: { type: 'string', default: '100' },
    from: { type: 'string', default: '1' },
    workers: { type: 'string', default: '2' },
    minutes: { type: 'string' },
    list: { type: 'boolean' },
    help: { type: 'boolean' },
  });
  const named = values.only?.split(',').map(mutantNamed) ?? mutants;
  const seeds = wholeNumber('seeds', values.seeds);
  const from = wholeNumber('from', values.from, 0);
  const workers = wholeNumber('workers', values.workers);
  if (values.help) console.log(usage);
  else if (values.list) list();
  if (values.help || values.list) return 0;
  const wanted = named.filter(({ guard }) => guard.includes(values.guard));
  if (wanted.length === 0) throw new UsageError(`no guard contains '${values.guard}'; --list prints the guards`);
  const signal = interruption();
  const queue = new TaskQueue(wanted, limitMsOf(values.minutes));
  await Promise.all(Array.from({ length: workers }, () => checkWaitingMutants({ seeds, from, queue, signal })));
  const hasPassed = queue.close('mutants');
  return signal.aborted ? interruptedStatus : hasPassed ? 0 : 1;
});
