import { expect, test } from 'vitest';
import { SupersededJobs, skippedRulesMax } from './superseded-jobs.ts';

function job(id: string, dueMs: number, nextMs: unknown = dueMs + 60_000) {
  const texts = Object.entries({ 'schedule.next': nextMs, 'schedule.id': id, 'schedule.due': dueMs });
  return { topic: 'jobs', headers: texts.map(([name, value]) => [name, Buffer.from(String(value))] as const) };
}

test.each([1, skippedRulesMax + 1])('each of %d rules continues although all its jobs are an hour late', (count) => {
  let nowMs = 0;
  const jobs = new SupersededJobs({ wallMs: () => nowMs + 3_600_000, monotonicMs: () => nowMs });
  const run = new Set<number>();
  for (; nowMs <= 60_000; nowMs += 60_000)
    for (let id = 0; id < count; id++) if (!jobs.skips(job(String(id), nowMs))) run.add(id);
  expect(run.size).toBe(count);
});

test.each(['', 'soon', '-1'])('a job with the successor %j runs', (text) => {
  const jobs = new SupersededJobs({ wallMs: () => 1e9, monotonicMs: () => 0 });
  expect([jobs.skips(job('a', 5)), jobs.skips(job('a', 5, text))]).toEqual([true, false]);
});
