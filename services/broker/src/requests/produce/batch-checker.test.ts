import { BatchBuilder, DecodeBudget, readBatchHeader } from '@naru/record';
import { workersOf } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { BatchChecker } from './batch-checker.ts';

test.each([
  ['on the event loop', 1_000],
  ['on a worker thread', 1_000_000],
])('row 75: the partitions of a request share one budget when they are checked %s', async (_, valueBytes) => {
  const simulation = createSimulation({ seed: 1 });
  const checker = new BatchChecker(workersOf(simulation.addNode('b1').runtime));
  const builder = new BatchBuilder({ compression: 'gzip' });
  builder.append(null, Buffer.alloc(valueBytes), 1);
  const batch = builder.close();
  const budget = new DecodeBudget(1.5 * valueBytes);
  const isTooLarge = async (): Promise<boolean> => {
    const steps = checker.check(batch, readBatchHeader(batch), { fields: 'readable', firstIndex: 0 }, budget);
    let step = steps.next();
    for (; !step.done; step = steps.next()) if (typeof step.value !== 'number') await step.value;
    return step.value.kind === 'undecoded';
  };
  const results = await simulation.complete(Promise.all([isTooLarge(), isTooLarge(), isTooLarge()]));
  expect(results).toEqual([false, false, true]);
});
