import { expect, test } from 'vitest';
import type { JobEvent, Overlap, QueueHistory } from '../workload/queue/queue-history.ts';
import { checkQueue, queueFiguresOf } from './check-queue.ts';

const faultMs = 1_000;
const [plain, slow, flaky, extra] = ['jobs/0/plain', 'jobs/1/slow', 'jobs/2/flaky', 'jobs/7/plain'];
const lethal = 'jobs/3/lethal';
const doomed = [lethal, 'jobs/4/failing', 'jobs/5/rejected', 'jobs/6/undecodable'];

/** One delivery, whose steps are a millisecond apart. */
function run(job: string, atMs: number, steps = 'completed accepted', attempt = 1, worker = 'a'): JobEvent[] {
  const all = `started ${steps}`.trim().split(' ') as JobEvent['step'][];
  return all.map((step, i) => ({ step, job, partition: 'jobs-0', attempt, worker, atMs: atMs + i }));
}

interface Additions {
  readonly events?: JobEvent[];
  readonly jobs?: string[];
  readonly letters?: string[];
  readonly overlaps?: Overlap[];
}

function historyWith({ events = [], jobs = [], letters = [], overlaps = [] }: Additions): QueueHistory {
  const correct = [
    run(plain, 100),
    run(slow, 100, 'completed unconfirmed'),
    run(slow, 2_000),
    run(flaky, 100, 'released'),
    run(flaky, 300, undefined, 2),
    run(lethal, 3_000, '', 5, 'crashed'),
  ];
  return {
    events: [...correct.flat(), ...events].sort((a, b) => a.atMs - b.atMs),
    records: { jobs: [plain, slow, flaky, ...doomed, ...jobs], letters: [...doomed, ...letters] },
    overlaps,
    kills: 1,
  };
}

const rulesOf = (history: QueueHistory, atMs = faultMs): string =>
  checkQueue(history, atMs)
    .map(({ rule }) => rule)
    .join();
const late = run(plain, 500, 'unconfirmed', 1, 'b');
const overlap = (of: string, fromMs = 50, toMs = 600): Overlap[] => [{ of, fromMs, toMs }];
const released = run(extra, 100, 'released');
const releasedAtLimit = (count: number): JobEvent[] =>
  Array.from({ length: count }, (_, i) => run(extra, 300 * i, 'released', 5)).flat();

test.each<[string, string, Additions]>([
  ['a correct history', '', {}],
  ['a skipped job', 'Q1', { jobs: [extra] }],
  ['a job that was only started', 'Q1', { jobs: [extra], events: run(extra, 100, '') }],
  ['a lost dead letter', 'Q5', { jobs: ['jobs/7/rejected'], events: run('jobs/7/rejected', 100, 'rejected') }],
  ['a run after the acceptance', 'Q2', { events: late }],
  ['the same on a frozen worker', '', { events: late, overlaps: overlap('b') }],
  ['the same from a replaced leader', '', { events: late, overlaps: overlap('jobs-0') }],
  ['the same while another worker is frozen', 'Q2', { events: late, overlaps: overlap('c') }],
  ['the same long after an election', 'Q2', { events: late, overlaps: overlap('jobs-0', 50, 400) }],
  ['an acceptance that an election has lost', 'Q2', { events: late, overlaps: overlap('jobs-0', 200) }],
  ['two acceptances', 'Q2', { events: run(plain, 500), overlaps: overlap('jobs-0') }],
  ['a sixth attempt', 'Q4', { events: run(extra, 100, '', 6) }],
  ['a lost delivery count', 'Q4', { events: [...released, ...run(extra, 900)] }],
  ['four retries after crashes have used the deliveries', '', { events: releasedAtLimit(4) }],
  ['a fifth retry', 'Q4', { events: releasedAtLimit(5) }],
  ['a count that falls below the limit', 'Q4', { events: [...releasedAtLimit(1), ...run(extra, 900, undefined, 4)] }],
  ['an early retry', 'Q4', { events: [...released, ...run(extra, 200, undefined, 2)] }],
  ['a job of an aborted transaction', 'T5', { events: run('atomic/0/plain', 100) }],
  ['a job that compaction has removed since', '', { events: run('compacted/0/plain', 100, '') }],
  ['a dead letter with attempts left', 'neighbour', { letters: [extra], events: run(extra, 100, '', 4) }],
  [
    'a last attempt beside a lethal job',
    'neighbour',
    { letters: [extra], events: run(extra, 2_999, '', 5, 'crashed') },
  ],
  ['a last attempt that the harness has ended', '', { letters: [extra], events: run(extra, 100, '', 5) }],
])('%s violates [%s]', (_, rules, additions) => {
  expect(rulesOf(historyWith(additions))).toBe(rules);
});

test('a run that has tested too little fails', () => {
  const history = historyWith({});
  expect(rulesOf({ ...history, records: undefined })).toBe('vacuous');
  expect(rulesOf({ ...history, kills: 0 })).toBe('vacuous');
  expect(rulesOf({ ...history, records: { jobs: [plain, slow, ...doomed], letters: doomed } })).toBe('vacuous');
  for (const atMs of [0, 9_000]) expect(rulesOf(history, atMs)).toBe('vacuous');
});

test('the figures include late runs that are no violation', () => {
  const history = historyWith({ events: late, overlaps: overlap('b') });
  expect(queueFiguresOf(history)).toEqual({ jobs: 7, completed: 3, dead: 4, late: 1, kills: 2 });
});
