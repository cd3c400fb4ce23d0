// Row 118: a backlog with synchronous work leaves turns for timers, and for the other consumers.
import { expect, test } from 'vitest';
import { ScriptedReading } from '../testing/scripted-reading.ts';

const groupId = '';
const ways: Record<string, (scene: ScriptedReading, work: () => void) => Promise<void>> = {
  run: (scene, work) => scene.consumer({ groupId }).run({}, async () => work()),
  'run by key': (scene, work) => scene.consumer({ groupId }).run({ concurrency: 50, orderBy: 'key' }, work),
  records: async (scene, work) => {
    for await (const _ of scene.consumer({ groupId })) work();
  },
  batches: async (scene, work) => {
    for await (const _ of scene.consumer({ groupId }).batches({ maxRecords: 1 })) work();
  },
  poll: async (scene, work) => {
    for (const consumer = scene.consumer({ groupId, maxPollRecords: 1 }); ; ) (await consumer.poll(100)).map(work);
  },
  deserializer: (scene, work) =>
    scene.consumer({ groupId, value: { deserialize: work } }).run({ concurrency: 9 }, () => {}),
  'asynchronous deserializer': async (scene, work) => {
    for await (const _ of scene.consumer({ groupId, value: { deserialize: async () => work() } }));
  },
};

test.each(Object.entries(ways))('%s', (_, read) =>
  ScriptedReading.play(async (scene) => {
    const callsOfTurns: number[] = [];
    let calls = 0;
    void read(scene, () => {
      scene.blockedMs += 2;
      if (calls++ > 0) return;
      scene.cluster.clientNode.runtime.timers.nextTurn(() => {
        callsOfTurns.push(calls);
        calls = 0;
      });
    }).catch(() => {});
    await scene.sleep(1_000);
    expect(scene.blockedMs).toBe(2 * 200);
    expect(2 * Math.max(...callsOfTurns)).toBeLessThanOrEqual(20);
  }, 200),
);

test('a consumer whose handler spends every slice does not starve another one', () =>
  ScriptedReading.play(async (scene) => {
    const order: number[] = [];
    const consumers = [0, 1].map(() => scene.consumer({ groupId, maxPollRecords: 1 }));
    for (const consumer of consumers) await consumer.poll(1_000);
    for (const [index, consumer] of consumers.entries()) {
      void consumer.run({}, () => {
        scene.blockedMs += 200;
        order.push(index);
      });
    }
    await scene.sleep(1_000);
    expect(order).toHaveLength(38);
    expect(order.join('')).not.toMatch(/0000|1111/);
  }));

test('a stall does not earn a long slice', () =>
  ScriptedReading.play(async (scene) => {
    let calls = 0;
    const { timers } = scene.cluster.clientNode.runtime;
    const afterStall = new Promise<number>((resolve) => {
      void scene.consumer({ groupId }).run({}, () => {
        if (scene.blockedMs === 0) timers.nextTurn(() => (scene.blockedMs += 1_000));
        if (scene.blockedMs >= 1_000 && calls++ === 0) timers.nextTurn(() => resolve(2 * calls));
        scene.blockedMs += 2;
      });
    });
    expect(await afterStall).toBeLessThan(20);
  }, 200));

test.each([10, 50, 200])('beside other work of %i ms in every turn, a consumer gets a third of the time', (otherMs) =>
  ScriptedReading.play(async (scene) => {
    const { timers } = scene.cluster.clientNode.runtime;
    let calls = 0;
    const doOtherWork = () => {
      scene.blockedMs += otherMs;
      if (calls < 2_000) timers.nextTurn(doOtherWork);
    };
    void scene.consumer({ groupId }).run({}, () => {
      if (calls++ === 0) timers.nextTurn(doOtherWork);
      scene.blockedMs += 2;
    });
    await scene.sleep(1_000);
    expect((2 * calls) / scene.blockedMs).toBeCloseTo(1 / 3, 1);
  }, 2_000),
);
