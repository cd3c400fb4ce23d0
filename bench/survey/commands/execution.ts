// Runs one step as a process, and measures it.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { allProcesses } from '../../../tests/harness/guardian/process-table.ts';
import { lastLine, Program } from '../../../tests/harness/processes.ts';
import { cpuSecondsOf, exitedChildrenSeconds, peakMebibytesOf, resetPeakMemory } from '../../usage.ts';
import type { Cost } from '../timing.ts';
import { filled, type Stage, type Step, type Variables } from './scene.ts';

const sampleMs = 10;
const timeoutMs = 120_000;

/** The command, the servers that this process has started, and their descendants. */
function descendants(): number[] {
  const children = Map.groupBy(allProcesses(), ({ parent }) => parent);
  const below = (parent: number): number[] => (children.get(parent) ?? []).flatMap(({ pid }) => [pid, ...below(pid)]);
  return below(process.pid);
}

/** The time of a process that exits moves to its parent, so the sum keeps that of nodes which a command restarts. */
function cpuSecondsWith(pids: readonly number[]): number {
  const own = pids.map((pid) => cpuSecondsOf([pid]) + exitedChildrenSeconds(pid) || 0);
  return own.reduce((sum, seconds) => sum + seconds, exitedChildrenSeconds(process.pid));
}

/** `command` is the program with the arguments that precede those of the step. */
export async function execute(
  command: readonly string[],
  step: Step,
  stage: Stage,
  variables: Variables,
): Promise<Cost> {
  const { directory, size, resources } = stage;
  await step.prepare?.(variables);
  const [file = '', ...argv] = [...command, ...filled(step.line, variables).split(' ')];
  const input = step.stdin === undefined ? '' : readFileSync(join(directory, step.stdin));
  const servers = descendants();
  resetPeakMemory(servers);
  const [cpuBefore, startMs] = [cpuSecondsWith(servers), performance.now()];
  const program = new Program(file, argv, { cwd: directory });
  resources.defer(async () => void (await program.stop()));
  let ownMiB = 0;
  // The peak of a process cannot be read after its exit.
  const sample = (): void => {
    ownMiB = Math.max(ownMiB, peakMebibytesOf(program.child.pid as number) || 0);
  };
  const sampler = setInterval(sample, sampleMs);
  try {
    program.child.stdin.end(input);
    const { ready } = step;
    if (ready !== undefined) await program.waitUntilReady('it', () => ready.test(program.stdout), timeoutMs, sampleMs);
    else if ((await program.closeInput(timeoutMs)) !== 0) throw new Error(`it ${program.exitReason}`);
  } finally {
    clearInterval(sampler);
  }
  const elapsedMs = performance.now() - startMs;
  const after = descendants();
  const cpuMs = 1_000 * (cpuSecondsWith(after) - cpuBefore);
  const others = after.filter((pid) => pid !== program.child.pid);
  const memoryMiB = others.reduce((sum, pid) => sum + (peakMebibytesOf(pid) || 0), ownMiB);
  const count = step.each && (program.stdout.match(step.each)?.length ?? 0);
  if (count !== undefined && count < size)
    throw new Error(`it printed ${count} of ${size} results, and ended with: ${lastLine(program.output)}`);
  return { elapsedMs, cpuMs, memoryMiB };
}
