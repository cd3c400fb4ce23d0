import { describe, expect, test } from 'vitest';
import type { PartitionLog } from '../partition-log.ts';
import { batch, dataDirectory, LogWorld, readAll, topicId } from '../testing/log-world.ts';
import { permit } from '../testing/permit.ts';
import { type RebuildResult, rebuildLogs } from './offline-rebuild.ts';

const directory = `${dataDirectory}/topic-0`;
const statePath = `${directory}/log-state`;
const manifestPath = `${dataDirectory}/log-manifest`;
const otherId = 'BBBBBBBBBBBBBBBBBBBBBB';

/** A stopped broker whose log has 40 batches of two records in several segments, and starts at `startOffset`. */
async function stopped(startOffset = 0) {
  const world = new LogWorld(1);
  const log = await world.open();
  for (const epoch of [0, 3]) {
    await world.complete(log.assignEpoch(epoch, log.logEndOffset));
    for (let i = 0; i < 20; i++) log.appendAsLeader(batch(2), epoch, 0);
  }
  await world.complete(log.flush());
  await world.complete(log.lifecycle.deleteRecordsBefore(permit, startOffset));
  const content = await readAll(world, log);
  const segments = log.segments.map((segment) => ({ path: segment.path('.log'), baseOffset: segment.baseOffset }));
  const stop = async (): Promise<void> => {
    await world.complete(world.manager.close(1));
    world.node.crash();
    world.node.restart();
  };
  await stop();
  const run = async (path: string, id?: string): Promise<RebuildResult[]> => {
    const results: RebuildResult[] = [];
    for await (const result of rebuildLogs(world.node.runtime, path, id)) results.push(result);
    return results;
  };
  const { disk } = world.node;
  return {
    world,
    disk,
    segments,
    stop,
    run,
    rebuild: (path = directory, id?: string) => world.complete(run(path, id)),
    /** A start finds the damage, and records it. */
    visit: async (): Promise<void> => {
      expect((await world.open()).damage).toBeDefined();
      await stop();
    },
    stray: () => [...disk.files().keys()].map((path) => /^.*-stray/.exec(path)?.[0]).find(Boolean),
    expectWhole: async (): Promise<PartitionLog> => {
      const opened = await world.open();
      expect([opened.damage, opened.logStartOffset, opened.logEndOffset]).toEqual([undefined, startOffset, 80]);
      expect([await readAll(world, opened), opened.leaderEpochs.epochOf(40)]).toEqual([content, 3]);
      return opened;
    },
  };
}

describe.each([false, true])('after a start has seen the damage: %s', (isVisited) => {
  test('a log without its state is whole again, without its deleted records', async () => {
    const { disk, visit, rebuild, expectWhole } = await stopped(6);
    disk.loseFile(statePath);
    if (isVisited) await visit();
    expect(await rebuild()).toMatchObject([{ survey: { endOffset: 80, hadState: false, flaws: [], gapsCount: 0 } }]);
    await expectWhole();
  });

  test('a log starts after the segments that were deleted on purpose', async () => {
    const { world, disk, segments, visit, rebuild } = await stopped();
    disk.loseFile(segments[0]?.path as string);
    if (isVisited) await visit();
    expect(await rebuild()).toMatchObject([{ survey: { hadState: true, recordedStart: 0, flaws: [] } }]);
    const { damage, logStartOffset } = await world.open();
    expect([damage, logStartOffset]).toEqual([undefined, segments[1]?.baseOffset]);
  });

  test('deleted records stay deleted if the first record of the state is corrupt', async () => {
    const { disk, visit, rebuild, expectWhole } = await stopped(6);
    disk.flipBit(statePath, 8 * 30);
    if (isVisited) await visit();
    await rebuild();
    await expectWhole();
  });
});

test.each([
  ['a middle segment', 1, { flaws: [{ reason: expect.stringContaining('the next segment starts') }] }],
  ['the last segment', -1, { flaws: [], facts: { recoveryPoint: 80 } }],
])('the loss of %s is reported, and the log stays damaged', async (_, index, survey) => {
  const { world, disk, segments, rebuild } = await stopped();
  for (const path of [statePath, segments.at(index)?.path as string]) disk.loseFile(path);
  expect(await rebuild()).toMatchObject([{ survey }]);
  expect((await world.open()).damage).toMatchObject({ offset: segments.at(index)?.baseOffset });
});

test('a data directory stands for its logs without a valid state', async () => {
  const { world, disk, stop, rebuild, expectWhole } = await stopped();
  await world.start();
  for (const log of [await world.log('intact', otherId), await world.log('lost', 'D'.repeat(22))]) {
    await world.complete(log.assignEpoch(0, 0));
    log.appendAsLeader(batch(1), 0, 0);
  }
  await world.log('empty', 'C'.repeat(22));
  await stop();
  for (const topic of ['topic', 'empty', 'lost']) disk.loseFile(world.path('log-state', topic));
  disk.loseFile(world.path(`${'0'.repeat(20)}.log`, 'lost'));
  expect(await rebuild(dataDirectory)).toMatchObject([
    { survey: { facts: { topic: 'empty' }, endOffset: 0 } },
    { refusal: { message: expect.stringContaining('lost-0 has no records') } },
    { directory },
  ]);
  await expectWhole();
});

test('a power failure at any point of the return from a quarantine loses nothing', async () => {
  for (let steps = 0, isDone = false; !isDone; steps++) {
    const { world, disk, visit, stray, run, rebuild, expectWhole } = await stopped();
    for (const path of [statePath, manifestPath]) disk.loseFile(path);
    await visit();
    const running = run(stray() as string, topicId).then(() => true);
    void running.then((done) => (isDone = done)).catch(() => {});
    await world.simulation.runFor(steps / 2);
    world.node.losePower();
    world.node.restart();
    if (stray() !== undefined) await rebuild(stray(), topicId);
    await expectWhole();
    expect(isDone && steps < 5).toBe(false);
  }
}, 60_000);

describe('the command changes nothing', () => {
  type Stage = Awaited<ReturnType<typeof stopped>>;
  const quarantine = async ({ disk, visit, stray }: Stage): Promise<string> => {
    const copy = [...disk.image()].filter(([path]) => path.startsWith(directory));
    for (const path of [statePath, manifestPath]) disk.loseFile(path);
    await visit();
    const path = stray() as string;
    for (const [from, node] of copy)
      if (from === statePath && node.kind === 'file') disk.writeAtRest(`${path}/log-state`, node.bytes);
    return path;
  };

  test.each<[string, RegExp, (stage: Stage) => Promise<readonly [string, string?]>]>([
    ['while the broker runs', /stop its broker/, ({ world }) => world.start().then(() => [directory])],
    [
      'before the journal is replayed',
      /journal.*start the broker/,
      async ({ world }) => {
        await world.start();
        world.node.crash();
        world.node.restart();
        return [directory];
      },
    ],
    [
      'in a directory of an earlier release',
      /earlier release/,
      async ({ disk }) => {
        disk.writeAtRest(`${dataDirectory}/recovery-point-offset-checkpoint`, Buffer.from('0\n0\n'));
        return [directory];
      },
    ],
    ['with a mistyped topic id', /the id A+, not B+/, async () => [directory, otherId]],
    [
      'without a topic id',
      /specify --topic-id/,
      async ({ disk }) => {
        for (const path of [statePath, manifestPath]) disk.loseFile(path);
        return [directory];
      },
    ],
    [
      'in the empty successor of a quarantined log',
      /such as topic-0.*stray/,
      (s) => quarantine(s).then(() => [directory]),
    ],
    [
      'if a quarantined log would replace records',
      /topic-0 has records/,
      async (stage) => {
        const path = await quarantine(stage);
        stage.disk.writeAtRest(`${directory}/${'0'.repeat(20)}.log`, batch(1));
        return [path];
      },
    ],
    [
      'with the quarantined log of a deleted topic',
      /several topics/,
      async (stage) => {
        const path = await quarantine(stage);
        await stage.world.start();
        await stage.world.log('topic', otherId);
        await stage.stop();
        return [path];
      },
    ],
  ])('%s', async (_, message, prepare) => {
    const stage = await stopped();
    const [path, id] = await prepare(stage);
    const before = stage.disk.image();
    await expect(stage.rebuild(path, id)).rejects.toThrow(message);
    expect(stage.disk.image()).toEqual(before);
  });
});
