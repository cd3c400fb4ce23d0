import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { writeReport } from './report.ts';

test('writes the counts as JSON and the tests as JUnit XML', () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'naru-report-'));
  const env = { NARU_TEST_REPORT: join(folder.path, 'a.json'), NARU_TEST_JUNIT: join(folder.path, 'junit/a.xml') };
  writeReport(
    'example',
    [
      { name: '7 seeds', outcome: 'passed', count: 7 },
      { suite: 'kcat', name: 'reads "a"', outcome: 'failed', detail: '1 < 2 & \u001b3\nsecond line' },
      { name: 'java', outcome: 'skipped', detail: 'not installed' },
      { name: 'streams', outcome: 'skipped', detail: 'not installed' },
    ],
    env,
  );
  expect(JSON.parse(readFileSync(env.NARU_TEST_REPORT, 'utf8'))).toEqual({
    numPassedTests: 7,
    numFailedTests: 1,
    numPendingTests: 2,
    failures: ['kcat: reads "a": 1 < 2 & \u001b3\nsecond line'],
    skips: ['java, streams: not installed'],
  });
  const xml = readFileSync(env.NARU_TEST_JUNIT, 'utf8');
  expect(xml).toContain('<testsuite name="example" tests="4" failures="1" skipped="2">');
  expect(xml).toContain(
    '<testcase classname="kcat" name="reads &#34;a&#34;"><failure message="1 &#60; 2 &#38; 3">1 &#60; 2 &#38; 3\nsecond line</failure>',
  );
  expect(xml).toContain('<testcase classname="example" name="java"><skipped message="not installed"/></testcase>');
});
