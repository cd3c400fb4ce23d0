import { expect, onTestFinished, test, vi } from 'vitest';
import { StartNotices } from './start-notices.ts';

const missing = {
  line: 'no leader (for 15 s)',
  conditions: [{ name: 'no-leader', severity: 'error', text: 'no leader', sinceMs: 0 }],
} as const;
const found = { line: 'found a leader', conditions: [] };

function setUp() {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const lines: string[] = [];
  return { lines, notices: new StartNotices((node, { line }) => lines.push(`${node}: ${line}`)) };
}

test('a slow start reports only what outlasts it', () => {
  const { lines, notices } = setUp();
  for (const node of ['a', 'b', 'c']) {
    notices.progressed();
    notices.add(node, missing);
    vi.advanceTimersByTime(10_000);
    if (node !== 'b') notices.add(node, found);
  }
  notices.completed();
  expect(lines).toEqual([]);
  vi.advanceTimersByTime(5_000);
  expect(lines).toEqual(['b: no leader']);
});

test('a start that is stuck says why, and when it continues', () => {
  const { lines, notices } = setUp();
  notices.progressed();
  notices.add('a', missing);
  vi.advanceTimersByTime(20_000);
  notices.add('a', found);
  expect(lines).toEqual(['a: no leader', 'a: found a leader']);
});
