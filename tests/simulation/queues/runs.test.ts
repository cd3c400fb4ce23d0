// Short runs of the swarm in which only the jobs cause faults.
import { expect, test } from 'vitest';
import { drawParameters } from '../swarm/parameters.ts';
import { type RunReport, runSeed } from '../swarm/run.ts';
import { type QueueParameters, queueSeedsBase, queueSettings } from './parameters.ts';

const seeds = Array.from({ length: Number(process.env.NARU_SEEDS ?? 2) }, (_, index) => queueSeedsBase + index + 1);

async function play(seed: number, protocol: 'naru' | 'kafka'): Promise<RunReport> {
  const drawn = drawParameters(seed);
  const usual = drawn.queue as QueueParameters;
  const workers = usual.workers.map((worker) => ({ ...worker, protocol }));
  const queue = { ...usual, workers, poisonShare: 0.05, hasStalls: false, lettersLateMs: 0, lockMs: 2_000 };
  const brokerSettings = { ...drawn.brokerSettings, ...queueSettings(queue) };
  const report = await runSeed({
    ...drawn,
    queue,
    brokerSettings,
    transactions: undefined,
    faults: [],
    faultsMs: 2_000,
  });
  expect(report.violation?.message).toBeUndefined();
  return report;
}

test.each(seeds)('row 88: poison records take no neighbour with them, seed %i', { timeout: 300_000 }, async (seed) => {
  const { queue } = await play(seed, 'naru');
  expect(queue?.accepted).toBeGreaterThan(20);
  expect(queue?.bystanders).toBe(0);
});

test("workers with Kafka's protocol drain the queue and close, identically each time", {
  timeout: 300_000,
}, async () => {
  expect(await play(queueSeedsBase + 5, 'kafka')).toEqual(await play(queueSeedsBase + 5, 'kafka'));
});
