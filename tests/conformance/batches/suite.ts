import { release, runOnKafka, runOnNaru } from '../administration/clusters.ts';
import type { OwnSuite } from '../suite.ts';
import { unlisted } from './differences.ts';
import { scenarioOf } from './observe.ts';

const seed = Number(process.env.NARU_ORACLE_SEED ?? 2);

/** Sends the same generated batches to Apache Kafka and to Naru. `NARU_ORACLE_SEED` selects other batches. */
export const generatedBatches: OwnSuite = {
  name: `batches-${release.version}`,
  runAlone: async (list) => {
    const ofKafka = await runOnKafka(scenarioOf(seed));
    const differences = unlisted(seed, await runOnNaru(scenarioOf(seed)), ofKafka);
    const codes = Object.values(ofKafka).map(({ code }) => code);
    for (const code of ['NONE', 'INVALID_TIMESTAMP', 'INVALID_RECORD']) {
      list.verdict(`Kafka answers some batches with ${code}`, codes.includes(code), 'it answered none');
    }
    list.verdict('finds only the listed differences', differences.length === 0, differences.slice(0, 50).join('\n'));
    return `(${codes.length} batches)`;
  },
};
