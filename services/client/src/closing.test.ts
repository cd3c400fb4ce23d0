// Row 119: closing has one order and one deadline.
import { expect, test } from 'vitest';
import type { Consumer } from './consumer/consumer.ts';
import { TimeoutError } from './errors.ts';
import { ScriptedReading } from './testing/scripted-reading.ts';

const { play } = ScriptedReading;
const never = () => new Promise<void>(() => {});

async function durationOf({ cluster }: ScriptedReading, work: Promise<unknown>) {
  const beganMs = cluster.simulation.nowMs;
  await work;
  return cluster.simulation.nowMs - beganMs;
}

test.each([
  ['run', 'g', 4, 4],
  ['run', '', 4, undefined],
  ['a loop', 'g', 1, 0],
])('%s with group "%s" keeps its producer until it has finished', (way, groupId, sent, committed) =>
  play(async (scene) => {
    const [producer, consumer] = [scene.client.producer(), scene.consumer({ groupId })];
    const started = Promise.withResolvers<void>();
    const closed = started.promise.then(() => scene.sleep(1)).then(() => scene.client.close());
    const handle = async () => {
      started.resolve();
      await scene.sleep(1_000);
      await producer.send({ topic: 'out', value: 'result' });
    };
    if (way === 'run') await consumer.run({ concurrency: 4, orderBy: 'key' }, handle);
    else for await (const _ of consumer) await handle();
    await closed;
    expect([scene.cluster.log('out', 0).records.length, scene.committed]).toEqual([sent, committed]);
  }),
);

test('a loop that awaits the close of its client is released', () =>
  play(async (scene) => {
    scene.client.producer();
    for await (const _ of scene.consumer()) expect(await durationOf(scene, scene.client.close())).toBeLessThan(2_100);
  }));

test.each(['close', 'abort'])('a handler that fails after %s creates no dead letter', (how) =>
  play(async (scene) => {
    const stop = new AbortController();
    await scene.consumer().run({ signal: stop.signal, deadLetter: () => expect.unreachable() }, ({ offset }) => {
      if (offset < 3n) return;
      void (how === 'close' ? scene.client.close() : stop.abort());
      throw new Error('the database is closed');
    });
    await scene.client.close();
    expect(scene.committed).toBe(3);
  }),
);

test('a deserializer that fails during the close skips no record', () =>
  play(async (scene) => {
    const deserialize = async (bytes: Buffer) => {
      await scene.sleep(100);
      if (consumer.isClosing) throw new Error('the registry is closed');
      return bytes;
    };
    const consumer: Consumer = scene.consumer({ value: { deserialize }, onDeserializationError: 'skip' });
    const started = Promise.withResolvers<void>();
    const closed = started.promise.then(() => scene.client.close());
    await consumer.run({}, () => {
      started.resolve();
      return scene.sleep(1_000);
    });
    await closed;
    expect([scene.committed, consumer.counters.skippedRecords]).toEqual([1, 0]);
  }));

test('a handler that outlasts the limit is aborted and not committed, and the other steps still happen', () =>
  play(async (scene) => {
    const sent = scene.client.producer({ lingerMs: 60_000 }).send({ topic: 'out', value: 'buffered' });
    const run = scene.consumer().run({}, async ({ offset }, { signal }) => {
      if (offset === 3n) await new Promise((resolve) => signal.addEventListener('abort', resolve));
    });
    await scene.sleep(1_000);
    expect(await durationOf(scene, scene.client.close({ timeoutMs: 3_000 }))).toBeLessThanOrEqual(3_000);
    await Promise.all([run, sent]);
    expect([scene.committed, scene.groups.members.size]).toEqual([3, 0]);
  }));

test.each(['an outage', 'an outage and an earlier close', 'a listener'])('the limit holds despite %s', (cause) =>
  play(async (scene) => {
    const consumer = scene.consumer();
    if (cause === 'a listener') consumer.subscribe(['t'], { onPartitionsRevoked: never });
    void consumer.run({}, () => {});
    await scene.sleep(1_000);
    scene.cluster.simulation.network.cut(scene.cluster.clientNode.name, 'b1');
    const sent = scene.client.producer().send({ topic: 'out', value: 'waiting' }).catch(String);
    await scene.sleep(8_000);
    const commit = expect(consumer.commitSync(undefined, { timeoutMs: 500 })).rejects.toThrow(TimeoutError);
    expect(await durationOf(scene, commit)).toBeLessThan(510);
    if (cause.endsWith('close')) void consumer.close();
    expect(await durationOf(scene, scene.client.close({ timeoutMs: 3_000 }))).toBeLessThan(3_010);
    expect(await sent).toContain('closed');
  }),
);

test('an error of a listener is thrown after the producers have closed', () =>
  play(async (scene) => {
    const [producer, consumer] = [scene.client.producer(), scene.consumer()];
    consumer.subscribe(['t'], { onPartitionsRevoked: () => expect.unreachable('failed') });
    await consumer.poll(5_000);
    await expect(scene.client.close()).rejects.toThrow('failed');
    expect(producer.health().status).toBe('closed');
  }));

test('a close without time does not wait for the connection of an admin to a silent broker', () =>
  play(async (scene) => {
    await scene.client
      .admin()
      .describeCluster()
      .catch(() => {});
    scene.cluster.simulation.network.cut(scene.cluster.clientNode.name, 'b1');
    expect(await durationOf(scene, scene.client.close({ timeoutMs: 0 }))).toBeLessThan(100);
  }));

test('a later close of the client shortens the wait of a consumer for its connection to a silent broker', () =>
  play(async (scene) => {
    const consumer = scene.consumer({ groupId: '' });
    await consumer.poll(1_000);
    scene.cluster.simulation.network.cut(scene.cluster.clientNode.name, 'b1');
    const first = durationOf(scene, consumer.close());
    await scene.sleep(10);
    await scene.client.close({ timeoutMs: 0 });
    expect(await first).toBeLessThan(100);
  }));

test.each([
  ['revoked', 0],
  ['lost', 60_000],
])('partitions are %s if a close waits for a handler that blocks for %i ms (G1)', (expected, blockedMs) =>
  play(async (scene) => {
    const calls: string[] = [];
    const consumer = scene.consumer({ sessionTimeoutMs: 6_000, heartbeatIntervalMs: 1_000, enableAutoCommit: false });
    consumer.subscribe(['t'], {
      onPartitionsRevoked: () => void calls.push('revoked'),
      onPartitionsLost: () => void calls.push('lost'),
    });
    void consumer.run({}, () => scene.sleep(15_000).then(() => (scene.blockedMs += blockedMs)));
    await scene.sleep(2_000);
    await consumer.close({ timeoutMs: 100_000 });
    expect(calls).toEqual([expected]);
  }),
);
