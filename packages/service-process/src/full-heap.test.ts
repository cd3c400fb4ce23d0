import { spawnSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { expect, test } from 'vitest';

/** Fills a share of a small heap, and then does little but collect, as a full broker does in a flood of requests. */
function collectAt(share: number) {
  const program = `
    import { ProcessHeap } from ${JSON.stringify(import.meta.resolve('./process-heap.ts'))};
    const heap = new ProcessHeap({ monotonicMs: () => 0 });
    globalThis.state = [];
    while (heap.liveBytes < ${share} * heap.limitBytes) {
      for (let i = 0; i < 2_000; i++) state.push(new Array(100).fill(0));
      heap.resident.collect();
    }
    for (let i = 0; i < 20; i++) heap.resident.collect();`;
  const options = ['--max-old-space-size=80', '--max-semi-space-size=1', '--input-type=module'];
  return spawnSync(process.execPath, [...options, '--eval', program], { cwd: tmpdir(), encoding: 'utf8' });
}

test('frequent collections do not end a node whose heap is as full as its budget allows', () => {
  expect(collectAt(0.85)).toMatchObject({ status: 0 });
});

test('a node whose heap keeps growing still ends', () => {
  expect(collectAt(2).stderr).toContain('heap out of memory');
});
