import { setImmediate } from 'node:timers/promises';
import { parentPort, workerData } from 'node:worker_threads';
import { injectLine } from '../../simulation/mutants/inject.ts';
import type { WrongLine } from '../../simulation/mutants/wrong-line.ts';
import { keptInputs, loadTarget } from '../inputs.ts';
import { Coverage } from './coverage.ts';
import { CurrentInput } from './current-input.ts';
import type { Finding } from './search.ts';

export interface Task {
  readonly name: string;
  readonly seed: number;
  readonly ms: number;
  readonly inputsMax: number;
  readonly isTimed: boolean;
  readonly memory: SharedArrayBuffer;
  /** The mutant to inject into the product code. */
  readonly mutant: WrongLine | undefined;
}

/** The report that the worker sends about once a second and at the end. */
export interface Progress {
  readonly runs: number;
  readonly accepted: number;
  /** Regions of the product's code that were reached. */
  readonly regions: number;
  readonly isDone: boolean;
  readonly finding?: Finding | undefined;
  /** The inputs that reached code that the seeds did not reach. Included only in the final report. */
  readonly furtherInputs: readonly Uint8Array[];
}

/** The time between yields to the event loop. A yield costs more than most inputs. */
const turnMs = 20;
const reportMs = 1_000;

async function work({ name, seed, ms, inputsMax, isTimed, memory, mutant }: Task): Promise<void> {
  if (mutant !== undefined) injectLine(mutant);
  const coverage = new Coverage();
  coverage.install();
  // This module imports product code, which must not be loaded earlier.
  const { Search } = await import('./search.ts');
  const target = await loadTarget(name);
  const current = new CurrentInput(memory);
  const search = new Search(target, coverage, seed, isTimed, (input) => current.set(input));
  const report = (finding?: Finding, isDone = finding !== undefined): void => {
    const { runs, accepted, furtherInputs } = search;
    const inputs = isDone ? furtherInputs.filter((input) => !target.seeds.some((seed) => input.equals(seed))) : [];
    const progress: Progress = {
      runs,
      accepted,
      regions: coverage.reachedCount,
      isDone,
      finding,
      furtherInputs: inputs,
    };
    parentPort?.postMessage(progress);
  };
  const first = [Buffer.alloc(0), ...target.seeds, ...keptInputs(name).map(({ input }) => input)];
  for (const input of first) {
    const finding = await search.try(Buffer.from(input), target.seeds.includes(input));
    if (finding !== undefined) return report(finding);
  }
  const endMs = performance.now() + ms;
  const isOver = (atMs: number): boolean => performance.now() >= atMs || search.runs >= inputsMax;
  for (let reportedMs = 0; !isOver(endMs); await setImmediate()) {
    for (const turnEndMs = performance.now() + turnMs; !isOver(turnEndMs); ) {
      const finding = await search.step();
      if (finding !== undefined) return report(finding);
    }
    if (performance.now() - reportedMs < reportMs) continue;
    reportedMs = performance.now();
    report();
  }
  report(undefined, true);
}

await work(workerData as Task);
