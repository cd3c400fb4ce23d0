import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';

export interface TestResult {
  /** The group that the test belongs to, such as a client library or a deployment method. */
  readonly suite?: string;
  readonly name: string;
  readonly outcome: 'passed' | 'failed' | 'skipped';
  /** The reason why the test failed or was skipped. */
  readonly detail?: string | undefined;
  /** The number of tests that this result stands for, such as all seeds that passed. The default is 1. */
  readonly count?: number;
}

/**
 * Writes the results of a test program for CI. `$NARU_TEST_REPORT` receives the counts in the format of vitest's JSON
 * reporter, and `$NARU_TEST_JUNIT` receives JUnit XML. Each file is written only if its variable is set.
 */
export function writeReport(program: string, results: readonly TestResult[], env = process.env): void {
  const write = (path: string | undefined, text: string): void => {
    if (!path) return;
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
  };
  write(env.NARU_TEST_REPORT, JSON.stringify(countsOf(results)));
  write(env.NARU_TEST_JUNIT, junitOf(program, results));
}

export interface Counts {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly numPendingTests: number;
  /** One line for each failed test. */
  readonly failures: readonly string[];
  /** One line for each reason why tests were skipped. */
  readonly skips: readonly string[];
}

export function countsOf(results: readonly TestResult[]): Counts {
  const { passed = [], failed = [], skipped = [] } = Object.groupBy(results, ({ outcome }) => outcome);
  const total = (some: readonly TestResult[]): number => some.reduce((sum, { count = 1 }) => sum + count, 0);
  const title = ({ suite, name }: TestResult): string => (suite === undefined ? name : `${suite}: ${name}`);
  const skipsByReason = Map.groupBy(skipped, ({ detail = '' }) => detail);
  return {
    numPassedTests: total(passed),
    numFailedTests: total(failed),
    numPendingTests: total(skipped),
    failures: failed.map((result) => `${title(result)}: ${result.detail ?? ''}`),
    skips: [...skipsByReason].map(([reason, some]) => `${some.map(title).join(', ')}: ${reason}`),
  };
}

function junitOf(program: string, results: readonly TestResult[]): string {
  const cases = results.map(({ suite, name, outcome, detail = '' }) => {
    const message = `message="${escaped(detail.split('\n', 1)[0] ?? '')}"`;
    const body = {
      passed: '',
      failed: `<failure ${message}>${escaped(detail)}</failure>`,
      skipped: `<skipped ${message}/>`,
    };
    return `    <testcase classname="${escaped(suite ?? program)}" name="${escaped(name)}">${body[outcome]}</testcase>`;
  });
  const count = (wanted: TestResult['outcome']): number => results.filter(({ outcome }) => outcome === wanted).length;
  const totals = `tests="${results.length}" failures="${count('failed')}" skipped="${count('skipped')}"`;
  return [
    '<?xml version="1.0" encoding="UTF-8"?>',
    `<testsuites ${totals}>`,
    `  <testsuite name="${escaped(program)}" ${totals}>`,
    ...cases,
    '  </testsuite>',
    '</testsuites>\n',
  ].join('\n');
}

/** XML 1.0 cannot represent most control characters, so they are removed. */
function escaped(text: string): string {
  return text.replaceAll(/(?![\t\n\r])\p{Cc}/gu, '').replaceAll(/[<>&"]/g, (markup) => `&#${markup.charCodeAt(0)};`);
}
