// The detector's decisions are statistical, so this model of a queue runs far more jobs than a simulated cluster can.
import { SeededRandom } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import type { Cluster } from '../cluster/cluster.ts';
import { silentLogger } from '../logger.ts';
import { OutageDetector } from './outage-detector.ts';

interface Load {
  readonly jobs: number;
  readonly gapMs?: number;
  readonly attempts?: number;
  readonly workers?: number;
  /** The probability that a run of the job with this number fails. */
  readonly failureRate: (id: number, nowMs: number) => number;
}

function newDetector(nowMs: () => number): OutageDetector {
  const cluster = { nowMs, logger: silentLogger, problems: { report() {}, clear() {} } };
  return new OutageDetector(cluster as unknown as Cluster, {});
}

/** Returns the jobs that have died within six hours. */
function deadJobs(seed: number, { jobs, gapMs = 0, attempts = 5, workers = 1, failureRate }: Load) {
  const random = new SeededRandom(`${seed}`);
  let nowMs = 0;
  const detectors = Array.from({ length: workers }, () => newDetector(() => nowMs));
  const startMsOf = ({ probes }: OutageDetector): number => probes?.nextStartMs ?? 0;
  const open = Array.from({ length: jobs }, (_, id) => ({ id, dueMs: id * gapMs, used: 0, runs: 0 }));
  const dead: typeof open = [];
  while (open.length > 0 && nowMs < 6 * 3_600_000) {
    const firstDueMs = open.reduce((ms, { dueMs }) => Math.min(ms, dueMs), Infinity);
    nowMs = Math.max(nowMs + 5, firstDueMs, Math.min(...detectors.map(startMsOf)));
    const free = detectors.filter((one) => startMsOf(one) <= nowMs);
    const detector = free[random.nextInt(free.length)] as OutageDetector;
    const probe = detector.probes && open.find(({ dueMs, runs }) => dueMs <= nowMs && runs === 0);
    const job = probe ?? (open.find(({ dueMs }) => dueMs <= nowMs) as (typeof open)[number]);
    const serial = detector.onStart();
    detector.probes?.onStart(nowMs);
    job.runs++;
    if (random.nextInt(100) < 100 * failureRate(job.id, nowMs)) {
      const delayMs = detector.onFailure(`${job.id}`, serial, 'failed', job.used + 1 === attempts);
      job.dueMs = nowMs + (delayMs ?? 1_000 * 2 ** job.used++);
      if (job.used < attempts) continue;
      dead.push(job);
    } else detector.onSuccess(`${job.id}`, serial);
    open.splice(open.indexOf(job), 1);
  }
  return dead;
}

const queues = [
  { jobs: 420 },
  { jobs: 10 },
  { jobs: 200, attempts: 2 },
  { jobs: 200, workers: 4 },
  { jobs: 200, gapMs: 300 },
];

test.each([0.5, 0.75, 0.9])('only a job that always fails dies at a failure rate of %f', (rate) => {
  for (const [seed, queue] of queues.entries()) {
    const dead = deadJobs(seed, { ...queue, failureRate: (id) => (id === 0 ? 1 : rate) });
    expect({ queue, dead: dead.map(({ id }) => id) }).toEqual({ queue, dead: [0] });
  }
});

test('jobs that always fail die although they are the majority', () => {
  expect(deadJobs(1, { jobs: 10, failureRate: (id) => Number(id < 9) })).toHaveLength(9);
  const failureRate = (id: number): number => Number(id < 200 && id % 10 < 9);
  expect(deadJobs(1, { jobs: 500, gapMs: 1_000, failureRate })).toHaveLength(180);
});

test('jobs that always fail use exactly their attempts while they are few', () => {
  const dead = deadJobs(1, { jobs: 400, gapMs: 300, failureRate: (id) => Number(id % 10 === 0) });
  expect(dead.map(({ runs }) => runs)).toEqual(Array(40).fill(5));
});

test('a job that is the first to fail in two outages keeps its last attempt', () => {
  const detector = newDetector(() => 0);
  const fail = (job: string): unknown => detector.onFailure(job, detector.onStart(), 'failed', true);
  for (let id = 0; id < 10; id++) fail(`${id}`);
  for (let id = 1; id < 50; id++) detector.onSuccess(`${id}`, detector.onStart());
  expect(fail('0')).toBeDefined();
});
