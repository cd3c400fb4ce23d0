import { fileURLToPath } from 'node:url';
import { UsageError } from '../../harness/command-line.ts';
import { RunLog } from '../swarm/run-log.ts';
import { runInWorkers } from '../sweep/pool.ts';
import { seedOfCode } from '../sweep/seed-tasks.ts';
import { TaskQueue } from '../sweep/task-queue.ts';
import type { Options } from './arguments.ts';
import { argumentsOf, type Case, type CaseReport } from './cases.ts';
import { rankByCoverage } from './coverage.ts';
import { keptCases } from './kept-cases.ts';
import { isMixedPath } from './mixed-damage.ts';
import { DamageCases } from './play.ts';

export interface DamageCheck {
  readonly case: Case;
  /** The case has never failed, and changes nothing or produces the same disk as another case. */
  readonly isRedundant: boolean;
}

const printEveryMs = 30_000;
const examplesPerKind = 3;
/** For each outage. The mixtures are then about a third of all cases. */
const mixedSeedsCount = 300;

/** Runs the selected cases and prints a summary, even if interrupted. Returns false if a case failed. */
export async function sweepDamage(options: Options, signal: AbortSignal): Promise<boolean> {
  const player = new DamageCases();
  const checks = await select(player, options);
  const queue = new TaskQueue(checks, options.limitMs);
  if (options.list) {
    for (const check of checks) console.log(argumentsOf(check.case));
    return true;
  }
  if (options.trace && checks.length > 1)
    throw new UsageError(`--trace prints one case, but ${checks.length} are selected`);
  const reports = checks.length === 1 ? await playOne(player, queue, options) : await playAll(queue, options, signal);
  const failed = reports.filter(({ failure }) => failure !== undefined);
  printFailures(failed, options);
  const mean = (of: (report: CaseReport) => number): string =>
    (reports.reduce((sum, report) => sum + of(report), 0) / Math.max(1, reports.length)).toFixed(0);
  console.log(`a case took ${mean((r) => r.events)} events and ${mean((r) => r.cpuMs)} ms of CPU time on average`);
  return queue.close('damage');
}

async function select(player: DamageCases, options: Options): Promise<DamageCheck[]> {
  const failures = keptCases.map(argumentsOf);
  const all: DamageCheck[] = [];
  const seed = options.seed === 'code' ? seedOfCode() : options.seed;
  const { path = '' } = options;
  const mixedPaths = isMixedPath(path) ? [path] : Array.from({ length: mixedSeedsCount }, (_, i) => `${seed}-${i}`);
  for (const situation of options.situations) {
    const { cases, skipped } = await player.list(situation, mixedPaths);
    for (const each of cases) all.push({ case: each, isRedundant: false });
    for (const each of skipped) all.push({ case: each, isRedundant: !failures.includes(argumentsOf(each)) });
  }
  const matching = all.filter((check) => options.selects(check.case));
  const selected = matching.filter(({ isRedundant }) => !isRedundant || options.path !== undefined);
  if (selected.length === 0)
    throw new UsageError('no case matches; --list without --path and --match prints the paths');
  const { covering, others } = rankByCoverage(selected, failures, seed);
  console.log(`${selected.length} cases; the first ${covering.length} cover past failures, file types and damage`);
  console.log(`${matching.length - selected.length} more combinations change nothing, or repeat one of these cases`);
  return [...covering, ...(options.covering ? [] : others)].slice(0, options.sample);
}

async function playOne(player: DamageCases, queue: TaskQueue<DamageCheck>, options: Options): Promise<CaseReport[]> {
  const check = queue.next();
  if (check === undefined) return [];
  const report = await player.play(check.case, new RunLog(options.trace ? console.log : undefined));
  queue.finish(argumentsOf(check.case), report.failure?.message);
  return [report];
}

async function playAll(queue: TaskQueue<DamageCheck>, options: Options, signal: AbortSignal): Promise<CaseReport[]> {
  const reports: CaseReport[] = [];
  let printedMs = performance.now();
  const preload = new URL('../mutants/preload.ts', import.meta.url).href;
  await runInWorkers<DamageCheck, CaseReport>({
    workerPath: fileURLToPath(new URL('./worker.ts', import.meta.url)),
    workers: options.workers,
    ...(options.mutant !== undefined && { execArgv: ['--import', preload], env: { NARU_MUTANT: options.mutant } }),
    signal,
    nextTask: () => queue.next(),
    lost: (check, message) => ({ case: check.case, failure: { kind: 'crash', message }, events: 0, cpuMs: 0 }),
    onReport: (report, check) => {
      reports.push(report);
      queue.finish(argumentsOf(check.case), report.failure?.message);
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
