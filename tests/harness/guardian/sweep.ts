/** What a guardian does after the end of its run. The arguments are the run's folder and the start of its process. */
import { existsSync, readdirSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { allProcesses, killIfRunning, readProcessFile } from './process-table.ts';
import { removeTree } from './remove-tree.ts';

const [folder = '', runStartTicks] = process.argv.slice(2);
const owned = join(folder, '.owned');
// The folder is missing if it was inside a folder that a test has deleted.
const paths = (): string[] =>
  existsSync(owned) ? [...readdirSync(owned).map((link) => readlinkSync(join(owned, link))), folder] : [];

await persist(() => {
  const pids = processesOfRun();
  for (const pid of pids) killIfRunning(pid);
  if (pids.length > 0) throw new Error(`the processes ${pids.join(', ')} do not end`);
});
await Promise.all(paths().map((path) => persist(() => removeTree(path))));

/** A process belongs to the run that its environment names. Without the variable, it belongs to that of its parent. */
function processesOfRun(): number[] {
  const younger = allProcesses().filter(({ startTicks }) => startTicks >= Number(runStartTicks));
  const parents = new Map(younger.map(({ pid, parent }) => [pid, parent]));
  const runOf = (pid: number): string | undefined => {
    const parent = parents.get(pid);
    if (parent === undefined) return undefined;
    return /(?:^|\0)NARU_TEST_RUN=([^\0]*)/.exec(readProcessFile(pid, 'environ'))?.[1] ?? runOf(parent);
  };
  return folder === '' ? [] : [...parents.keys()].filter((pid) => runOf(pid) === folder);
}

/** Repeats a step for up to 20 seconds, because a killed process holds its files and its control group for a while. */
async function persist(step: () => void): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return step();
    } catch (error) {
      if (attempt === 200) return console.error(`cannot clean up after a test run: ${(error as Error).message}`);
      await delay(100);
    }
  }
}
