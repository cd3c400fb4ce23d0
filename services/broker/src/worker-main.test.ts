import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';

const moduleOf = (specifier: string): string => JSON.stringify(import.meta.resolve(specifier));
const batchesCount = 12;

test('in a small container, checking a compressed batch does not cost a full garbage collection', () => {
  // Java's producer writes zstd without the size of the content, which is then decompressed in pieces.
  const program = `
    import zlib from 'node:zlib';
    import { batchHeaderBytes, decompress, encodeBatch } from ${moduleOf('@naru/record')};
    import { TaskMemory } from ${moduleOf('@naru/runtime/workers')};
    import { createNodeWorkers } from ${moduleOf('../../../packages/runtime/src/node/workers.ts')};
    import { checkBatchTask } from ${moduleOf('./requests/produce/record-check.ts')};
    const records = [{ key: null, value: Buffer.alloc(300_000), timestampMs: 1 }];
    const batches = ['gzip', 'snappy', 'lz4', 'zstd'].map((compression) => encodeBatch({ records, compression }));
    const content = decompress('zstd', batches[3].subarray(batchHeaderBytes));
    const unsized = zlib.zstdCompressSync(content, { params: { [zlib.constants.ZSTD_c_contentSizeFlag]: 0 } });
    batches.push(Buffer.concat([batches[3].subarray(0, batchHeaderBytes), unsized]));
    batches[4].writeInt32BE(batches[4].length - 12, 8);
    const workers = createNodeWorkers({ threadsMax: 1, garbageBytesMax: 250_000 });
    for (const batch of batches)
      for (let i = 0; i < ${batchesCount}; i++) {
        const memory = [new TaskMemory()];
        memory[0].reserve(batch.length).set(batch);
        const { verdict } = await workers.run(checkBatchTask, { firstIndex: 0, decodedBytesMax: 1e6 }, { memory });
        if (verdict.kind !== 'accepted') throw new Error(verdict.message);
      }`;
  const argv = ['--trace-gc', '--input-type=module', '--eval', program];
  // A mutant is a preloaded module, which reaches the thread of the child process only through its environment.
  const env = { ...process.env, NODE_OPTIONS: process.execArgv.filter((arg) => arg.startsWith('--import=')).join(' ') };
  const trace = execFileSync(process.execPath, argv, { encoding: 'utf8', env });
  const forced = trace.match(/Mark-Compact.* testing/g) ?? [];
  // The first collection measures what the thread needs, and shows that the trace is understood.
  expect(forced.length).toBeGreaterThan(0);
  expect(forced.length).toBeLessThan(batchesCount);
});
