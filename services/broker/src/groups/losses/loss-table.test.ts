import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { LossValue } from '../records/loss-record.ts';
import { noLoss } from './loss-rules.ts';
import { TopicLosses } from './loss-table.ts';

test('packed losses behave like a map of records', () => {
  const field = fc.constantFrom(...Object.keys(noLoss));
  const value = fc.dictionary(field, fc.constantFrom(1, 7, 2 ** 45)).map((some) => ({ ...noLoss, ...some }));
  const property = fc.property(fc.array(fc.tuple(fc.nat(6), fc.option(value))), (writes) => {
    const [losses, model] = [new TopicLosses(), new Map<number, LossValue>()];
    for (const [partition, one] of writes) {
      losses.set(partition, one);
      if (one === null) model.delete(partition);
      else model.set(partition, one);
    }
    expect(new Map(losses.partitions().map((partition) => [partition, losses.get(partition)]))).toEqual(model);
    for (const kind of ['lost', 'discarded'] as const) {
      const own = [...model.values()].filter((one) => one[kind] > 0);
      const sum = own.reduce((total, one) => total + one[kind], 0);
      expect(losses.total(kind, 5)).toBe(own.some((one) => one[`${kind}Ms`] > 5) ? sum : 0);
    }
  });
  fc.assert(property);
});
