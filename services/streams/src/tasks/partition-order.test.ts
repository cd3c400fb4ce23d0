import { serdes } from '@naru/client';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { PartitionOrder } from './partition-order.ts';
import { RecordQueue } from './record-queue.ts';

function queueOf(times: readonly number[]): RecordQueue {
  const queue = new RecordQueue({
    kind: 'source',
    name: 's',
    parents: [],
    topics: ['t'],
    key: serdes.bytes(),
    value: serdes.bytes(),
  });
  const record = { topic: 't', partition: 0, offset: 0n, key: null, value: null, headers: [] };
  for (const timestamp of times) queue.push({ ...record, timestamp });
  return queue;
}

test('the record with the lowest time is next, and each partition keeps its order', () => {
  const partitions = fc.array(fc.array(fc.nat({ max: 20 }), { minLength: 1, maxLength: 8 }), { maxLength: 8 });
  fc.assert(
    fc.property(partitions, (times) => {
      const order = new PartitionOrder();
      const waiting = new Map(times.map((partition) => [queueOf(partition), [...partition]]));
      for (const queue of waiting.keys()) order.add(queue);
      for (let count = times.flat().length; count > 0; count--) {
        const queue = order.first as RecordQueue;
        expect(queue.first?.record.timestamp).toBe(waiting.get(queue)?.[0]);
        expect(queue.first?.record.timestamp).toBe(
          Math.min(...[...waiting.values()].flatMap(([first]) => first ?? [])),
        );
        order.remove();
        queue.shift();
        waiting.get(queue)?.shift();
        if (queue.first !== undefined) order.add(queue);
      }
      expect(order.first).toBeUndefined();
    }),
  );
});

test('the other queues stay in order when any queue is removed', () => {
  fc.assert(
    fc.property(fc.array(fc.nat({ max: 20 }), { minLength: 1, maxLength: 12 }), fc.nat(), (times, choice) => {
      const [order, queues] = [new PartitionOrder(), times.map((time) => queueOf([time]))];
      for (const queue of queues) order.add(queue);
      order.remove(queues[choice % times.length]);
      const found: unknown[] = [];
      for (; order.first !== undefined; order.remove()) found.push(order.first.first?.record.timestamp);
      expect(found).toEqual(times.toSpliced(choice % times.length, 1).sort((a, b) => a - b));
    }),
  );
});
