import type { Disk } from '@naru/runtime';
import { expect, test } from 'vitest';
import { LogManager } from './log-manager.ts';
import { batch, LogWorld, topicId } from './testing/log-world.ts';
import { producerBatch } from './testing/producer-batches.ts';

/** Starts a log manager, and records the disk calls on partition directories as `call file`. */
async function start(world: LogWorld, paths = /\/topic-/): Promise<{ manager: LogManager; calls: string[] }> {
  const options = world.managerOptions();
  const calls: string[] = [];
  const disk = new Proxy(options.runtime.disk, {
    get: (target, name: Exclude<keyof Disk, 'locate' | 'threadsCount'>) =>
      target[name] &&
      ((path: string, ...rest: unknown[]): unknown => {
        if (paths.test(path)) calls.push(`${name} ${path.split('/')[3] ?? '.'}`);
        return Reflect.apply(target[name], target, [path, ...rest]);
      }),
  });
  const manager = await world.complete(LogManager.open({ ...options, runtime: { ...options.runtime, disk } }));
  return { manager, calls };
}

test.each([0, 1, 8])('a log with %i batches and no traffic is restarted without a write or sync', async (batches) => {
  const world = new LogWorld('idle');
  const log = await world.open();
  await world.complete(log.assignEpoch(0, 0));
  for (let i = 0; i < batches; i++) log.appendAsLeader(batch(1), 0, 0);
  await world.complete(world.manager.close(1));
  const { manager, calls } = await start(world);
  expect(manager.get(topicId, 0)?.logEndOffset).toBe(batches);
  await world.complete(manager.close(2));
  expect(calls.filter((call) => !/^(list|stat|readFile|open) /.test(call))).toEqual([]);
  expect(calls.filter((call) => call === 'list .')).toHaveLength(1);
});

test('the segment file is open only while the log has traffic', async () => {
  const world = new LogWorld('descriptor');
  const { manager, calls } = await start(world);
  const log = await world.complete(
    manager.getOrCreate({ topic: 'topic', topicId, partition: 0, config: world.config }),
  );
  await world.complete(log.assignEpoch(0, 0));
  const opensForAppend = (): number => {
    calls.length = 0;
    log.appendAsLeader(batch(1), 0, 0);
    return calls.length;
  };
  // The first append also opens the state, to describe the segment.
  await world.complete(log.flush());
  expect([opensForAppend(), opensForAppend()]).toEqual([2, 0]);
  await world.complete(manager.checkpoint());
  expect(opensForAppend()).toBe(0);
  for (let i = 0; i < 2; i++) await world.complete(manager.checkpoint());
  expect(opensForAppend()).toBe(1);
});

test('a checkpoint checks a bounded number of idle logs, and the next one finds a loss among the others', async () => {
  const world = new LogWorld('turns');
  const { manager, calls } = await start(world);
  const wanted = { topic: 'topic', topicId, config: world.config };
  await world.complete(
    Promise.all(Array.from({ length: 520 }, (_, partition) => manager.getOrCreate({ ...wanted, partition }))),
  );
  const last = [...manager.logs].at(-1);
  world.node.disk.loseFile(`${last?.directory}/${'0'.repeat(20)}.log`);
  calls.length = 0;
  await world.complete(manager.checkpoint());
  expect(calls.filter((call) => !call.includes('replication-offset-checkpoint'))).toEqual(
    Array(500)
      .fill([`stat ${'0'.repeat(20)}.log`, 'stat log-state'])
      .flat(),
  );
  await world.complete(manager.checkpoint());
  expect([...manager.damaged.keys()]).toEqual([`${topicId}:${last?.partition}`]);
});

test('new logs cost one sync each, are created a few at a time, and share the writes of the manifest', async () => {
  const world = new LogWorld('creation');
  const { manager, calls } = await start(world, /\/(topic-|log-manifest)/);
  calls.length = 0;
  const wanted = { topic: 'topic', topicId, config: world.config };
  await world.complete(
    Promise.all(Array.from({ length: 600 }, (_, partition) => manager.getOrCreate({ ...wanted, partition }))),
  );
  const count = (name: string, among = calls): number => among.filter((call) => call.startsWith(name)).length;
  expect([count('syncDirectory'), count('replaceFile')]).toEqual([600, 2]);
  expect(count('makeDirectory', calls.slice(0, calls.indexOf('syncDirectory .')))).toBeLessThanOrEqual(16);
});

test('a clean shutdown writes no file for a small log, whose producers the next start finds in its batches', async () => {
  const world = new LogWorld('small');
  const { manager, calls } = await start(world);
  const log = await world.complete(
    manager.getOrCreate({ topic: 'topic', topicId, partition: 0, config: world.config }),
  );
  await world.complete(log.assignEpoch(0, 0));
  log.appendAsLeader(producerBatch({ producerId: 7, epoch: 0, sequence: 0, count: 1 }), 0, 0);
  await world.complete(log.flush());
  calls.length = 0;
  await world.complete(manager.close(1));
  expect(calls).toEqual([]);
  expect((await world.open()).producers.knows(7)).toBe(true);
});
