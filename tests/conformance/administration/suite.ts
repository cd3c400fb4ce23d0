import type { OwnSuite } from '../suite.ts';
import { release, runOnKafka, runOnNaru, type Scenario } from './clusters.ts';
import { compare } from './compare.ts';
import { outages } from './outages.ts';
import { onOneBroker, sequenceIds } from './sequences.ts';

const seed = Number(process.env.NARU_ORACLE_SEED ?? 9_000);

/** Send the same generated requests to Apache Kafka and to Naru. `NARU_ORACLE_SEED` selects other requests. */
export const administration: readonly OwnSuite[] = [
  suiteOf('administration', onOneBroker(sequenceIds(seed, 210)), 10_000),
  suiteOf('administration-outages', outages(seed), 700, {
    'a fenced broker': /"isFenced":true/,
    'a move in progress': /"addingReplicas":\[\d/,
    'a producer': /"lastTimestamp":"time of record/,
  }),
];

/** Kafka's responses must show the `states`, because two clusters also agree if both reject every request. */
function suiteOf(
  name: string,
  scenario: Scenario,
  requestsMin: number,
  states: Readonly<Record<string, RegExp>> = {},
): OwnSuite {
  return {
    name: `${name}-${release.version}`,
    runAlone: async (list) => {
      await release.classPath();
      const runs = [runOnNaru(scenario), runOnKafka(scenario)] as const;
      // If one run fails, the other still removes its cluster.
      await Promise.allSettled(runs);
      const [ofNaru, ofKafka] = await Promise.all(runs);
      const { requests, unlisted } = compare(ofNaru, ofKafka);
      list.verdict(`compares at least ${requestsMin} requests`, requests >= requestsMin, `compared ${requests}`);
      for (const [state, pattern] of Object.entries(states)) {
        list.verdict(`describes ${state}`, pattern.test(JSON.stringify(ofKafka)), `no response matches ${pattern}`);
      }
      list.verdict('finds only the listed differences', unlisted.length === 0, unlisted.slice(0, 50).join('\n'));
      return `(${requests} requests)`;
    },
  };
}
