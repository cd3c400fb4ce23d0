import { spawnSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { expect, test } from 'vitest';

/** Fills a share of a small heap, and then does little but collect, as a full broker does in a flood of requests. */
function collectAt(share: number, hasBudget = true) {
  const program = `
    import { ProcessHeap } from ${JSON.stringify(import.meta.resolve('./process-heap.ts'))};
    const heap = new ProcessHeap({ monotonicMs: () => 0 });
    if (${hasBudget}) heap.onCollected(() => {});
    globalThis.state = [];
    while (heap.liveBytes < ${share} * heap.limitBytes) {
      for (let i = 0; i < (heap.liveBytes < 0.8 * heap.limitBytes ? 2_000 : 400); i++) state.push(new Array(100).fill(0));
      heap.resident.collect();
    }
    for (let i = 0; i < 20; i++) heap.resident.collect();`;
  const options = ['--max-old-space-size=80', '--max-semi-space-size=1', '--input-type=module'];
  return spawnSync(process.execPath, [...options, '--eval', program], { cwd: tmpdir(), encoding: 'utf8' });
}

test('frequent collections do not end a node whose heap is as full as its budget allows', () => {
  expect(collectAt(0.85)).toMatchObject({ status: 0 });
});

test.each([
  ['a node beyond its budget', 0.955, true],
  ['a process without a budget', 0.85, false],
])('%s ends instead of collecting endlessly', (_, share, hasBudget) => {
  expect(collectAt(share, hasBudget).stderr).toContain('Ineffective mark-compacts');
});
