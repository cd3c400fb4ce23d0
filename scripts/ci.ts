/**
 * Runs the stages of `.ci/run`, which `ci/gates.ts` and `ci/exploration.ts` define.
 *
 * The output ends with the failures and skips of all stages, one line for each stage, and the totals.
 */
import { totalmem } from 'node:os';
import { join } from 'node:path';
import { interruptedStatus, runCommand } from '../tests/harness/command-line.ts';
import { type Exploration, tooLargeFor, turnsOf } from './ci/exploration.ts';
import { gates, reportsFolder, type Stage } from './ci/gates.ts';
import { type Plan, planOf, usage } from './ci/plan.ts';
import { installMissing, root } from './ci/programs.ts';
import { Results } from './ci/results.ts';
import { type Outcome, runStage } from './ci/run-stage.ts';
import { testFiles } from './test-tiers.ts';

/** These limits keep the closing lines visible, however many tests fail. */
const remarksMax = 40;
const remarkCharsMax = 300;

const interruption = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => interruption.abort());

const results = new Results(root);
const outcomes: Outcome[] = [];
const remarks: string[] = [];
const lines: string[] = [];

await runCommand(async () => {
  const plan = planOf(process.argv.slice(2));
  if (plan.change !== undefined) console.log(plan.change);
  if (plan.action === 'help') console.log(usage);
  else if (plan.action === 'list') printList(plan);
  else {
    await (plan.exploration === undefined ? runAll(plan) : explore(plan.exploration));
    printSummary(plan);
  }
  return interruption.signal.aborted ? interruptedStatus : hasFailed() ? 1 : 0;
});

async function runAll({ stages, failsFast, resumes }: Plan): Promise<void> {
  installMissing(stages.flatMap(({ programs = [] }) => programs));
  const runInSequence = async (queue: Iterable<Stage>): Promise<void> => {
    for (const stage of queue) {
      const earlier = resumes && results.passed(stage);
      if (earlier) report(stage, earlier, earlier.minutes, ', in an earlier run');
      else if (interruption.signal.aborted || (failsFast && hasFailed())) lines.push(`not run ${stage.name}`);
      else await run(stage);
    }
  };
  const { alone = [], paired = [], background = [] } = Object.groupBy(stages, ({ runs = 'alone' }) => runs);
  const inBackground = runInSequence(background);
  await runInSequence(alone);
  const pairedQueue = paired.values();
  await Promise.all([runInSequence(pairedQueue), runInSequence(pairedQueue), inBackground]);
}

async function explore(exploration: Exploration): Promise<void> {
  const skipped = tooLargeFor(exploration, Math.min(totalmem(), process.constrainedMemory() || Infinity));
  for (const { name, memoryGb } of skipped) lines.push(`not run ${name}: it needs a machine with ${memoryGb} GB`);
  const searches = exploration.searches.filter((search) => !skipped.includes(search));
  const turns = function* (): Generator<Stage> {
    for (const { stage, failed } of results.turns)
      if (failed > 0 && searches.some(({ name }) => name === stage.search)) yield stage;
    yield* turnsOf({ ...exploration, searches }, () => process.uptime() / 60);
  };
  for (const turn of turns()) {
    installMissing(turn.programs ?? []);
    await run(turn);
    if (interruption.signal.aborted) return;
    if (hasFailed()) return void lines.push(`To repeat the search that failed: ${turn.command}`);
  }
}

function printList(plan: Plan): void {
  for (const { name, description, command, files = [] } of plan.stages)
    console.log([`${name}: ${description}\n    ${command}`, ...files].join('\n        '));
  const listed = plan.stages.flatMap(({ files = [] }) => files);
  if (listed.length > 0) console.log(`These tiers have ${listed.length} of the ${testFiles.length} test files.`);
  for (const line of missingFor(plan)) console.log(line);
}

function missingFor({ needed, exploration }: Plan): string[] {
  if (needed === undefined && exploration === undefined) return [];
  return [`A release of this commit still needs: ${results.missing(needed ?? gates.release).join(', ') || 'nothing'}`];
}

function printSummary(plan: Plan): void {
  lines.push(...missingFor(plan));
  for (const remark of remarks.slice(0, remarksMax)) console.log(remark.replaceAll('\n', ' ').slice(0, remarkCharsMax));
  if (remarks.length > remarksMax) console.log(`and ${remarks.length - remarksMax} more`);
  console.log(`\n${lines.join('\n')}\nTotal time: ${(process.uptime() / 60).toFixed(1)} min\n${totalsOf(outcomes)}`);
}

async function run(stage: Stage): Promise<void> {
  console.log(`\n=== ${stage.name}: ${stage.command}`);
  const start = performance.now();
  const outcome = await runStage(stage, join(root, reportsFolder), interruption.signal);
  const minutes = (performance.now() - start) / 60_000;
  if (!interruption.signal.aborted) results.add(stage, outcome, minutes);
  report(stage, outcome, minutes, stage.runs === 'background' ? ', in the background' : '');
}

function report(stage: Stage, outcome: Outcome, minutes: number, where: string): void {
  const [verdict, log] = outcome.failed === 0 ? ['ok', ''] : ['FAILED', ` (${reportsFolder}/${stage.name}.log)`];
  outcomes.push(outcome);
  remarks.push(...outcome.remarks.map((remark) => `${stage.name}: ${remark}`));
  lines.push(`${verdict.padEnd(7)} ${stage.name}: ${totalsOf([outcome])} in ${minutes.toFixed(1)} min${where}${log}`);
}

function hasFailed(): boolean {
  return outcomes.some(({ failed }) => failed > 0);
}

function totalsOf(some: readonly Outcome[]): string {
  const sum = (field: 'passed' | 'failed' | 'skipped'): number => some.reduce((total, one) => total + one[field], 0);
  return `${sum('passed')} passed, ${sum('failed')} failed${sum('skipped') === 0 ? '' : `, ${sum('skipped')} skipped`}`;
}
