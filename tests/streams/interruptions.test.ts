// A task that crashes and resumes from its file, from its changelogs or from a standby writes the same records as a
// task that never stops. The golden files show that these changelogs have Java's format.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { StateDirectory } from '../../services/streams/src/stores/engine/state-directory.ts';
import { type Input, InterruptedTask, type Recovery } from './interrupted-task.ts';
import { topologyNamed, topologyNames } from './topologies.ts';

const path = mkdtempSync(join(tmpdir(), 'naru-interruptions-'));
const directory = new StateDirectory({ path, processId: 'p' });
afterAll(() => rmSync(path, { recursive: true }));

const numRuns = Number(process.env.NARU_INTERRUPTIONS ?? 3);

/** Excludes global and unlogged stores, punctuations (which restart), and topologies that fail for some input. */
const stateful = topologyNames.filter((name) => {
  const { stores, globals } = topologyNamed(name);
  const isLogged = [...stores.values()].every((store) => store.isLogged !== false);
  return stores.size > 0 && isLogged && globals.length === 0 && !/punctuate|suppress-full|word-count/.test(name);
});

const some = fc.constantFrom('1', '1', '2', '2', '3', '7', null);
const input = fc.record({ source: fc.nat(5), key: some, value: some, time: fc.nat(6) });
const recovery = fc.constantFrom<Recovery>('file', 'file-behind', 'changelog', 'compacted', 'standby');
const step = fc.record({ inputs: fc.array(input, { minLength: 2, maxLength: 6 }), lost: input, recovery });
const steps = fc.noBias(fc.array(step, { minLength: 4, maxLength: 8 }));

/** Timestamps increase with much disorder, and cross the end of a segment. */
const timed = (one: Input, commit: number): Input => ({ ...one, time: 59_970 + 4 * (commit + one.time) });

test.each(stateful)('%s', (name) => {
  const topology = topologyNamed(name);
  const property = fc.property(steps, fc.boolean(), (all, isCaching) => {
    using steady = new InterruptedTask(topology, isCaching);
    using interrupted = new InterruptedTask(topology, isCaching, directory);
    all.forEach(({ inputs, lost, recovery }, i) => {
      for (const task of [steady, interrupted]) for (const one of inputs) task.process(timed(one, i));
      expect(interrupted.commit(recovery !== 'file-behind')).toEqual(steady.commit());
      interrupted.process(timed(lost, i + 9));
      interrupted.recover(recovery);
      expect(interrupted.rows()).toEqual(steady.rows());
    });
  });
  fc.assert(property, { numRuns });
});

test.each(['count', 'hopping-reduce', 'session-count', 'sliding-aggregate', 'table-regroup'])(
  '%s has the same rows with a cache, and writes fewer records',
  (name) => {
    const inputs = fc.sample(fc.noBias(input), { numRuns: 200, seed: 1 });
    const [cached, plain] = [true, false].map((isCaching) => {
      using task = new InterruptedTask(topologyNamed(name), isCaching);
      const written = inputs.flatMap((one, i) => {
        task.process(timed(one, i >> 4));
        return i % 20 === 19 ? task.commit() : [];
      });
      // A group whose only row was created and deleted between two flushes is never counted, not even as 0.
      return {
        written: written.length,
        rows: task.rows().flatMap(({ key, value }) => (value === 0n ? [] : { key, value })),
      };
    });
    expect(cached?.rows).toEqual(plain?.rows);
    expect(cached?.written).toBeLessThan(plain!.written);
  },
);

test('records that wait in an outer join are emitted although Java commits no times for them', () => {
  using task = new InterruptedTask(topologyNamed('stream-left-join'), false);
  task.process({ source: 0, key: 'a', value: 'x', time: 0 });
  task.commit();
  task.metadata.clear();
  task.recover('changelog');
  task.process({ source: 1, key: 'b', value: 'y', time: 100 });
  expect(task.commit()).toContain('out a=x+null@0');
});

// With at-least-once processing, the changelog is ahead of the offsets after a crash.
test.each(['tumbling-count', 'sliding-aggregate', 'session-count'])(
  '%s: repeated records do not replace the results of expired windows by smaller ones',
  (name) => {
    using task = new InterruptedTask(topologyNamed(name), false);
    const at = (time: number): Input => ({ source: 0, key: 'a', value: '1', time });
    for (const time of [21, 22, 1_000]) task.process(at(time));
    task.commit();
    task.metadata.clear();
    task.recover('changelog');
    const results = (time: number): string[] => {
      task.process(at(time));
      return task.commit().filter((line) => line.startsWith('out '));
    };
    expect(results(21)).toEqual([]);
    expect(results(1_000)).not.toEqual([]);
  },
);
