import type { OwnSuite } from '../suite.ts';
import { release, runOnKafka, runOnNaru } from './clusters.ts';
import { compare } from './compare.ts';
import { sequenceIds } from './sequences.ts';

const sequences = 210;
const requestsMin = 10_000;

/** Sends the same generated requests to Apache Kafka and to Naru. `NARU_ORACLE_SEED` selects other requests. */
export const administration: OwnSuite = {
  name: `administration-${release.version}`,
  runAlone: async (list) => {
    const ids = sequenceIds(Number(process.env.NARU_ORACLE_SEED ?? 9_000), sequences);
    await release.classPath();
    const { requests, unlisted } = compare(...(await Promise.all([runOnNaru(ids), runOnKafka(ids)])));
    list.verdict(`compares at least ${requestsMin} requests`, requests >= requestsMin, `compared ${requests}`);
    list.verdict('finds only the listed differences', unlisted.length === 0, unlisted.slice(0, 50).join('\n'));
    return `(${requests} requests)`;
  },
};
