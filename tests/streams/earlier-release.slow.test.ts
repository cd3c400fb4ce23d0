// The sources of earlier releases share a simulated cluster with the current ones.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { sleep } from '@naru/runtime';
import * as current from '@naru/streams';
import { describe, expect, test } from 'vitest';
import { checkOutRelease, isInHistory } from '../compatibility/release-code.ts';
import { releases } from '../compatibility/releases.ts';
import { defaults, type Instance, text, World } from './simulated-world.ts';
import { LookupRun, lookupCases, restartWithBacklog } from './table-lookups.ts';

const total = 200;
const earlier = (version: keyof typeof releases = '0.5.0'): Promise<typeof current> =>
  import(pathToFileURL(`${checkOutRelease(releases[version])}/services/streams/src/index.ts`).href);

/** One input partition is slow, so that readers have processed records far beyond their committed offsets. */
function launch(world: World, library: typeof current, options: Partial<current.StreamsOptions>): Instance {
  return world.launch(
    ({ runtime }) => {
      const builder = new library.StreamsBuilder();
      builder
        .stream('in', text)
        .peek(({ timestamp }) => (timestamp % 2 === 0 ? sleep(runtime.timers, 200) : undefined))
        .groupBy(({ value }) => value, text)
        .windowedBy(library.windows.tumbling({ size: '1h', grace: 0 }))
        .count({ caching: false })
        .toStream()
        .map(({ key, value }) => ({ key: key.key, value: String(value) }))
        .to('out', text);
      return builder.build();
    },
    options,
    library.Streams,
  );
}

describe.runIf(isInHistory(releases['0.5.0']))('release 0.5.0', () => {
  test.each(['classic', 'streams'] as const)(
    'repeats no record when it joins a %s group in a backlog',
    async (groupProtocol) => {
      const library = await earlier();
      const world = await World.start(['in', 'out']);
      const records = Array.from({ length: total }, (_, i) => ({
        key: 'k',
        value: `${i}`,
        timestamp: i,
        partition: i % 2,
      }));
      await world.write('in', ...records);
      const { app } = launch(world, current, { groupProtocol });
      await world.sim.runUntil(() => app.tasks.active.length > 0);
      await world.sim.runFor(2_000);
      const joined = launch(world, library, { groupProtocol });
      await world.settle();
      expect(joined.app.tasks.active).toHaveLength(2);
      expect((await world.read('out')).sort()).toEqual(records.map(({ value }) => `${value}=1`).sort());
      expect(app.health().reasons).toEqual([expect.stringContaining('before 0.6.0')]);
    },
  );

  test('is no longer reported when its last static member has been upgraded', async () => {
    const library = await earlier();
    const world = await World.start(['in', 'out']);
    const [first, last] = [launch(world, current, { instanceId: 'a' }), launch(world, library, { instanceId: 'b' })];
    await world.sim.runUntil(() => first.app.health().status === 'degraded' && last.app.state === 'running');
    await world.sim.complete(last.app.close());
    const upgraded = launch(world, current, { instanceId: 'b' });
    await world.sim.runFor(3_000);
    expect([first, upgraded].map(({ app }) => app.health().status)).toEqual(['running', 'running']);
  });
});

describe.runIf(isInHistory(releases['0.9.1']))('release 0.9.1 with its default guarantee', () => {
  test.each(['classic', 'streams'] as const)(
    'rolls onto transactions and back in a %s group',
    async (groupProtocol) => {
      using directory = mkdtempDisposableSync(join(tmpdir(), 'naru-state-'));
      const old = await earlier('0.9.1');
      const world = await World.start(['in', 'out']);
      const counting = (library: typeof current) => () => {
        const builder = new library.StreamsBuilder();
        const counts = builder
          .stream('in', text)
          .groupBy(({ value }) => value, text)
          .count();
        counts.toStream().mapValues(String).to('out', text);
        return builder.build();
      };
      const words = ['a', 'b', 'c', 'd'];
      const producer = world.client.producer(text);
      let [rounds, isWriting] = [0, true];
      const writing = (async () => {
        for (; isWriting; rounds++) {
          await producer.sendMany(words.map((value, i) => ({ topic: 'in', value, partition: i % 2 })));
          await sleep(world.cluster.client.runtime.timers, 70);
        }
      })();
      const instances: Instance[] = [];
      for (const [step, library] of [old, old, current, current, old, old, current, current].entries()) {
        await world.sim.complete(instances[step % 2]?.app.close() ?? Promise.resolve());
        const options = { ...defaults, groupProtocol, stateDir: join(directory.path, `${step % 2}`) };
        instances[step % 2] = await world.run(counting(library), options, library.Streams);
        await world.sim.runFor(6_000);
      }
      isWriting = false;
      await world.sim.complete(writing);
      await world.settle();
      const counts = Object.fromEntries((await world.records('out')).map(({ key, value }) => [key, Number(value)]));
      expect(counts).toEqual(Object.fromEntries(words.map((word) => [word, rounds])));
    },
  );
});

describe.runIf(isInHistory(releases['0.6.0']))('with a looked-up table, every event is counted once', () => {
  const all = Array.from({ length: Number(process.env.NARU_ROUNDS ?? 1) }, (_, seed) => lookupCases(seed)).flat();
  const newer = all.filter(({ clock }) => clock === 'newer rows');

  test.each(newer)('in a backlog after an upgrade: $join, seed $seed', async (given) => {
    for (const version of ['0.5.0', '0.6.0'] as const) {
      const run = await restartWithBacklog(given, await earlier(version), current);
      expect(await run.results(), version).toEqual(run.expected);
    }
  });

  test.each(newer)('if 0.6.0 has left records with the time of a row: $join, seed $seed', async (given) => {
    const library = await earlier('0.6.0');
    const run = await LookupRun.start(given, library);
    await run.leaveRecords(12);
    await run.write(200);
    await run.launch(current);
    expect(await run.results()).toEqual(run.expected);
  });

  test.each(newer)('in a rolling upgrade and downgrade: $join, seed $seed', async (given) => {
    const library = await earlier('0.6.0');
    const run = await LookupRun.start({ ...given, instances: 2 }, library);
    for (const next of [current, current, library, library, current, current]) {
      await run.leaveRecords(6, 1);
      await run.launch(next, 1);
      await run.write(6);
      expect(await run.results()).toEqual(run.expected);
    }
    await run.stop();
    await run.write(200);
    await run.launch(current);
    expect(await run.results()).toEqual(run.expected);
  });
});
