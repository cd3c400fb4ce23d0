import type { Mutant } from './mutant.ts';

const worker = 'services/client/src/worker/';
const neighbours = 'tests/simulation/sdk/worker-neighbours.test.ts';
const applications = 'tests/simulation/sdk/worker-applications.test.ts';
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
  {
    name: 'trust-the-origin-in-a-job',
    file: `${worker}job.ts`,
    line: 'return Object.assign(copy, this.record, this.origin, { key, value, headers });',
    wrong: 'return Object.assign(copy, this.record, { key, value, headers });',
    guard: 'worker',
    test: applications,
  },
  {
    name: 'start-jobs-without-a-turn',
    file: `${worker}job-queue.ts`,
    line: 'if (!isOwnTurn && this.#awaitsTurn()) return;',
    wrong: '',
    guard: 'worker',
    test: applications,
  },
  {
    name: 'blame-a-job-for-the-shutdown',
    file: `${worker}failed-jobs.ts`,
    line: "} else if (verdict === 'release' && deliveryCount < deliveryLimit()) {",
    wrong: '} else if (false) {',
    guard: 'worker',
    test: applications,
  },
  {
    name: 'wait-for-a-silent-leader-after-the-limit',
    file: `${worker}worker.ts`,
    line: 'const untilMs = Math.min(dueMs, this.#abortedMs) + this.#graceMs;',
    wrong: 'const untilMs = this.#abortedMs + this.#graceMs;',
    guard: 'worker',
    test: applications,
  },
];
