// Workers whose applications change their jobs, block the event loop, or close at a bad moment.
import assert from 'node:assert/strict';
import { PostponeError, UnrecoverableError } from '@naru/client';
import { describe, expect, test } from 'vitest';
import { eventually, numbers } from '../../conformance/on-kafka/stage.ts';
import { accepted, createQueue, lettersOf, startWorker } from '../../conformance/on-kafka/worker.ts';
import { sdkProtocols } from './sdk-stage.ts';
import { on, play, type Work } from './worker-stage.ts';

const once = { retry: { attempts: 1 }, deadLetter: 'q-dead' };

describe.each(sdkProtocols)('protocol %s', (protocol) => {
  const scenario = (name: string, work: Work): void => test(name, () => play(1, work, protocol));

  scenario('later runs and letters have the original of a changed and frozen job', async (stage) => {
    for (const name of ['q', 'function']) {
      await createQueue(stage, name, ['a']);
      const seen: string[] = [];
      const deadLetter = name === 'q' ? 'q-dead' : async (job: object) => seen.push(JSON.stringify(job));
      const retry = { attempts: 2, backoffMs: 0 };
      const { worker } = startWorker(stage, name, { retry, deadLetter }, (job) => {
        seen.push(JSON.stringify(job));
        for (const field of Object.keys(job)) Reflect.set(job, field, 7);
        Object.freeze(job);
        throw seen.length === 1 ? new PostponeError(1) : new Error('failed');
      });
      retry.attempts = 1;
      await eventually(stage, () => assert.equal(worker.counters.rejected, 1));
      expect(seen).toEqual(Array(name === 'q' ? 3 : 4).fill(seen[0]));
    }
    const origin = { 'dead-letter.topic': 'q', 'dead-letter.partition': '0', 'dead-letter.offset': '0' };
    expect(await lettersOf(stage, 'q', 1)).toMatchObject([{ value: 'a', own: 'header', ...origin }]);
  });

  scenario('a job is accepted only when the sends that its handler has not awaited are stored', async (stage) => {
    await createQueue(stage, 'q', numbers(5));
    const producer = stage.client.producer({ maxBlockMs: 3_000 });
    let calls = 0;
    const { worker } = startWorker(stage, 'q', { retry: { backoffMs: 2_000 } }, ({ value }) => {
      calls++;
      producer.send({ topic: 'late', value: `${value}` }, () => {});
    });
    await eventually(stage, () => assert.equal(calls, 5));
    expect(worker.counters).toMatchObject({ accepted: 0, released: 0 });
    await eventually(stage, () => assert.equal(calls, 10));
    await stage.client.admin().createTopics([{ name: 'late', partitions: 1 }]);
    await worker.close();
    const [end] = await stage.client.consumer().endOffsets([{ topic: 'late', partition: 0 }]);
    expect([worker.counters.accepted, end?.offset]).toEqual([5, 5n]);
  });

  scenario('synchronous handlers share the event loop', async (stage, { client }) => {
    await createQueue(stage, 'q', numbers(200));
    let [blockedMs, longestMs] = [0, 0];
    const { clock, timers } = client.runtime;
    const blocked = { wallMs: () => clock.wallMs(), monotonicMs: () => clock.monotonicMs() + blockedMs };
    const own = on(client, stage, { protocol, runtime: { ...client.runtime, clock: blocked } });
    const { settles } = startWorker(own, 'q', { concurrency: 50 }, () => {
      const sinceMs = blockedMs;
      timers.nextTurn(() => (longestMs = Math.max(longestMs, blockedMs - sinceMs)));
      blockedMs += 2;
    });
    await settles(...accepted(numbers(200)));
    expect(longestMs).toBeLessThan(20);
  });

  scenario('only an unrecoverable job dies during a shutdown', async (stage) => {
    await createQueue(stage, 'q', ['sends', 'queries', 'fails']);
    const [producer, stop] = [stage.client.producer(), new AbortController()];
    const { signal } = stop;
    const { worker, settles } = startWorker(stage, 'q', { ...once, concurrency: 3, signal }, async ({ value }) => {
      await stage.pause(1_000);
      if (value === 'sends') await producer.sendMany([{ topic: 'q', value }]);
      throw value === 'queries' ? new Error('the pool has ended') : new UnrecoverableError('failed');
    });
    await eventually(stage, () => assert.equal(worker.health().runningJobs, 3));
    stop.abort('SIGTERM');
    await producer.close();
    await settles('sends released', 'queries released', 'fails rejected');
  });

  scenario('from the close of a client, only its running jobs receive records', async (stage, { client }) => {
    await createQueue(stage, 'q', ['job']);
    await createQueue(stage, 'in', numbers(50));
    const own = on(client, stage, { protocol }).client;
    const reading = { autoOffsetReset: 'earliest', maxPollRecords: 1 };
    const [consumer, ofJob] = [own.consumer({ ...reading, groupId: 'readers' }), own.consumer(reading)];
    const seen = { started: 0, byJob: 0, letters: 0 };
    let closed: Promise<void> | undefined;
    const { worker } = startWorker({ ...stage, client: own }, 'q', {}, async () => {
      while (closed === undefined) await stage.pause(1_000);
      ofJob.assign([{ topic: 'in', partition: 0 }]);
      for await (const _ of ofJob) if (++seen.byJob === 50) break;
    });
    await eventually(stage, () => assert.equal(worker.health().runningJobs, 1));
    consumer.subscribe(['in']);
    await consumer.run({ deadLetter: async () => seen.letters++ }, async () => {
      if (++seen.started === 3) closed = Promise.resolve().then(() => own.close());
      await stage.pause(10);
      if (closed !== undefined) throw new Error('the pool has ended');
    });
    await closed;
    expect([seen, worker.counters.accepted]).toEqual([{ started: 3, byJob: 50, letters: 0 }, 1]);
    expect(await stage.client.admin().listGroupOffsets('readers')).toMatchObject([{ offset: 2n }]);
  });

  scenario(
    'a job that waits for a consumer of its closing client is returned at the limit',
    async (stage, { client }) => {
      await createQueue(stage, 'q', ['request']);
      await createQueue(stage, 'replies', []);
      const own = on(client, stage, { protocol });
      const [consumer, reply] = [own.client.consumer({ autoOffsetReset: 'earliest' }), Promise.withResolvers()];
      consumer.assign([{ topic: 'replies', partition: 0 }]);
      const run = consumer.run({}, reply.resolve);
      const worker = own.client.worker({ groupId: 'q', topics: ['q'] }, () => reply.promise);
      await eventually(stage, () => assert.equal(worker.health().runningJobs, 1));
      const closed = own.client.close({ timeoutMs: 3_000 });
      await Promise.all([closed, run, stage.client.producer().send({ topic: 'replies', value: 'reply' })]);
      await startWorker(stage, 'q', {}, () => {}).settles('request accepted');
    },
  );

  if (protocol === 'naru')
    scenario('a failure during a shutdown uses no delivery once a worker has completed a job', async (stage) => {
      await createQueue(stage, 'q', ['good', 'unlucky']);
      const stop = new AbortController();
      const { worker } = startWorker(stage, 'q', { ...once, signal: stop.signal }, async ({ value }) => {
        if (value === 'good') return;
        await stage.pause(100);
        stop.abort();
        throw new Error('the pool has ended');
      });
      await worker.done;
      const attempts: number[] = [];
      stage.client.worker({ groupId: 'q', topics: ['q'] }, (_, { attempt }) => attempts.push(attempt));
      await eventually(stage, () => assert.deepEqual(attempts, [1]));
    });

  scenario('a job that fails during every shutdown dies at the delivery limit', async (stage) => {
    await createQueue(stage, 'q', ['bad']);
    const runOneJob = async () => {
      const stop = new AbortController();
      const { worker } = startWorker(stage, 'q', { ...once, signal: stop.signal }, async () => {
        stop.abort();
        await stage.pause(100);
        throw new Error('failed');
      });
      await worker.done;
      return worker.counters.rejected;
    };
    for (const rejected of [0, 0, 0, 0, 1]) expect(await runOneJob()).toBe(rejected);
    expect(await lettersOf(stage, 'q', 1)).toMatchObject([{ value: 'bad' }]);
  });

  scenario('a dead letter whose deserializer has timed out has bytes and an error', async (stage) => {
    await createQueue(stage, 'q', ['slow']);
    const value = { deserialize: () => new Promise<never>(() => {}) };
    const letter = await new Promise((resolve) => {
      const deadLetter = async (record: unknown) => resolve(record);
      stage.client.worker(
        { groupId: 'q', topics: ['q'], retry: { attempts: 1 }, jobTimeoutMs: 100, value, deadLetter },
        () => {},
      );
    });
    expect(letter).toMatchObject({ value: Buffer.from('slow'), error: { name: 'JobTimeoutError' } });
  });

  scenario('a later close shortens the wait for a silent coordinator', async (stage, { sim }) => {
    const { worker } = startWorker(on(sim.addNode('app'), stage, { protocol }), 'missing');
    await eventually(stage, () => assert.equal(worker.health().status, 'stable'));
    sim.network.isolate('app');
    await Promise.race([worker.close(), stage.pause(10)]);
    const sinceMs = sim.nowMs;
    await worker.close({ timeoutMs: 500 });
    expect(sim.nowMs - sinceMs).toBeLessThan(520);
  });

  scenario('close ends in time in an outage', async (stage, { sim }) => {
    const handlers = {
      idle: () => {},
      finishing: () => stage.pause(1_000),
      failing: () => stage.pause(1_000).then(() => assert.fail()),
      hanging: () => new Promise<void>(() => {}),
    };
    for (const [name, handler] of Object.entries(handlers)) {
      await createQueue(stage, name, ['a']);
      const own = on(sim.addNode(name), stage, { protocol });
      const { worker } = startWorker(own, name, { ...once, deadLetter: `${name}-dead` }, handler);
      await eventually(stage, () => assert.equal(worker.health().runningJobs + worker.counters.accepted, 1));
      sim.network.isolate(name);
      const sinceMs = sim.nowMs;
      await worker.close({ timeoutMs: 1_500 });
      expect(sim.nowMs - sinceMs, name).toBeLessThan(1_520);
    }
  });
});
