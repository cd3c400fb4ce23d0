// The scenarios of `client.worker` that hold for Apache Kafka and for both protocols of Naru.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import {
  type ConsumerRecord,
  PostponeError,
  type RecordHandler,
  serdes,
  UnrecoverableError,
  type WorkerOptions,
} from '@naru/client';
import { createTopic, eventually, numbers, type Scenario, type Stage, text } from './stage.ts';

/** The brokers must have this `group.share.record.lock.duration.ms`. */
export const lockMs = 6_000;

/** Creates a topic with jobs, and its dead letter topic `NAME-dead`. The workers' group has the same name. */
export async function createQueue(stage: Stage, name: string, values: string[], partitions = 1): Promise<void> {
  await createTopic(stage, name, partitions);
  await createTopic(stage, `${name}-dead`, 1);
  await using producer = stage.client.producer();
  const headers = { own: 'header' };
  await producer.sendMany(values.map((value, i) => ({ topic: name, partition: i % partitions, value, headers })));
}

export async function setGroup({ client }: Stage, name: string, key: string, value: string): Promise<void> {
  await using admin = client.admin();
  await admin.incrementalAlterConfigs([{ resource: { type: 'group', name }, set: { [key]: value } }]).orThrow();
}

/** `settles` waits for exactly these outcomes, each in the form `VALUE OUTCOME`. */
export function startWorker(
  stage: Stage,
  name: string,
  options: Partial<WorkerOptions<string, unknown>> = {},
  handler: RecordHandler<string, unknown> = () => {},
) {
  const outcomes: string[] = [];
  const onSettled = ({ value }: { value: unknown }, outcome: string): unknown => outcomes.push(`${value} ${outcome}`);
  const worker = stage.client.worker({ ...text, groupId: name, topics: [name], onSettled, ...options }, handler);
  const settles = async (...expected: string[]): Promise<void> => {
    await Promise.race([
      worker.done,
      eventually(stage, () => assert.ok(outcomes.length >= expected.length, `${outcomes}`)),
    ]);
    assert.deepEqual(outcomes.toSorted(), expected.toSorted());
  };
  return { worker, outcomes, settles };
}

/** Returns the value and the headers of the first letters in `NAME-dead`. */
export async function lettersOf(stage: Stage, name: string, count: number): Promise<Record<string, string>[]> {
  await using consumer = stage.client.consumer({ autoOffsetReset: 'earliest' });
  consumer.assign([{ topic: `${name}-dead`, partition: 0 }]);
  const records: ConsumerRecord[] = [];
  await eventually(stage, async () => assert.equal(records.push(...(await consumer.poll(300))), count));
  return records.map(({ value, headers }) =>
    Object.fromEntries([['value', value], ...headers].map(([key, bytes]) => [key, String(bytes)])),
  );
}

export const accepted = (values: string[]): string[] => values.map((value) => `${value} accepted`);

export const workerScenarios: Record<string, Scenario> = {
  'workers share the jobs of a partition, within their concurrency': async (stage, name) => {
    await createQueue(stage, name, numbers(200));
    let [running, most] = [0, 0];
    const workers = numbers(3).map(() =>
      startWorker(stage, name, { concurrency: 4 }, async () => {
        most = Math.max(most, ++running);
        await eventually(stage, () => assert.ok(most >= 12));
        await stage.pause(2);
        running--;
      }),
    );
    const all = (): string[] => workers.flatMap(({ outcomes }) => outcomes).sort();
    await eventually(stage, () => assert.deepEqual(all(), accepted(numbers(200)).sort()));
    assert.equal(most, 12);
  },

  'a worker retries, writes dead letters, and spares the neighbours': async (stage, name) => {
    await createQueue(stage, name, ['"fine"', '"once"', '"always"', '"final"', '{broken', '"slow"']);
    const retry = { attempts: 2, backoffMs: 200 };
    const options = { value: serdes.json(), retry, deadLetter: `${name}-dead`, jobTimeoutMs: 500 };
    await startWorker(stage, name, options, async ({ value }, { attempt, signal }) => {
      if (value === 'always' || (value === 'once' && attempt === 1)) throw new RangeError('no');
      if (value === 'final') throw new UnrecoverableError('never');
      if (value === 'slow') await once(signal, 'abort');
    }).settles(
      ...accepted(['fine', 'once']),
      ...['once', 'always', 'slow'].map((value) => `${value} released`),
      ...['always', 'final', '{broken', 'slow'].map((value) => `${value} rejected`),
    );
    const letters = await lettersOf(stage, name, 4);
    assert.deepEqual(
      letters.map((one) => `${one['dead-letter.offset']} ${one.value} ${one.own} ${one['dead-letter.error']}`).sort(),
      [
        '2 "always" header RangeError',
        '3 "final" header UnrecoverableError',
        '4 {broken header RecordDeserializationError',
        '5 "slow" header JobTimeoutError',
      ],
    );
  },

  'a worker outlasts a lock with a job, a delay and a failing dead letter': async (stage, name) => {
    await createQueue(stage, name, ['long', 'late', 'dead', 'next']);
    const options = { concurrency: 2, retry: { backoffMs: 1.5 * lockMs }, deadLetter: `${name}-missing` };
    const { worker, settles, outcomes } = startWorker(stage, name, options, async ({ value }, { attempt }) => {
      if (value === 'long') await stage.pause(1.5 * lockMs);
      if (value === 'late' && attempt === 1) throw new Error('not yet');
      if (value === 'dead') throw new UnrecoverableError('never');
    });
    await settles('late released', ...accepted(['long', 'late', 'next']));
    assert.match(worker.health().reason ?? '', /-missing does not exist/);
    const before = [...outcomes];
    await createTopic(stage, `${name}-missing`, 1);
    await settles(...before, 'dead rejected');
  },

  'a worker postpones a job more often than it has deliveries': async (stage, name) => {
    await createQueue(stage, name, ['a']);
    const runs: string[] = [];
    const { outcomes } = startWorker(stage, name, { retry: { attempts: 1 } }, ({ value }, { attempt }) => {
      if (runs.push(`${value} ${attempt}`) <= 12) throw new PostponeError(50);
    });
    await eventually(stage, () => assert.equal(outcomes.at(-1), 'a accepted'));
    assert.deepEqual(runs, Array(13).fill('a 1'));
  },

  'a worker waits out an outage, although its jobs have one attempt': async (stage, name) => {
    await createQueue(stage, name, numbers(30));
    let [isDown, calls] = [true, 0];
    const options = { concurrency: 10, retry: { attempts: 1 }, pauseOnOutage: { probeIntervalMs: 20 } };
    const { worker } = startWorker(stage, name, options, () => assert.ok(!isDown, `call ${++calls} has failed`));
    await eventually(stage, () => assert.ok(calls > 200));
    assert.equal(worker.health().pausedBy, 'outage');
    assert.match(worker.health().reason ?? '', /^all jobs fail.*call \d+ has failed/);
    isDown = false;
    await eventually(stage, () => assert.equal(worker.counters.accepted, 30));
    assert.deepEqual([worker.counters.rejected, worker.health().pausedBy], [0, undefined]);
  },

  'a paused worker starts no job, and uses no delivery': async (stage, name) => {
    await createQueue(stage, name, numbers(5));
    const { worker, settles } = startWorker(stage, name, { concurrency: 5 }, ({ value }, { attempt }) => {
      assert.equal(attempt, 1);
      if (value === '0') worker.pause();
    });
    await settles('0 accepted');
    await stage.pause(1.2 * lockMs);
    await settles('0 accepted');
    assert.equal(worker.health().pausedBy, 'application');
    worker.resume();
    await settles(...accepted(numbers(5)));
  },

  'a worker returns its jobs in a forced close, and finishes them in an orderly one': async (stage, name) => {
    await createQueue(stage, name, ['a', 'b']);
    const signals: AbortSignal[] = [];
    const first = startWorker(stage, name, {}, (_, { signal }) => new Promise(() => signals.push(signal)));
    await eventually(stage, () => assert.equal(signals.length, 1));
    await first.worker.close({ timeoutMs: 0 });
    assert.equal(signals[0]?.reason.name, 'IllegalStateError');
    const producer = stage.client.producer();
    const second = startWorker(stage, name, { concurrency: 3 }, async () => {
      await eventually(stage, () => assert.equal(second.worker.health().status, 'closing'));
      await producer.send({ topic: `${name}-dead`, value: 'result' });
    });
    await eventually(stage, () => assert.equal(second.worker.health().runningJobs, 2));
    await stage.client.close();
    assert.deepEqual(second.outcomes.sort(), accepted(['a', 'b']));
  },

  'a worker follows a topic that appears, grows and is created again': async (stage, topic) => {
    const { worker, settles } = startWorker(stage, topic);
    await eventually(stage, () => assert.match(worker.health().reason ?? '', /does not exist/));
    const admin = stage.client.admin();
    const steps = [
      () => createTopic(stage, topic, 1),
      () => admin.createPartitions([{ topic, count: 2 }]).orThrow(),
      () =>
        admin
          .deleteTopics([topic])
          .orThrow()
          .then(() => createTopic(stage, topic, 3)),
    ];
    for (const [partition, step] of steps.entries()) {
      await step();
      await stage.client.producer().send({ topic, partition, value: `${partition}` });
      await settles(...accepted(numbers(partition + 1)));
    }
    assert.doesNotMatch(worker.health().reason ?? '', /^topic/);
  },

  'a worker keeps its lock in a group that forbids renewals': async (stage, name) => {
    await setGroup(stage, name, 'share.renew.acknowledge.enable', 'false');
    await createQueue(stage, name, ['a']);
    await startWorker(stage, name, {}, () => stage.pause(lockMs / 2)).settles('a accepted');
  },

  "a worker rejects too many attempts and a consumer group's id": async (stage, name) => {
    await setGroup(stage, name, 'share.delivery.count.limit', '3');
    await createQueue(stage, name, []);
    await assert.rejects(startWorker(stage, name, { retry: { attempts: 4 } }).worker.done, /^ConfigError.*allows 3/);
    const groupId = `${name}-consumers`;
    await stage.client.consumer({ groupId }).commitSync([{ topic: name, partition: 0, offset: 0n }]);
    await assert.rejects(startWorker(stage, name, { groupId }).worker.done, /^InconsistentGroupProtocolError/);
  },

  'a worker fails without permissions': async (stage, name) => {
    await createQueue(stage, name, ['a']);
    const admin = stage.client.admin();
    for (const [type, error] of [
      ['topic', /^TopicAuthorizationError/],
      ['group', /^GroupAuthorizationError/],
    ] as const) {
      const acl = { pattern: { type, name }, entry: { principal: 'User:*', operation: 'describe' } } as const;
      await admin.createAcls([acl]).orThrow();
      await eventually(stage, async () => assert.equal((await admin.describeAcls(acl)).length, 1));
      await assert.rejects(startWorker(stage, name).worker.done, error);
    }
  },
};

export const withoutShareGroups: Scenario = (stage, name) =>
  assert.rejects(startWorker(stage, name).worker.done, /^UnsupportedVersionError: a worker needs share groups/);
