import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join, relative } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { JsonTestResults } from 'vitest/node';
import { type Counts, writeReport } from '../../tests/harness/report.ts';
import { machineFor, unexpectedSkips } from './expected-skips.ts';
import type { Stage } from './gates.ts';
import { root, searchPath } from './programs.ts';

export interface Outcome {
  readonly passed: number;
  readonly failed: number;
  readonly skipped: number;
  /** One line for each failure and for each reason why tests were skipped. */
  readonly remarks: readonly string[];
}

/** A report of vitest's JSON reporter or of `writeReport`. */
type Report = Pick<Counts, 'numPassedTests' | 'numFailedTests' | 'numPendingTests'> &
  Partial<Counts & Pick<JsonTestResults, 'testResults'>>;

/**
 * Runs a stage, and leaves `NAME.xml` (JUnit) in `folder`. If the stage fails, `NAME.log` contains its output.
 *
 * A command can write its counts to `$NARU_TEST_REPORT` and its JUnit report to `$NARU_TEST_JUNIT`. A command that
 * writes no counts is counted as one test.
 */
export async function runStage(
  stage: Stage,
  folder: string,
  signal: AbortSignal,
  machine = machineFor(stage),
): Promise<Outcome> {
  const [json, xml, log] = ['json', 'xml', 'log'].map((type) => join(folder, `${stage.name}.${type}`)) as [
    string,
    string,
    string,
  ];
  mkdirSync(folder, { recursive: true });
  for (const file of [json, xml, log]) rmSync(file, { force: true });
  const env = { NARU_TEST_REPORT: json, NARU_TEST_JUNIT: xml };
  const failure = await execute(stage, env, log, signal);
  if (!existsSync(json)) {
    writeReport(stage.name, [{ name: stage.command, outcome: failure ? 'failed' : 'passed', detail: failure }], env);
  }
  let outcome = outcomeOf(JSON.parse(readFileSync(json, 'utf8')));
  // A command can fail outside the tests that it counts, or find no tests.
  if (outcome.failed === 0 && (failure !== undefined || outcome.passed + outcome.skipped === 0)) {
    const detail = failure ?? 'no test ran';
    outcome = { ...outcome, failed: 1, remarks: [...outcome.remarks, detail] };
    writeReport(stage.name, [{ name: stage.command, outcome: 'failed', detail }], { NARU_TEST_JUNIT: xml });
  }
  // A failed hook also skips tests, and they would hide the failure.
  if (outcome.failed === 0 && outcome.skipped > 0) {
    const junit = readFileSync(xml, 'utf8');
    const titles = unexpectedSkips(stage.name, junit, machine);
    const remarks = [
      ...titles.map((title) => `skipped, but not declared in expected-skips.ts: ${title}`),
      ...outcome.remarks,
    ];
    outcome = { ...outcome, failed: titles.length, skipped: outcome.skipped - titles.length, remarks };
  }
  rmSync(json);
  if (outcome.failed === 0) rmSync(log, { force: true });
  return outcome;
}

/** Linux divides processor time among sessions before it considers priorities, and each stage is a session. */
const lowestPriority = '{ renice -n 19 -p $$; echo 19 > /proc/self/autogroup; } > /dev/null 2>&1; ';

/** Returns the reason why the command failed, or undefined if it succeeded. */
async function execute(stage: Stage, env: object, log: string, signal: AbortSignal): Promise<string | undefined> {
  const child = spawn('sh', ['-c', `${stage.runs === 'background' ? lowestPriority : ''}${stage.command}`], {
    cwd: root,
    env: { ...process.env, PATH: searchPath, ...env },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  const closed = once(child, 'close');
  for (const stream of [child.stdout, child.stderr]) {
    stream.on('data', (chunk: Buffer) => {
      process.stdout.write(chunk);
      appendFileSync(log, chunk);
    });
  }
  const killGroup = (how: NodeJS.Signals): void => {
    try {
      process.kill(-(child.pid as number), how);
    } catch {
      // All processes of the group have exited.
    }
  };
  const timeout = AbortSignal.timeout(Math.ceil(stage.minutesMax * 60_000));
  const stopped = AbortSignal.any([signal, timeout]);
  const exited = once(child, 'exit');
  if (await Promise.race([exited.then(() => false), once(stopped, 'abort').then(() => true)])) {
    // The harnesses remove their namespaces and mounts when they are interrupted.
    killGroup('SIGINT');
    await Promise.race([closed, delay(20_000, undefined, { ref: false })]);
  }
  const wasStopped = stopped.aborted;
  // No process may outlive its stage.
  killGroup('SIGKILL');
  const [status, killedBy] = await exited;
  // A daemon outside the group can keep the pipes open.
  await Promise.race([closed, delay(2_000, undefined, { ref: false })]);
  for (const stream of [child.stdout, child.stderr]) stream.destroy();
  if (wasStopped) return signal.aborted ? 'interrupted' : `not finished after ${stage.minutesMax} minutes`;
  if (killedBy !== null) return `killed by ${killedBy}`;
  return status === 0 ? undefined : `exit status ${status}`;
}

function outcomeOf(report: Report): Outcome {
  const { failures = [], skips = [], testResults = [] } = report;
  const firstLine = (message = ''): string => message.split('\n', 1)[0] ?? '';
  const inFiles = testResults.flatMap(({ name, status, message, assertionResults }) => {
    const file = relative(root, name);
    const failed = assertionResults.filter((result) => result.status === 'failed');
    if (status === 'failed' && failed.length === 0) return [`${file}: ${firstLine(message)}`];
    return failed.map(({ fullName, failureMessages }) => `${file} > ${fullName}: ${firstLine(failureMessages?.[0])}`);
  });
  return {
    passed: report.numPassedTests,
    failed: report.numFailedTests,
    skipped: report.numPendingTests,
    remarks: [...failures, ...inFiles, ...skips.map((skip) => `skipped ${skip}`)],
  };
}
