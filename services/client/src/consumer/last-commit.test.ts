// What a consumer commits when it closes after an unusual sequence of calls.
import { expect, test } from 'vitest';
import { ScriptedReading } from '../testing/scripted-reading.ts';

const { play } = ScriptedReading;
const fail = (): never => expect.unreachable('failed');

test('after a seek back in a loop that was then left, close does not replace a later commit', () =>
  play(async (scene) => {
    const consumer = scene.consumer({ maxPollRecords: 4 });
    for (let polls = 0; polls < 2; polls++) await consumer.poll(5_000);
    await scene.sleep(6_000);
    for await (const { offset } of consumer) {
      if (offset === 9n) consumer.seek({ topic: 't', partition: 0 }, 1);
      if (offset === 1n) break;
    }
    const next = Number(Array.from(await consumer.poll(5_000)).at(-1)?.offset) + 1;
    expect(next).toBeLessThan(8);
    await consumer.commitSync();
    await consumer.close();
    expect(scene.committed).toBe(next);
  }));

test('while the client closes a worker, a failing handler of run creates no dead letter and no commit', () =>
  play(async (scene) => {
    const [handled, letters]: [bigint[], bigint[]] = [[], []];
    await scene.consumer().run({ deadLetter: async ({ offset }) => void letters.push(offset) }, ({ offset }) => {
      handled.push(offset);
      // The scripted brokers have no share groups, so this worker is slow to close.
      scene.client.worker({ groupId: 'jobs', topics: ['out'] }, fail).done.catch(() => {});
      void scene.client.close();
      fail();
    });
    await scene.client.close();
    expect([handled, letters, scene.committed ?? 0]).toEqual([[0n], [], 0]);
  }));
