import { describe, expect, test } from 'vitest';
import { OlderCopy, topic } from './older-copy.ts';

// `npm run sim:mutants` requires this file to pass with either defence switched off, and to fail without both.
describe.each(['stopped', 'killed'] as const)(
  'all brokers were %s, and one has an older disk (rows 66, 67)',
  (stop) => {
    test.each(['first', 'second', 'last'] as const)('nothing is lost when it restarts %s', async (when) => {
      const scenario = await OlderCopy.prepare(stop);
      const { cluster, faulty, intact } = scenario;
      await scenario.start(intact.toSpliced({ first: 0, second: 1, last: 2 }[when], 0, faulty));
      await cluster.sim.runUntil(() => cluster.isrOf(topic, 0).length === 3);
      await scenario.write('after', 5);
      expect(await scenario.values()).toEqual(scenario.acknowledged);
      expect(cluster.brokers.flatMap(({ conditions }) => conditions)).toEqual([]);
      expect(cluster.failures).toEqual([]);
    });
  },
);
