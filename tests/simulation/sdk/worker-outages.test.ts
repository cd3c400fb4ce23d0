// How a worker waits for a dependency: outages, postponements and rate limits.
import assert from 'node:assert/strict';
import { PostponeError } from '@naru/client';
import { describe, expect, test } from 'vitest';
import { eventually, numbers } from '../../conformance/on-kafka/stage.ts';
import { accepted, createQueue, startWorker } from '../../conformance/on-kafka/worker.ts';
import { sdkProtocols } from './sdk-stage.ts';
import { play, type Work } from './worker-stage.ts';

/** The defaults, with a tenth of their times. */
const patient = { pauseOnOutage: { probeIntervalMs: 100 }, retry: { backoffMs: 100 } };
const failIfBad = ({ value }: { value: unknown }): void => assert.notEqual(value, 'bad');

describe.each(sdkProtocols)('protocol %s', (protocol) => {
  const scenario = (name: string, work: Work): void => test(name, () => play(1, work, protocol));

  for (const jobs of [1, 9, 300]) {
    scenario(`${jobs} jobs survive an outage and a restart of their worker`, async (stage) => {
      await createQueue(stage, 'q', numbers(jobs));
      let [isDown, calls] = [true, 0];
      const start = () =>
        startWorker(stage, 'q', { ...patient, concurrency: 10 }, () => assert.ok(++calls && !isDown)).worker;
      const first = start();
      await eventually(stage, () => assert.ok(calls > 0));
      await first.close();
      const second = start();
      await stage.pause(10_000);
      expect(calls).toBeLessThan(150);
      isDown = false;
      await eventually(stage, () => assert.equal(second.counters.accepted, jobs));
    });
  }

  scenario('jobs with one attempt survive a dependency that recovers only briefly', async (stage) => {
    await createQueue(stage, 'q', numbers(15));
    let successesLeft = 0;
    const { worker } = startWorker(stage, 'q', { ...patient, retry: { attempts: 1 } }, () =>
      assert.ok(successesLeft-- > 0),
    );
    for (const successes of [1, 1, Infinity]) {
      await stage.pause(5_000);
      successesLeft = successes;
    }
    await eventually(stage, () => assert.equal(worker.counters.accepted, 15));
  });

  scenario('a job that always fails beside healthy ones uses exactly its attempts', async (stage) => {
    await createQueue(stage, 'q', ['bad', ...numbers(5)]);
    const { settles } = startWorker(stage, 'q', { ...patient, concurrency: 10 }, failIfBad);
    await settles(...accepted(numbers(5)), ...Array(4).fill('bad released'), 'bad rejected');
  });

  scenario('a single job that always fails pauses nothing, and dies after another has succeeded', async (stage) => {
    await createQueue(stage, 'q', ['bad']);
    const { worker } = startWorker(stage, 'q', patient, failIfBad);
    await eventually(stage, () => assert.match(worker.health().reason ?? '', /keeps its last attempt/));
    expect(worker.health().pausedBy).toBeUndefined();
    await stage.client.producer().send({ topic: 'q', value: 'good' });
    await eventually(stage, () => assert.deepEqual([worker.counters.accepted, worker.counters.rejected], [1, 1]));
  });

  scenario('many jobs that always fail do not keep the worker paused', async (stage) => {
    await createQueue(stage, 'q', Array(30).fill('bad'));
    const { worker } = startWorker(stage, 'q', patient, failIfBad);
    await eventually(stage, () => assert.equal(worker.health().pausedBy, 'outage'));
    const producer = stage.client.producer();
    let sent = 0;
    await eventually(stage, async () => {
      await producer.send({ topic: 'q', value: `${sent++}` });
      assert.equal(worker.counters.rejected, 30);
    });
    await eventually(stage, () => assert.equal(worker.counters.accepted, sent));
  });

  for (const percent of [75, 90]) {
    scenario(`only the jobs that always fail die while ${percent} % of the calls fail`, async (stage, { client }) => {
      await createQueue(stage, 'q', ['bad', ...numbers(60), 'bad']);
      const { worker } = startWorker(stage, 'q', { ...patient, concurrency: 10 }, (job) => {
        if (job.value === 'bad' || client.runtime.random.nextInt(100) < percent) throw new Error('the call failed');
      });
      const { counters } = worker;
      await eventually(stage, () => assert.equal(counters.accepted + counters.rejected, 62));
      expect(counters.accepted).toBe(60);
    });
  }

  scenario('the rate limit holds in every period, and is reached', async (stage, { sim }) => {
    await createQueue(stage, 'q', numbers(50));
    const starts: number[] = [];
    const options = { concurrency: 20, rateLimit: { jobs: 5, perMs: 400 } };
    await startWorker(stage, 'q', options, () => starts.push(sim.nowMs)).settles(...accepted(numbers(50)));
    const periods = starts.slice(5).map((ms, i) => Math.round(ms - (starts[i] as number)));
    expect(periods.filter((ms) => ms < 400 || ms > 420)).toEqual([]);
  });

  scenario('a paused worker closes at once, and leaves its jobs to the group', async (stage, { sim }) => {
    await createQueue(stage, 'q', numbers(3));
    const { worker } = startWorker(stage, 'q', { concurrency: 3 }, () => {
      worker.pause();
      throw new PostponeError(5_000);
    });
    await eventually(stage, () => assert.ok(worker.health().pausedBy));
    const sinceMs = sim.nowMs;
    await worker.close();
    expect(sim.nowMs - sinceMs).toBeLessThan(500);
    await startWorker(stage, 'q').settles(...accepted(numbers(3)));
    // Only Naru's protocol stores the delay.
    expect(sim.nowMs - sinceMs > 4_000).toBe(protocol === 'naru');
  });
});
