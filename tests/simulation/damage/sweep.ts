import { fileURLToPath } from 'node:url';
import { SeededRandom } from '@naru/runtime/simulated';
import { UsageError } from '../../harness/command-line.ts';
import { writeReport } from '../../harness/report.ts';
import { RunLog } from '../swarm/run-log.ts';
import { seedOfCode } from '../sweep/code-seed.ts';
import { runInWorkers } from '../sweep/pool.ts';
import type { Options } from './arguments.ts';
import { argumentsOf, type Case, type CaseReport } from './cases.ts';
import { DamageCases } from './play.ts';

const printEveryMs = 30_000;
const examplesPerKind = 3;

/** Runs the selected cases and prints a summary, even if interrupted. Returns false if a case failed. */
export async function sweepDamage(options: Options, signal: AbortSignal): Promise<boolean> {
  const player = new DamageCases();
  const cases = await select(player, options);
  if (options.list) {
    for (const line of cases.map(argumentsOf).sort()) console.log(line);
    return true;
  }
  if (options.trace && cases.length > 1)
    throw new UsageError(`--trace prints one case, but ${cases.length} are selected`);
  const reports =
    cases.length === 1
      ? [await player.play(cases[0] as Case, new RunLog(options.trace ? console.log : undefined))]
      : await playAll(cases, options, signal);
  const failed = reports.filter(({ failure }) => failure !== undefined);
  printFailures(failed, options);
  const mean = (of: (report: CaseReport) => number): string =>
    (reports.reduce((sum, report) => sum + of(report), 0) / Math.max(1, reports.length)).toFixed(0);
  console.log(`played ${reports.length} of ${cases.length} cases, ${failed.length} failed`);
  console.log(`a case took ${mean((r) => r.events)} events and ${mean((r) => r.cpuMs)} ms of CPU time on average`);
  writeReport(
    'damage',
    reports.map(({ case: played, failure }) => ({
      name: argumentsOf(played),
      outcome: failure === undefined ? 'passed' : 'failed',
      detail: failure?.message,
    })),
  );
  return failed.length === 0 && reports.length > 0;
}

/** The cases are shuffled, so that a sweep that runs out of time has covered some cases of every kind. */
async function select(player: DamageCases, options: Options): Promise<Case[]> {
  const selected: Case[] = [];
  let skippedCount = 0;
  for (const situation of options.situations) {
    const { cases, skipped } = await player.list(situation);
    selected.push(...[...cases, ...(options.isPathNamed ? skipped : [])].filter(options.selects));
    if (!options.isPathNamed) skippedCount += skipped.filter(options.selects).length;
  }
  if (selected.length === 0)
    throw new UsageError('no case matches; --list without --path and --match prints the paths');
  const counts = [...Map.groupBy(selected, ({ role }) => role)].map(([role, { length }]) => `${length} of a ${role}`);
  console.log(`${selected.length} cases: ${counts.join(', ')}`);
  console.log(`${skippedCount} more combinations change nothing, or give the same disk as one of these`);
  const random = new SeededRandom(`damage ${options.seed === 'code' ? await seedOfCode() : options.seed}`);
  const ranked = selected.map((each) => ({ each, rank: random.nextFloat() })).sort((a, b) => a.rank - b.rank);
  return ranked.slice(0, options.sample).map(({ each }) => each);
}

async function playAll(cases: readonly Case[], options: Options, signal: AbortSignal): Promise<CaseReport[]> {
  const reports: CaseReport[] = [];
  const startedMs = performance.now();
  let printedMs = startedMs;
  let next = 0;
  const preload = new URL('../mutants/preload.ts', import.meta.url).href;
  await runInWorkers<Case, CaseReport>({
    workerPath: fileURLToPath(new URL('./worker.ts', import.meta.url)),
    workers: Math.min(options.workers, cases.length),
    ...(options.mutant !== undefined && { execArgv: ['--import', preload], env: { NARU_MUTANT: options.mutant } }),
    signal,
    nextTask: () => (performance.now() - startedMs < options.limitMs ? cases[next++] : undefined),
    lost: (chosen, message) => ({ case: chosen, failure: { kind: 'crash', message }, events: 0, cpuMs: 0 }),
    onReport: (report) => {
      reports.push(report);
      if (performance.now() - printedMs > printEveryMs) {
        printedMs = performance.now();
        console.log(
          `… ${reports.length} cases, ${reports.filter(({ failure }) => failure !== undefined).length} failed`,
        );
      }
      return true;
    },
  });
  return reports;
}

function printFailures(failed: readonly CaseReport[], { mutant, verbose }: Options): void {
  const suffix = mutant === undefined ? '' : ` --mutant ${mutant}`;
  for (const [kind, reports] of Map.groupBy(failed, (report) => `${report.case.role}: ${report.failure?.kind}`)) {
    console.log(`\nFAILED ${reports.length} × ${kind}`);
    for (const report of verbose ? reports : reports.slice(0, examplesPerKind)) {
      console.log(`  ${report.failure?.message}`);
      console.log(`    npm run sim:damage -- ${argumentsOf(report.case)}${suffix} --trace`);
    }
  }
}
