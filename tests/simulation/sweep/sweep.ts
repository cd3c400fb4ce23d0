import { type TestResult, writeReport } from '../../harness/report.ts';
import { queueSeedsBase } from '../queues/parameters.ts';
import type { RunReport } from '../swarm/run.ts';
import type { Sweep } from './arguments.ts';
import { seedOfCode } from './code-seed.ts';
import { Summary } from './summary.ts';
import { playInWorkers } from './workers.ts';

const printEveryMs = 10_000;

/**
 * Plays many seeds and prints a summary, also when it is interrupted. Returns false if an invariant was violated or the
 * sweep proved too little.
 */
export async function sweep(options: Sweep, signal: AbortSignal): Promise<boolean> {
  const { from, seeds, limitMs, workers, transactions } = options;
  const summary = new Summary();
  const startedMs = performance.now();
  const elapsedMs = (): number => performance.now() - startedMs;
  const first = from === 'code' ? await seedOfCode() : from;
  const waiting = seedsOfSweep(first, seeds);
  console.log(`seeds from ${first}, transactions in ${transactions} runs`);
  let printedMs = 0;
  await playInWorkers({
    workers,
    transactions,
    signal,
    nextSeed: () => (elapsedMs() < limitMs ? waiting.next().value : undefined),
    onReport: (report) => {
      summary.add(report);
      if (report.violation !== undefined) printFailure(report, options);
      if (elapsedMs() - printedMs > printEveryMs) {
        printedMs = elapsedMs();
        console.log(`… ${summary.seeds} seeds in ${(printedMs / 1_000).toFixed(0)} s`);
      }
      return true;
    },
  });
  if (signal.aborted) console.log(`interrupted: ${summary.seeds} seeds were completed`);
  else if (!waiting.next().done && seeds < Number.POSITIVE_INFINITY) {
    console.log(`out of time after ${limitMs / 60_000} minutes: ${summary.seeds} of ${seeds} seeds`);
  }
  for (const line of summary.lines(elapsedMs())) console.log(line);
  if (summary.vacuity !== undefined) console.log(`VACUOUS ${summary.vacuity}`);
  writeCounts(summary);
  return summary.failures.length === 0 && summary.vacuity === undefined;
}

/** A seed with a share group follows every eighth seed. These are consecutive too, so that all weathers occur. */
function* seedsOfSweep(first: number, count: number): Generator<number, undefined> {
  for (let played = 1; played <= count; played++) {
    yield first + played - 1;
    if (first <= queueSeedsBase && played % 8 === 0) yield queueSeedsBase + Math.floor((first + played) / 8);
  }
}

function printFailure({ seed, violation }: RunReport, { transactions }: Sweep): void {
  console.log(`VIOLATION in seed ${seed}: ${violation?.message.split('\n').slice(0, 3).join('\n  ')}`);
  console.log(`  npm run sim -- --seed ${seed} --transactions ${transactions} --trace`);
}

function writeCounts({ seeds, failures, vacuity }: Summary): void {
  const count = seeds - failures.length;
  const results: TestResult[] = [{ name: `${count} seeds`, outcome: 'passed', count }];
  for (const { seed, violation } of failures)
    results.push({ name: `seed ${seed}`, outcome: 'failed', detail: violation?.message });
  if (vacuity !== undefined) results.push({ name: 'coverage of the sweep', outcome: 'failed', detail: vacuity });
  writeReport('simulation', results);
}
