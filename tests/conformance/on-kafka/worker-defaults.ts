// Scenarios in which a worker with default settings could skip a job, run an aborted one, or accept an unfinished one.
import assert from 'node:assert/strict';
import { type RecordHandler, UnrecoverableError, type WorkerOptions } from '@naru/client';
import { defer, Observable } from 'rxjs';
import { eventually, numbers, type Scenario, type Stage } from './stage.ts';
import { accepted, createQueue, setGroup, startWorker } from './worker.ts';

async function transact({ client }: Stage, topic: string, end: 'commit' | 'abort', values: string[]): Promise<void> {
  await using producer = client.producer({ transactionalId: topic, compressionType: 'gzip' });
  const transaction = await producer.transaction();
  await Promise.all(values.map((value) => transaction.send({ topic, value })));
  await transaction[end]();
}

/** Creates a queue with the jobs `aborted` and `committed`. */
async function createMixedQueue(stage: Stage, name: string): Promise<void> {
  await createQueue(stage, name, []);
  await transact(stage, name, 'abort', ['aborted']);
  await transact(stage, name, 'commit', ['committed']);
}

/** Leaves everybody only Read and these operations on the group. */
export async function allowOnly(stage: Stage, name: string, ...operations: 'describe-configs'[]): Promise<void> {
  const admin = stage.client.admin();
  for (const operation of ['read', ...operations] as const) {
    const acl = { pattern: { type: 'group', name }, entry: { principal: 'User:*', operation } } as const;
    await admin.createAcls([acl]).orThrow();
    await eventually(stage, async () => assert.equal((await admin.describeAcls(acl)).length, 1));
  }
}

async function* generator(): AsyncGenerator<void> {}

export const workerDefaultScenarios: Record<string, Scenario> = {
  'a worker of a new queue runs the waiting jobs, and skips markers and aborted records': async (stage, name) => {
    await createQueue(stage, name, numbers(30));
    await transact(stage, name, 'abort', numbers(30, 100));
    await transact(stage, name, 'commit', numbers(10, 30));
    await startWorker(stage, name).settles(...accepted(numbers(40)));
    const admin = stage.client.admin();
    await eventually(stage, async () => assert.equal((await admin.listShareGroupOffsets(name))[0]?.lag, 0n));
  },

  'a worker keeps the start that is set on its group': async (stage, name) => {
    await createQueue(stage, name, ['old']);
    await setGroup(stage, name, 'share.auto.offset.reset', 'latest');
    const { outcomes } = startWorker(stage, name);
    const producer = stage.client.producer();
    await eventually(stage, async () => {
      await producer.send({ topic: name, value: 'new' });
      assert.ok(outcomes.length > 0);
    });
    assert.deepEqual([...new Set(outcomes)], accepted(['new']));
  },

  "a worker keeps its group's read_uncommitted, and ends if it has the opposite setting": async (stage, name) => {
    await createMixedQueue(stage, name);
    await setGroup(stage, name, 'share.isolation.level', 'read_uncommitted');
    const strict = startWorker(stage, name, { isolationLevel: 'read_committed' });
    await assert.rejects(strict.worker.done, /^ConfigError.*set its share.isolation.level to read_committed/);
    assert.deepEqual(strict.outcomes, []);
    await startWorker(stage, name).settles(...accepted(['aborted', 'committed']));
  },

  'a worker with read_uncommitted runs aborted jobs, and its successor does not': async (stage, name) => {
    await createMixedQueue(stage, name);
    const first = startWorker(stage, name, { isolationLevel: 'read_uncommitted' });
    await first.settles(...accepted(['aborted', 'committed']));
    await first.worker.close();
    await transact(stage, name, 'abort', ['aborted']);
    await transact(stage, name, 'commit', ['later']);
    await startWorker(stage, name).settles('later accepted');
  },

  'a worker awaits the Observables of its handler and of deadLetter': async (stage, name) => {
    await createQueue(stage, name, ['fine', 'failing', 'endless']);
    const events: string[] = [];
    const later = (event: string): Observable<unknown> => defer(() => stage.pause(50).then(() => events.push(event)));
    const options = { retry: { attempts: 1 }, jobTimeoutMs: 1_000, deadLetter: async () => later('letter') };
    await startWorker(stage, name, options, ({ value }) => {
      if (value === 'fine') return later('work');
      if (value === 'endless') return new Observable(() => () => events.push('unsubscribed'));
      return defer(() => Promise.reject(new Error('no')));
    }).settles('fine accepted', 'failing rejected', 'endless rejected');
    assert.deepEqual(events, ['work', 'letter', 'unsubscribed', 'letter']);
  },

  'a generator ends a worker, and its job survives': async (stage, name) => {
    await createQueue(stage, name, ['a']);
    await setGroup(stage, name, 'share.delivery.count.limit', '3');
    const refuse = (): never => {
      throw new UnrecoverableError('never');
    };
    const programs: [Partial<WorkerOptions<string, unknown>>, RecordHandler<string, unknown>][] = [
      ...numbers(3).map((): [object, typeof generator] => [{}, generator]),
      [{ deadLetter: generator as never }, refuse],
      [{ retry: { attempts: 1 } }, () => generator()],
      [{ deadLetter: async () => generator() }, refuse],
    ];
    for (const [options, handler] of programs) {
      const { worker } = startWorker(stage, name, options, handler);
      await assert.rejects(worker.done, /^TypeError.* a generator.*make it an async function/);
      assert.deepEqual([worker.counters.accepted, worker.counters.rejected], [0, 0]);
    }
    await startWorker(stage, name).settles('a accepted');
  },
};

/** For brokers whose share groups start at the end and read uncommitted records by default. */
export const unsafeDefaultScenarios: Record<string, Scenario> = {
  'a worker ends if it cannot change the unsafe settings of its group': async (stage, name) => {
    await createMixedQueue(stage, name);
    await allowOnly(stage, name, 'describe-configs');
    const { worker, outcomes } = startWorker(stage, name);
    await assert.rejects(worker.done, /^ConfigError.*skip the jobs.*allow AlterConfigs.*checkGroupSettings: false/);
    assert.deepEqual(outcomes, []);
  },

  'a worker needs no permission to change settings that are safe': async (stage, name) => {
    await createMixedQueue(stage, name);
    await setGroup(stage, name, 'share.auto.offset.reset', 'earliest');
    await setGroup(stage, name, 'share.isolation.level', 'read_committed');
    await allowOnly(stage, name, 'describe-configs');
    await startWorker(stage, name).settles('committed accepted');
  },

  'a worker ends if it cannot read the settings of its group, unless it trusts them': async (stage, name) => {
    await createQueue(stage, name, ['a']);
    await setGroup(stage, name, 'share.auto.offset.reset', 'earliest');
    await allowOnly(stage, name);
    const { done } = startWorker(stage, name).worker;
    await assert.rejects(done, /^ConfigError.*cannot read.*allow DescribeConfigs.*checkGroupSettings: false/);
    await startWorker(stage, name, { checkGroupSettings: false }).settles('a accepted');
  },
};
