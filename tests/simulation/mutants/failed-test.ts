import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { JsonAssertionResult, JsonTestResults } from 'vitest/node';
import { compiledPath } from '../sweep/pool.ts';
import { isBrokenLine } from './wrong-line.ts';

const root = join(import.meta.dirname, '../../..');
const vitest = join(root, 'node_modules/vitest/vitest.mjs');

/** The report of vitest gives a test that has timed out the stack of its declaration, with this placeholder. */
const timedOut = /STACK_TRACE_ERROR|(Test|Hook) timed out/;
/** The time limits of vitest do not end a test that is in an endless loop. */
const minutesMax = 15;

const hasFailed = ({ status }: JsonAssertionResult): boolean => status === 'failed';

/** The title of the first test in the file that fails with the mutant. Throws if the wrong rule is not the cause. */
export async function failedTest(file: string, mutant: string, signal: AbortSignal): Promise<string | undefined> {
  const failure = (await runTests([file], mutant, signal)).find(hasFailed);
  if (failure === undefined) return undefined;
  const { title, failureMessages } = failure;
  const message = failureMessages?.[0] ?? '';
  if (timedOut.test(message)) throw new Error(`"${title}" timed out, which a busy machine can cause too`);
  if (isBrokenLine(message)) throw new Error(message);
  const passes = async (...filter: string[]): Promise<boolean> => {
    const tests = await runTests([file, ...filter], undefined, signal);
    return !tests.some(hasFailed) && tests.some(({ status }) => status === 'passed');
  };
  // The whole file runs only if the test depends on those before it.
  if ((await passes(`--testNamePattern=${title.replace(/\W/g, '\\$&')}$`)) || (await passes())) return title;
  throw new Error(`${file} fails without a mutant`);
}

async function runTests(
  selection: readonly string[],
  mutant: string | undefined,
  signal: AbortSignal,
): Promise<JsonAssertionResult[]> {
  const directory = mkdtempSync(join(tmpdir(), 'naru-mutant-'));
  const report = join(directory, 'report.json');
  const argv = [vitest, 'run', ...selection, '--bail', '1'];
  if (mutant !== undefined) argv.push(`--execArgv=--import=${new URL('preload.ts', import.meta.url)}`);
  const env = { NODE_COMPILE_CACHE: compiledPath, ...process.env, NARU_MUTANT: mutant, NARU_TEST_REPORT: report };
  try {
    const child = spawn(process.execPath, argv, {
      cwd: root,
      env,
      signal,
      stdio: 'ignore',
      timeout: 60_000 * minutesMax,
    });
    await once(child, 'close');
    if (child.killed) throw new Error(`${selection[0]} has not ended after ${minutesMax} minutes`);
    const { testResults }: JsonTestResults = JSON.parse(readFileSync(report, 'utf8'));
    const tests = testResults.flatMap(({ assertionResults }) => assertionResults);
    if (tests.length === 0) throw new Error(`no test of ${selection[0]} ran: ${testResults[0]?.message}`);
    return tests;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
