import { defaultExclude, defineConfig } from 'vitest/config';

const report = process.env.NARU_TEST_REPORT;

export default defineConfig(({ mode }) => ({
  test: {
    include: ['{packages,services,scripts,tests,bench}/**/*.test.ts'],
    // It installs and runs Kafka Streams, so it is left to `npm run test:streams`.
    exclude: [...defaultExclude, ...(mode === 'with-java' ? [] : ['tests/streams/takeover.test.ts'])],
    testTimeout: 60_000,
    hookTimeout: 60_000,
    pool: 'forks',
    // Each process loads the sources once for all its files. A test must restore what it replaces in a module.
    isolate: false,
    // By default one processor is left idle.
    maxWorkers: '100%',
    setupFiles: ['scripts/test-seed.ts'],
    reporters: report === undefined ? ['default'] : ['default', 'json'],
    ...(report === undefined ? {} : { outputFile: { json: report } }),
  },
}));
