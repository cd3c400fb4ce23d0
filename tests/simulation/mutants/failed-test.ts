import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { JsonAssertionResult, JsonTestResults } from 'vitest/node';

const root = join(import.meta.dirname, '../../..');
const vitest = join(root, 'node_modules/vitest/vitest.mjs');

/** By file: many mutants share one. */
const failuresWithoutMutant = new Map<string, Promise<JsonAssertionResult | undefined>>();

/** The title of the first test in the file that fails with the mutant. Throws if the file fails without it, too. */
export async function failedTest(file: string, mutant: string, signal: AbortSignal): Promise<string | undefined> {
  const without = failuresWithoutMutant.get(file) ?? firstFailure(file, undefined, signal);
  failuresWithoutMutant.set(file, without);
  if ((await without) !== undefined) throw new Error(`${file} fails without a mutant`);
  const failure = await firstFailure(file, mutant, signal);
  const [message] = failure?.failureMessages ?? [];
  // A wrong line that names something unknown is a broken mutant, not a found one.
  if (message?.startsWith('ReferenceError')) throw new Error(`${mutant}: ${message}`);
  return failure?.title;
}

async function firstFailure(
  file: string,
  mutant: string | undefined,
  signal: AbortSignal,
): Promise<JsonAssertionResult | undefined> {
  const directory = mkdtempSync(join(tmpdir(), 'naru-mutant-'));
  const report = join(directory, 'report.json');
  const argv = [vitest, 'run', file, '--bail', '1'];
  if (mutant !== undefined) argv.push(`--execArgv=--import=${new URL('preload.ts', import.meta.url)}`);
  const env = { ...process.env, NARU_MUTANT: mutant, NARU_TEST_REPORT: report };
  try {
    await once(spawn(process.execPath, argv, { cwd: root, env, signal, stdio: 'ignore' }), 'close');
    const { testResults }: JsonTestResults = JSON.parse(readFileSync(report, 'utf8'));
    const tests = testResults.flatMap(({ assertionResults }) => assertionResults);
    if (tests.length === 0) throw new Error(`no test of ${file} ran: ${testResults[0]?.message}`);
    return tests.find(({ status }) => status === 'failed');
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}
