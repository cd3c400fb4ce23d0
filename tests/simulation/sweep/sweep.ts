import type { RunReport } from '../swarm/run.ts';
import type { Sweep } from './arguments.ts';
import { consecutiveSeeds, seedOfCode } from './seed-tasks.ts';
import { activityOf, Summary, vacuityOf } from './summary.ts';
import { TaskQueue } from './task-queue.ts';
import { playInWorkers, type SeedTask } from './workers.ts';

const printEveryMs = 10_000;

/**
 * Plays many seeds and prints a summary, also when it is interrupted. Returns false if an invariant was violated or the
 * sweep proved too little.
 */
export async function sweep(options: Sweep, signal: AbortSignal): Promise<boolean> {
  const queue = new TaskQueue(select(options), options.limitMs);
  const activity = new Set<string>();
  const summary = new Summary();
  const startedMs = performance.now();
  let printedMs = startedMs;
  await playInWorkers({
    workers: options.workers,
    signal,
    nextTask: () => queue.next(),
    onReport: (report, task) => {
      summary.add(report);
      for (const name of activityOf(report)) activity.add(name);
      queue.finish(`--seed ${task.id} --transactions ${task.transactions}`, report.violation?.message);
      if (report.violation !== undefined) printFailure(report, task);
      if (performance.now() - printedMs > printEveryMs) {
        printedMs = performance.now();
        console.log(`… ${summary.seeds.length} seeds in ${((printedMs - startedMs) / 1_000).toFixed(0)} s`);
      }
      return true;
    },
  });
  for (const line of summary.lines(performance.now() - startedMs)) console.log(line);
  const vacuity = vacuityOf(summary.seeds, activity, options.transactions);
  if (vacuity !== undefined) {
    console.log(`VACUOUS ${vacuity}`);
    // A sweep that was cut short can miss a rare fault by chance.
    if (!queue.isOutOfTime && !signal.aborted) queue.finish('coverage of the sweep', vacuity);
  }
  return queue.close('seeds');
}

function select({ from, seeds, transactions }: Sweep): Iterable<SeedTask> {
  const first = from === 'code' ? seedOfCode() : from;
  console.log(`seeds from ${first}, transactions in ${transactions} runs`);
  return consecutiveSeeds(first, seeds, transactions);
}

function printFailure({ seed, violation }: RunReport, { transactions }: SeedTask): void {
  console.log(`VIOLATION in seed ${seed}: ${violation?.message.split('\n').slice(0, 3).join('\n  ')}`);
  console.log(`  npm run sim -- --seed ${seed} --transactions ${transactions} --trace`);
}
