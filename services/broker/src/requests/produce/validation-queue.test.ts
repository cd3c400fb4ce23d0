import { TurnScheduler } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { type Check, ValidationQueue } from './validation-queue.ts';

test('row 75: a long check takes several turns; other partitions go first, later checks of its own do not', async () => {
  const sim = createSimulation({ seed: 1 });
  const checks = new ValidationQueue(new TurnScheduler(sim.addNode('b1').runtime));
  const done: string[] = [];
  function* check(name: string, batches: number): Check {
    for (let i = 0; i < batches; i++) yield 16 * 1_048_576;
    done.push(name);
  }
  const [busy, other] = [{}, {}];
  checks.add(busy, check('long', 5));
  checks.add(busy, check('behind it', 0));
  checks.add(other, check('short', 1));
  checks.add({}, check('without decoding', 0));
  expect(done).toEqual(['without decoding']);
  await sim.runFor(10);
  expect(done).toEqual(['without decoding', 'short', 'long', 'behind it']);
});

test('a check that waits for a worker thread is not overtaken within its partition', async () => {
  const checks = new ValidationQueue(new TurnScheduler(createSimulation({ seed: 1 }).addNode('b1').runtime));
  const done: string[] = [];
  function* check(name: string, ...waits: readonly Promise<void>[]): Check {
    yield* waits;
    done.push(name);
  }
  const [partition, thread] = [{}, Promise.resolve()];
  checks.add(partition, check('on a thread', thread));
  checks.add(partition, check('behind it'));
  checks.add({}, check('elsewhere'));
  await thread;
  expect(done).toEqual(['elsewhere', 'on a thread', 'behind it']);
});
