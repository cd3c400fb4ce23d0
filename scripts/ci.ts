/**
 * Runs the stages of a profile without installing anything: `node scripts/ci.ts [PROFILE] [STAGE…]`.
 * `scripts/ci/profiles.ts` defines the profiles.
 *
 * The output ends with the failures and skips of all stages, one line for each stage, and the totals. If a stage fails,
 * the remaining stages still run, and the exit status is 1.
 */
import { join } from 'node:path';
import { reportsFolder, type Stage, selectStages } from './ci/profiles.ts';
import { root } from './ci/programs.ts';
import { type Outcome, runStage } from './ci/run-stage.ts';

/** These limits keep the closing lines visible, however many tests fail. */
const remarksMax = 40;
const remarkCharsMax = 300;

const interruption = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => interruption.abort());

const outcomes: Outcome[] = [];
const remarks: string[] = [];
const lines: string[] = [];
const stages = selectStages(process.argv.slice(2));
await runInSequence(stages.filter(({ sharesMachine }) => !sharesMachine));
const sharedQueue = stages.filter(({ sharesMachine }) => sharesMachine).values();
await Promise.all([runInSequence(sharedQueue), runInSequence(sharedQueue)]);

for (const remark of remarks.slice(0, remarksMax)) console.log(remark.replaceAll('\n', ' ').slice(0, remarkCharsMax));
if (remarks.length > remarksMax) console.log(`and ${remarks.length - remarksMax} more`);
console.log(`\n${lines.join('\n')}\n${totalsOf(outcomes)}`);
process.exitCode = interruption.signal.aborted ? 130 : outcomes.some(({ failed }) => failed > 0) ? 1 : 0;

async function runInSequence(queue: Iterable<Stage>): Promise<void> {
  for (const stage of queue) {
    if (interruption.signal.aborted) break;
    console.log(`\n=== ${stage.name}: ${stage.command}`);
    const start = performance.now();
    const outcome = await runStage(stage, join(root, reportsFolder), interruption.signal);
    const minutes = ((performance.now() - start) / 60_000).toFixed(1);
    const [verdict, log] = outcome.failed === 0 ? ['ok', ''] : ['FAILED', ` (${reportsFolder}/${stage.name}.log)`];
    outcomes.push(outcome);
    remarks.push(...outcome.remarks.map((remark) => `${stage.name}: ${remark}`));
    lines.push(`${verdict.padEnd(6)} ${stage.name}: ${totalsOf([outcome])} in ${minutes} min${log}`);
  }
}

function totalsOf(some: readonly Outcome[]): string {
  const sum = (field: 'passed' | 'failed' | 'skipped'): number => some.reduce((total, one) => total + one[field], 0);
  return `${sum('passed')} passed, ${sum('failed')} failed${sum('skipped') === 0 ? '' : `, ${sum('skipped')} skipped`}`;
}
