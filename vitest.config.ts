import { availableParallelism, totalmem } from 'node:os';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { filesOfTiers, testFiles } from './scripts/test-tiers.ts';

const { NARU_TEST_REPORT: json, NARU_TEST_JUNIT: junit } = process.env;
const outputFile = { ...(json ? { json } : {}), ...(junit ? { junit } : {}) };

/**
 * By default, every 64 MB of new buffers start a full collection, which doubles the time of a simulation with large
 * records. These options cause longer pauses instead, so the tiers with real clusters do not use them. A worker
 * then needs up to 3 GB.
 */
const fewerCollections = [
  '--initial-old-space-size=256',
  '--external-memory-accounted-in-global-limit',
  '--no-incremental-marking',
  '--single-threaded-gc',
];
const hasMemory = Math.min(totalmem(), process.constrainedMemory() || Infinity) > 4e9 * availableParallelism();

export default defineConfig(({ mode }) => ({
  test: {
    include: mode === 'test' ? [...testFiles] : filesOfTiers(...mode.split(',')),
    // `npm test` must need only `npm install`, so its tests and their child processes find no program of the system.
    env: mode === 'quick' ? { PATH: join(import.meta.dirname, 'node_modules/.bin') } : {},
    testTimeout: 60_000,
    hookTimeout: 60_000,
    // A busy machine can exceed the default of one second.
    expect: { poll: { timeout: 20_000 } },
    pool: 'forks',
    // Simulations allocate many short-lived objects. A larger young generation saves a tenth of their time.
    execArgv: ['--min-semi-space-size=32', ...(mode === 'simulation' && hasMemory ? fewerCollections : [])],
    // Each process loads the sources once for all its files. A test must restore anything it replaces in a module.
    isolate: false,
    // By default, vitest leaves one processor idle.
    maxWorkers: '100%',
    // Node loads the TypeScript sources itself, as it does in production. This takes a third less CPU time than Vite.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    globalSetup: 'tests/harness/guardian/vitest-setup.ts',
    setupFiles: [
      'tests/harness/guardian/vitest-setup.ts',
      'scripts/test-seed.ts',
      'scripts/test-compile-cache.ts',
      'scripts/test-poison.ts',
      'tests/harness/unexpected-errors.ts',
    ],
    reporters: ['default', ...Object.keys(outputFile)],
    outputFile,
  },
}));
