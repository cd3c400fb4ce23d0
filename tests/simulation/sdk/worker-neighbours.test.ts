// Healthy jobs survive the crashes and stalls that other jobs of their process cause.
import assert from 'node:assert/strict';
import { sleep } from '@naru/runtime';
import type { SimulatedNode } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { eventually, numbers, type Stage } from '../../conformance/on-kafka/stage.ts';
import { createQueue, lettersOf, lockMs, setGroup, startWorker } from '../../conformance/on-kafka/worker.ts';
import { on, play } from './worker-stage.ts';

/** Runs a program, and starts it again whenever it calls `crash`. */
function supervise(stage: Stage, node: SimulatedNode, program: (crash: () => Promise<never>) => void): void {
  program(async () => {
    node.crash();
    await stage.pause(200);
    node.restart();
    return new Promise(() => supervise(stage, node, program));
  });
}

test.each([
  [0, 300],
  [1_500, 3_000],
  [6_000, 8_000],
])('a crash after %i ms spares the jobs of %i ms in another client of the process', (crashMs, jobMs) =>
  play(1, async (stage, { sim }) => {
    await createQueue(stage, 'p', ['poison']);
    await createQueue(stage, 'q', numbers(2));
    const node = sim.addNode('worker');
    const completed = new Set<unknown>();
    supervise(stage, node, (crash) => {
      const { timers } = node.runtime;
      startWorker(on(node, stage), 'p', { deadLetter: 'p-dead' }, () => sleep(timers, crashMs).then(crash));
      startWorker(on(node, stage), 'q', { concurrency: 2 }, ({ value }) =>
        sleep(timers, jobMs).then(() => completed.add(value)),
      );
    });
    expect(await lettersOf(stage, 'p', 1)).toMatchObject([{ 'dead-letter.error': 'DeliveryLimitError' }]);
    await eventually(stage, () => assert.equal(completed.size, 2));
  }),
);

test('the neighbours of a crash keep all their attempts', () =>
  play(1, async (stage, { sim }) => {
    await createQueue(stage, 'q', numbers(10));
    const node = sim.addNode('worker');
    const calls: unknown[] = [];
    supervise(stage, node, (crash) => {
      const options = { concurrency: 10, retry: { attempts: 3, backoffMs: 500 }, deadLetter: 'q-dead' };
      startWorker(on(node, stage), 'q', options, async ({ value }) => {
        await sleep(node.runtime.timers, value === '0' ? 0 : 50);
        if (value === '0') await crash();
        throw new Error(`call ${calls.push(value)}`);
      });
    });
    await lettersOf(stage, 'q', 10);
    expect(calls.sort()).toEqual(numbers(9, 1).flatMap((value) => [value, value, value]));
  }));

test('a last delivery waits for a long job, while the other jobs continue', () =>
  play(1, async (stage, { sim }) => {
    await setGroup(stage, 'q', 'share.delivery.count.limit', '2');
    await createQueue(stage, 'q', ['suspect']);
    await createQueue(stage, 'long', ['long']);
    const long = Promise.withResolvers<void>();
    const { worker } = startWorker(stage, 'long', {}, () => long.promise);
    const node = sim.addNode('worker');
    startWorker(on(node, stage), 'q', {}, () => new Promise(() => node.crash()));
    await eventually(stage, () => assert.ok(!node.alive && worker.health().runningJobs === 1));
    await stage.pause(lockMs);
    await stage.client.producer().send({ topic: 'q', value: 'next' });
    const { settles } = startWorker(stage, 'q');
    await settles('next accepted');
    long.resolve();
    await settles('next accepted', 'suspect accepted');
  }));

test('jobs that together block for longer than a lock are repeated once, and the concurrency recovers', () =>
  play(1, async (stage, { sim }) => {
    await createQueue(stage, 'q', Array(10).fill('blocking'));
    const node = sim.addNode('worker');
    let [calls, blockedUntilMs] = [0, 0];
    const { worker } = startWorker(on(node, stage), 'q', { concurrency: 10 }, async ({ value }) => {
      if (value !== 'blocking') return stage.pause(500);
      calls++;
      const untilMs = Math.max(blockedUntilMs, sim.nowMs) + lockMs / 7;
      blockedUntilMs = untilMs;
      node.pause();
      await stage.pause(untilMs - sim.nowMs);
      if (untilMs === blockedUntilMs) node.resume();
    });
    await eventually(stage, () => assert.equal(worker.counters.accepted, 10));
    expect(calls).toBe(20);
    await stage.client.producer().sendMany(numbers(100).map((value) => ({ topic: 'q', value })));
    await eventually(stage, () => assert.equal(worker.health().runningJobs, 10));
  }));
