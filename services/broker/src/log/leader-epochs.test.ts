import { createSimulation } from '@naru/runtime/simulated';
import { describe, expect, test } from 'vitest';
import { LeaderEpochs } from './leader-epochs.ts';
import { emptyFacts } from './state/facts.ts';
import { StateFile } from './state/state-file.ts';

async function vector(entries: readonly (readonly [number, number])[]) {
  const simulation = createSimulation({ seed: 'epochs' });
  const { disk } = simulation.addNode('broker').runtime;
  await simulation.complete(disk.makeDirectory('/log'));
  const state = StateFile.create(disk, '/log', emptyFacts({ topic: 'topic', partition: 0, topicId: 'id' }, '00'));
  const epochs = new LeaderEpochs(state);
  for (const [epoch, startOffset] of entries) epochs.learn(epoch, startOffset);
  const stored = async () => {
    await simulation.complete(state.save());
    return new LeaderEpochs((await simulation.complete(StateFile.read(disk, '/log'))) as StateFile).entries;
  };
  return { epochs, stored };
}

describe('KIP-101, KIP-279 (row 3): the end of an epoch', () => {
  test('is the start of the next epoch; a missing epoch counts as the largest one below it', async () => {
    const { epochs } = await vector([
      [2, 0],
      [4, 10],
      [7, 25],
    ]);
    expect(epochs.endOffsetFor(7, 40)).toEqual({ epoch: 7, endOffset: 40 });
    expect(epochs.endOffsetFor(6, 40)).toEqual({ epoch: 4, endOffset: 25 });
    expect(epochs.endOffsetFor(4, 40)).toEqual({ epoch: 4, endOffset: 25 });
    expect(epochs.endOffsetFor(3, 40)).toEqual({ epoch: 2, endOffset: 10 });
    expect(epochs.endOffsetFor(1, 40)).toEqual({ epoch: 1, endOffset: 0 });
    expect(epochs.endOffsetFor(8, 40)).toEqual({ epoch: -1, endOffset: -1 });
    expect(epochs.endOffsetFor(-1, 40)).toEqual({ epoch: -1, endOffset: -1 });
    expect((await vector([])).epochs.endOffsetFor(0, 0)).toEqual({ epoch: -1, endOffset: -1 });
  });
});

test('L2: an epoch without records is replaced by the next one at the same offset', async () => {
  const { epochs } = await vector([
    [1, 0],
    [2, 5],
    [3, 5],
  ]);
  expect(epochs.entries).toEqual([
    { epoch: 1, startOffset: 0 },
    { epoch: 3, startOffset: 5 },
  ]);
  expect(() => epochs.learn(2, 9)).toThrow('leader epoch 2 after 3');
});

test('both ends are truncated with the log (row 17)', async () => {
  const { epochs } = await vector([
    [1, 0],
    [2, 5],
    [3, 9],
  ]);
  epochs.truncateFromEnd(9);
  expect(epochs.latest).toBe(2);
  epochs.truncateFromStart(7);
  expect(epochs.entries).toEqual([{ epoch: 2, startOffset: 7 }]);
  expect([epochs.epochOf(6), epochs.epochOf(7)]).toEqual([-1, 2]);
});

test('row 62: the state follows each change', async () => {
  const { epochs, stored } = await vector([
    [2, 0],
    [10, 5],
  ]);
  const changes = [
    () => epochs.begin(11, 9),
    () => epochs.begin(12, 9),
    () => epochs.truncateFromStart(6),
    () => epochs.truncateFromEnd(9),
    () => epochs.clear(),
  ];
  for (const change of changes) {
    const before = await stored();
    change();
    expect(await stored()).toEqual(epochs.entries);
    expect(epochs.entries).not.toEqual(before);
  }
});

test('a deferred epoch reaches the state with its first batch', async () => {
  const { epochs, stored } = await vector([[1, 0]]);
  expect([epochs.defer(2, 5), epochs.defer(3, 5), epochs.latest]).toEqual([true, true, 3]);
  expect(await stored()).toEqual([{ epoch: 1, startOffset: 0 }]);
  epochs.beforeAppend();
  expect((await stored()).at(-1)).toEqual({ epoch: 3, startOffset: 5 });
});
