import { CheckQueue } from '../../../scripts/checks/check-queue.ts';
import { CheckRecord } from '../../../scripts/checks/record.ts';
import type { RunReport } from '../swarm/run.ts';
import type { Sweep } from './arguments.ts';
import { activitySuite, consecutiveSeeds, keptSeeds, type SeedCheck, seedOfCode } from './checks.ts';
import { activityOf, Summary, vacuityOf } from './summary.ts';
import { playInWorkers } from './workers.ts';

const printEveryMs = 10_000;

/**
 * Plays many seeds and prints a summary, also when it is interrupted. Returns false if an invariant was violated or the
 * sweep proved too little.
 */
export async function sweep(options: Sweep, signal: AbortSignal): Promise<boolean> {
  const record = new CheckRecord();
  const queue = new CheckQueue(select(options, record), options, record);
  const activitySuites = { some: activitySuite('some'), all: activitySuite('all') };
  const activity = new Set(options.resumes ? record.passedIn(activitySuites[options.transactions]) : []);
  const summary = new Summary();
  const startedMs = performance.now();
  let printedMs = startedMs;
  await playInWorkers({
    workers: options.workers,
    signal,
    nextTask: () => queue.next(),
    onReport: (report, check) => {
      summary.add(report);
      for (const id of activityOf(report)) {
        activity.add(id);
        record.add({ suite: activitySuites[check.transactions], id }, true);
      }
      queue.finish(check, report.violation?.message);
      if (report.violation !== undefined) printFailure(report, check);
      if (performance.now() - printedMs > printEveryMs) {
        printedMs = performance.now();
        console.log(`… ${summary.seeds.length} seeds in ${((printedMs - startedMs) / 1_000).toFixed(0)} s`);
      }
      return true;
    },
  });
  for (const line of summary.lines(performance.now() - startedMs)) console.log(line);
  // The kept seeds and a shard lack some kinds of runs. `npm run checks` judges all shards together.
  const isSample = options.from !== 'kept' && options.shard[1] === 1;
  const seeds = [...queue.resumed.map(({ id }) => id), ...summary.seeds];
  const vacuity = isSample ? vacuityOf(seeds, activity, options.transactions) : undefined;
  if (vacuity === undefined) return queue.close('seeds');
  console.log(`VACUOUS ${vacuity}`);
  return queue.close('seeds', [{ name: 'coverage of the sweep', outcome: 'failed', detail: vacuity }]);
}

function select({ from, seeds, transactions }: Sweep, record: CheckRecord): Iterable<SeedCheck> {
  if (from === 'kept') return keptSeeds(record);
  const first = from === 'code' ? seedOfCode() : from;
  console.log(`seeds from ${first}, transactions in ${transactions} runs`);
  return consecutiveSeeds(first, seeds, transactions);
}

function printFailure({ seed, violation }: RunReport, { transactions }: SeedCheck): void {
  console.log(`VIOLATION in seed ${seed}: ${violation?.message.split('\n').slice(0, 3).join('\n  ')}`);
  console.log(`  npm run sim -- --seed ${seed} --transactions ${transactions} --trace`);
}
