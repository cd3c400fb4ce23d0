import { strictEqual } from 'node:assert/strict';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Fifo } from './fifo.ts';

test('behaves like an array for any number of items', () => {
  const step = fc.oneof(
    fc.record({ kind: fc.constant('push' as const), count: fc.nat(1500) }),
    fc.record({ kind: fc.constant('shift' as const), count: fc.nat(1500) }),
    fc.record({ kind: fc.constant('pop' as const), count: fc.nat(3) }),
    fc.record({ kind: fc.constant('insert' as const), count: fc.nat(2000) }),
    fc.record({ kind: fc.constant('clear' as const), count: fc.constant(0) }),
  );
  fc.assert(
    fc.property(fc.array(step, { maxLength: 20 }), (steps) => {
      const queue = new Fifo<number>();
      const model: number[] = [];
      let next = 0;
      for (const { kind, count } of steps) {
        if (kind === 'clear') {
          queue.clear();
          model.length = 0;
        } else if (kind === 'insert') {
          const index = Math.min(count, model.length);
          queue.insert(index, next);
          model.splice(index, 0, next++);
        } else {
          for (let i = 0; i < count; i++) {
            if (kind === 'push') {
              queue.push(next);
              model.push(next++);
            } else strictEqual(queue[kind](), model[kind]());
          }
        }
        expect([...queue]).toEqual(model);
        expect([queue.length, queue.first, queue.last]).toEqual([model.length, model[0], model.at(-1)]);
        if (model.length > 0) expect(queue.at(model.length >> 1)).toBe(model[model.length >> 1]);
      }
    }),
    { numRuns: 50 },
  );
});
