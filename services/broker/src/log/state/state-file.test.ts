import { isDiskError, sleep } from '@naru/runtime';
import { createSimulation, SeededRandom } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { testSeeds } from '../../../../../tests/harness/test-seeds.ts';
import { emptyFacts, type LogChange } from './facts.ts';
import { StateFile, stateFileName } from './state-file.ts';

const directory = '/log';
const path = `${directory}/${stateFileName}`;

/** A state file on a simulated machine, and a model of it. Each change has a number, which it stores in `cleanedTo`. */
class StateWorld {
  readonly simulation;
  readonly node;
  readonly random: SeededRandom;
  state!: StateFile;
  /** The epochs after each change. */
  readonly history: Record<number, number>[] = [{}];
  /** The numbers of the last change that was written, and of the last one that is durable. */
  written = 0;
  synced = 0;
  /** The records of this process, and the sequence that a manifest would have. */
  journal: Uint8Array[] = [];
  listedSequence = 0;
  shrinksCount = 0;

  constructor(seed: number) {
    this.simulation = createSimulation({ seed });
    this.node = this.simulation.addNode('broker');
    this.random = new SeededRandom(`state ${seed}`);
  }

  async create(): Promise<this> {
    const { disk } = this.node.runtime;
    await this.simulation.complete(disk.makeDirectory(directory));
    this.state = StateFile.create(disk, directory, emptyFacts({ topic: 'topic', partition: 0, topicId: 'id' }, '00'));
    await this.simulation.complete(this.state.save());
    return this;
  }

  change(how: 'note' | 'write'): void {
    const number = this.history.length;
    const epochs = { ...this.history.at(-1) };
    const change: Record<number, number | null> = {};
    for (let count = this.random.nextInt(20); count > 0; count--) {
      const key = this.random.nextInt(30);
      change[key] = this.random.chance(0.3) ? null : number;
      if (change[key] === null) delete epochs[key];
      else epochs[key] = number;
    }
    this.state[how]({ cleanedTo: number, epochs: change } satisfies LogChange);
    this.history.push(epochs);
    if (how === 'write') this.written = number;
  }

  async sync(): Promise<void> {
    const { written } = this;
    await this.state.sync();
    this.synced = Math.max(this.synced, written);
    if (this.random.chance(0.3)) this.listedSequence = this.state.syncedSequence;
  }

  async shrink(): Promise<void> {
    const before = this.node.disk.contentOf(path).subarray(0, 40);
    await this.state.shrink();
    if (Buffer.compare(before, this.node.disk.contentOf(path).subarray(0, 40)) !== 0) this.shrinksCount++;
  }

  /** Runs until the process ends, or has an error other than a full disk. */
  async repeat(pauseMsMax: number, step: () => unknown): Promise<void> {
    for (;;) {
      await sleep(this.node.runtime.timers, pauseMsMax * this.random.nextFloat());
      try {
        await step();
      } catch (error) {
        if (!isDiskError(error, 'full')) throw error;
      }
    }
  }

  /** Expects the facts after some change from `atLeast` on. */
  async restart(atLeast: number, entries: readonly Uint8Array[] = []): Promise<void> {
    this.node.restart();
    this.state = (await this.simulation.complete(StateFile.read(this.node.runtime.disk, directory))) as StateFile;
    expect(this.state.sequence).toBeGreaterThanOrEqual(this.listedSequence);
    this.state.assumeSynced(this.listedSequence);
    this.state.replay(entries);
    const { cleanedTo = 0, epochs } = this.state.facts;
    expect(cleanedTo).toBeGreaterThanOrEqual(atLeast);
    expect(epochs).toEqual(this.history[cleanedTo]);
    this.history.length = cleanedTo + 1;
    this.written = cleanedTo;
    this.journal = [];
  }
}

test.each(testSeeds([0, 1, 2, 3]))(
  'the file has a prefix of the changes: all synced ones, and after a kill all written ones (seed %i)',
  async (seed) => {
    const world = await new StateWorld(seed).create();
    const { simulation, node, random } = world;
    for (let run = 0; run < 100; run++) {
      // Like a log, which copies a record only if it directly continues the durable ones.
      const isCovered = world.state.isSynced && !world.state.hasPending;
      world.state.onRecord = (record) => world.journal.push(record);
      const errors: unknown[] = [];
      const fault = random.nextInt(6);
      const steps = [
        world.repeat(0.2, () => world.change(random.chance(0.3) ? 'note' : 'write')),
        world.repeat(3, () => world.sync()),
        world.repeat(2, () => world.shrink()),
      ];
      for (const step of steps) step.catch((error) => errors.push(error));
      await simulation.runFor(8 * random.nextFloat());
      if (fault === 0) node.disk.fillUpAfter(random.nextInt(5_000));
      if (fault === 1) node.disk.failSyncs();
      const endMs = simulation.nowMs + 10 * random.nextFloat();
      await simulation.runUntil(() => errors.length > 0 || simulation.nowMs >= endMs);
      expect(errors.filter((error) => fault !== 1 || !isDiskError(error, 'io'))).toEqual([]);
      node.disk.stopFailingSyncs();
      node.disk.fillUpAfter(Number.POSITIVE_INFINITY);
      const isKill = random.chance(0.4);
      if (isKill) node.crash();
      else node.losePower({ unsynced: random.chance(0.2) ? 'lost' : 'random' });
      const isComplete = random.chance(0.3);
      const entries = world.journal.filter(() => isComplete || random.chance(0.7)).reverse();
      await world.restart(isKill || (isComplete && isCovered) ? world.written : world.synced, entries);
      if (random.chance(0.7)) {
        world.state.write();
        await simulation.complete(world.sync());
      }
    }
    expect(world.shrinksCount).toBeGreaterThan(10);
  },
);

test.each(['removed', 'cut'])('a file that was %s is restored by the next write after a check', async (how) => {
  const world = await new StateWorld(1).create();
  for (let i = 0; i < 5; i++) world.change('write');
  await world.simulation.complete(world.sync());
  if (how === 'removed') world.node.disk.loseFile(path);
  else world.node.disk.truncateFile(path, 200);
  await world.simulation.complete(world.state.check());
  world.node.disk.fillUpAfter(0);
  expect(() => world.state.write()).toThrow(expect.objectContaining({ code: 'full' }));
  world.node.disk.fillUpAfter(Number.POSITIVE_INFINITY);
  await world.simulation.complete(world.state.save());
  world.node.losePower({ unsynced: 'lost' });
  await world.restart(5);
});

test('a record of the journal whose predecessor was lost never follows a later record', async () => {
  const world = await new StateWorld(1).create();
  const records: Uint8Array[] = [];
  world.state.onRecord = (record) => records.push(record);
  for (let i = 0; i < 2; i++) world.change('write');
  world.node.losePower({ unsynced: 'lost' });
  await world.restart(0, records.slice(1));
  world.change('write');
  world.node.crash();
  await world.restart(1, records.slice(1));
  expect(world.state.facts.cleanedTo).toBe(1);
});

test('a rewrite that lacks space leaves the file as it is', async () => {
  const world = await new StateWorld(1).create();
  for (let i = 0; i < 100; i++) world.change('write');
  await world.simulation.complete(world.sync());
  const before = world.node.disk.contentOf(path);
  world.node.disk.fillUpAfter(1_000);
  await expect(world.simulation.complete(world.state.shrink())).rejects.toMatchObject({ code: 'full' });
  expect(world.node.disk.contentOf(path)).toEqual(before);
});
