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

const earlier = (version: keyof typeof releases): Promise<typeof current> =>
  import(pathToFileURL(`${checkOutRelease(releases[version])}/services/streams/src/index.ts`).href);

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
    const library = await earlier('0.9.1');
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
