// Tests `client.worker` against complete simulated brokers. The sdk-on-kafka suite runs the same scenarios on Kafka.
// See rows 96, 97.
import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { UnrecoverableError } from '@naru/client';
import { instrument, traced } from '@naru/client/opentelemetry';
import { BasicTracerProvider, InMemorySpanExporter, SimpleSpanProcessor } from '@opentelemetry/sdk-trace-base';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { HeldBatches } from '../../../services/client/src/worker/held-batches.ts';
import { eventually, numbers } from '../../conformance/on-kafka/stage.ts';
import {
  accepted,
  createQueue,
  lettersOf,
  lockMs,
  setGroup,
  startWorker,
  workerScenarios,
} from '../../conformance/on-kafka/worker.ts';
import { sdkProtocols } from './sdk-stage.ts';
import { on, play, type Work } from './worker-stage.ts';

describe.each(sdkProtocols)('protocol %s', (protocol) => {
  test.each(Object.entries(workerScenarios))('%s', (_, scenario) => play(1, (stage) => scenario(stage, 'q'), protocol));

  test.each(['crashes', 'freezes'])('jobs lose their locks and run again if the coordinator, a leader, %s', (fault) => {
    const work: Work = async (stage, cluster) => {
      await createQueue(stage, 'q', numbers(3), 3);
      const reasons: string[] = [];
      let isHealthy = true;
      const victim = (): number => cluster.leaderOf('__consumer_offsets', 0) as number;
      const { worker, outcomes } = startWorker(stage, 'q', { concurrency: 2 }, async ({ partition }, { signal }) => {
        if (!isHealthy || cluster.leaderOf('q', partition) !== victim()) return;
        await once(signal, 'abort');
        reasons.push(signal.reason.name);
      });
      await eventually(stage, () => assert.deepEqual([outcomes.length, worker.health().runningJobs], [2, 1]));
      isHealthy = false;
      if (fault === 'crashes') cluster.crashBroker(victim());
      else cluster.node(`b${victim()}`).pause();
      await eventually(stage, () => assert.equal(worker.counters.accepted, 3));
      await worker.close();
      expect([reasons, worker.counters.unconfirmed]).toEqual([['LockLostError'], 1]);
    };
    return play(3, work, protocol);
  });
});

test.each([2, 5])(
  'with a limit of %i, records that crash a worker of three leaders take no neighbour with them',
  (limit) =>
    play(3, async (stage, { sim }) => {
      await setGroup(stage, 'q', 'share.delivery.count.limit', `${limit}`);
      await createQueue(stage, 'q', numbers(90), 3);
      const poison = ['10', '11', '45', '80'];
      const completed = new Set<unknown>();
      const node = sim.addNode('worker');
      const start = (): unknown =>
        startWorker(on(node, stage), 'q', { concurrency: 30, deadLetter: 'q-dead' }, async ({ value }) => {
          const isPoison = poison.includes(value as string);
          await new Promise<void>((resolve) => node.runtime.timers.after(isPoison ? 20 : 50, resolve));
          if (!isPoison) return completed.add(value);
          node.crash();
          await stage.pause(200);
          node.restart();
          return new Promise(start);
        });
      start();
      const letters = await lettersOf(stage, 'q', 4);
      expect(letters.map(({ value }) => value).sort()).toEqual(poison);
      expect(letters[0]?.['dead-letter.error']).toBe('DeliveryLimitError');
      await eventually(stage, () => assert.equal(completed.size, 86));
    }),
);

test('records that were acquired ahead do not wait for a slow job, and keep their deliveries', () =>
  play(1, async (stage) => {
    await createQueue(stage, 'q', numbers(6));
    await startWorker(stage, 'q', {}, ({ value }) => value === '1' && new Promise(() => {})).settles('0 accepted');
    await startWorker(stage, 'q', {}, (_, { attempt }) => assert.equal(attempt, 1)).settles(...accepted(numbers(4, 2)));
  }));

test('the delay of a retry doubles, also for an asynchronous deserializer', () =>
  play(1, async (stage, { sim }) => {
    await createQueue(stage, 'q', ['a']);
    const times: number[] = [];
    const value = { deserialize: async () => assert.fail(`attempt ${times.push(sim.nowMs)}`) };
    await startWorker(stage, 'q', { value }).settles(...numbers(4).map(() => 'a released'), 'a rejected');
    expect(times.map((ms) => Math.floor((ms - (times[0] as number)) / 1_000))).toEqual([0, 1, 3, 7, 15]);
  }));

test('a stall that loses a lock is reported, and the result of that delivery is ignored', () =>
  play(1, async (stage, { sim }) => {
    await createQueue(stage, 'q', ['a']);
    const stalls: unknown[] = [];
    const onStall = (message: unknown): void => void stalls.push(message);
    subscribe('naru:worker:stall', onStall);
    onTestFinished(() => void unsubscribe('naru:worker:stall', onStall));
    const node = sim.addNode('worker');
    await startWorker(on(node, stage), 'q', {}, async (_, { attempt }) => {
      if (attempt > 1) return;
      node.pause();
      await stage.pause(lockMs + 1_000);
      node.resume();
    }).settles('a unconfirmed', 'a accepted');
    expect(stalls).toMatchObject([{ groupId: 'q', lostLocks: 1, stalledMs: expect.closeTo(lockMs + 1_000, -3) }]);
  }));

test('a worker does not start a delivery whose locks have expired while it was frozen', () =>
  play(1, async (stage, { sim }) => {
    await createQueue(stage, 'q', ['before']);
    const [node, producer] = [sim.addNode('worker'), stage.client.producer()];
    const frozen = startWorker(on(node, stage), 'q');
    await frozen.settles('before accepted');
    node.pause();
    await producer.send({ topic: 'q', value: 'during' });
    const other = startWorker(stage, 'q', {}, (_, { attempt }) => assert.equal(attempt, 2));
    await other.settles('during accepted');
    await other.worker.close();
    node.resume();
    await producer.send({ topic: 'q', value: 'after' });
    await frozen.settles('before accepted', 'after accepted');
  }));

test('a job whose letter fails survives its worker, and an oversized error is shortened', () =>
  play(1, async (stage) => {
    await createQueue(stage, 'q', ['a']);
    const fail = (): Promise<never> => Promise.reject(new UnrecoverableError('x'.repeat(1_100_000)));
    const { worker } = startWorker(stage, 'q', { deadLetter: fail }, fail);
    await eventually(stage, () => assert.match(worker.health().reason ?? '', /^the dead letter of/));
    await worker.close();
    await startWorker(stage, 'q', { deadLetter: 'q-dead' }, fail).settles('a rejected');
    expect(await lettersOf(stage, 'q', 1)).toMatchObject([{ value: 'a', 'dead-letter.message': 'x'.repeat(500) }]);
  }));

test('a damaged batch is fetched again, and ends as a dead letter only if it stays damaged', () =>
  play(1, async (stage) => {
    await createQueue(stage, 'q', ['once', 'always', 'never'], 3);
    const { read } = HeldBatches.prototype;
    onTestFinished(() => void vi.restoreAllMocks());
    vi.spyOn(HeldBatches.prototype, 'read').mockImplementation(function (this: HeldBatches, topic, result, held) {
      const isDamaged = [result.acquired[0]?.deliveryCount === 1, true, false][result.partition];
      const records = result.records.map((bytes) => (isDamaged ? Buffer.from(bytes).fill(0, 65) : bytes));
      return read.call(this, topic, { ...result, records }, held);
    });
    const { settles } = startWorker(stage, 'q', { retry: { attempts: 2 }, deadLetter: 'q-dead' });
    await settles('null released', 'null released', 'null rejected', ...accepted(['once', 'never']));
    const letter = { 'dead-letter.partition': '1', 'dead-letter.error': 'CorruptRecordError' };
    expect(await lettersOf(stage, 'q', 1)).toMatchObject([letter]);
  }));

test('a dead letter function that hangs is called again', () =>
  play(1, async (stage) => {
    await createQueue(stage, 'q', ['a']);
    let calls = 0;
    const deadLetter = (): Promise<void> => new Promise((resolve) => ++calls === 2 && resolve());
    const { settles } = startWorker(stage, 'q', { deadLetter, retry: { attempts: 1 }, jobTimeoutMs: 100 }, () =>
      assert.fail(),
    );
    await settles('a rejected');
  }));

test('a handler can await the close of its own worker, which leaves the group', () =>
  play(1, async (stage) => {
    await createQueue(stage, 'q', ['a', 'b']);
    const { worker, outcomes } = startWorker(stage, 'q', {}, (): Promise<void> => worker.close());
    await worker.done;
    expect(outcomes).toEqual(['a accepted']);
    expect(await stage.client.admin().describeShareGroups(['q'])).toMatchObject([{ members: [] }]);
  }));

test('a job has spans, and continues the trace of its record', () =>
  play(1, async (stage) => {
    const exporter = new InMemorySpanExporter();
    const tracerProvider = new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
    onTestFinished(instrument({ tracerProvider }));
    await createQueue(stage, 'q', ['a']);
    await startWorker(
      stage,
      'q',
      {},
      traced(() => {}, { tracerProvider }),
    ).settles('a accepted');
    const spans = exporter.getFinishedSpans();
    expect(spans.map(({ name }) => name)).toEqual(['send q', 'poll q', 'process q', 'ack q']);
    expect(spans[2]?.spanContext().traceId).toBe(spans[0]?.spanContext().traceId);
  }));
