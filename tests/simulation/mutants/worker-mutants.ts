import type { Mutant } from './mutant.ts';

const worker = 'services/client/src/worker/';
const neighbours = 'tests/simulation/sdk/worker-neighbours.test.ts';
const outages = 'tests/simulation/sdk/worker-outages.test.ts';

/** Wrong rules with which a worker lets healthy jobs die. */
export const workerMutants: readonly Mutant[] = [
  {
    name: 'isolate-within-one-worker',
    file: `${worker}crash-isolation.ts`,
    line: 'byProcess.set(timers, isolation);',
    wrong: '',
    guard: 'row 88',
    test: neighbours,
  },
  {
    name: 'count-crashes-as-attempts',
    file: `${worker}failed-jobs.ts`,
    line: 'const failures = failureCount === undefined ? deliveryCount : failureCount + 1;',
    wrong: 'const failures = deliveryCount;',
    guard: 'row 88',
    test: neighbours,
  },
  {
    name: 'keep-the-concurrency-after-a-stall',
    file: `${worker}stall-limit.ts`,
    line: 'this.concurrency = Math.max(1, Math.floor(fitting));',
    wrong: '',
    guard: 'row 96',
    test: neighbours,
  },
  {
    name: 'blame-a-job-without-a-success',
    file: `${worker}outage-detector.ts`,
    line: 'const isAtFault = doubts === 0;',
    wrong: 'const isAtFault = true;',
    guard: 'pauseOnOutage',
    test: outages,
  },
  {
    name: 'blame-a-job-for-a-partial-outage',
    file: `${worker}failure-period.ts`,
    line: 'this.#transientFailures += earlierFailures;',
    wrong: '',
    guard: 'pauseOnOutage',
    test: `${worker}outage-detector.test.ts`,
  },
  {
    name: 'blame-a-job-for-two-outages',
    file: `${worker}outage-detector.ts`,
    line: 'doubts = this.#outages > last.outages ? Math.max(0, doubts - 1) : 0;',
    wrong: 'doubts = 0;',
    guard: 'pauseOnOutage',
    test: `${worker}outage-detector.test.ts`,
  },
];
