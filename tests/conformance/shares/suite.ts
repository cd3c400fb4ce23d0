import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { KafkaRelease } from '../../harness/kafka-release.ts';
import { startLocalCluster } from '../../harness/local-cluster.ts';
import type { OwnSuite } from '../suite.ts';
import { brokerSettings, expectedOfNaru, parseTable, type Table } from './table.ts';
import { observeTools } from './tools.ts';

/** Runs the scripts of ShareScripts.java whose titles match `only`. */
export async function observeScripts(
  release: KafkaRelease,
  servers: string,
  only = '.*',
  prefix = 'java',
): Promise<Table> {
  const sources = ['ShareScripts.java', 'ShareStage.java'].map((name) => join(import.meta.dirname, name));
  const classes = await release.compile(...sources);
  const output = await release.java('ShareScripts', [servers, prefix, only], { classes, timeoutMs: 900_000 });
  await rm(classes, { recursive: true });
  if (output.status !== 0) throw new Error(`ShareScripts exited with status ${output.status}: ${output.stderr}`);
  return parseTable(output.stdout);
}

export async function observeJava(release: KafkaRelease, servers: string): Promise<Table> {
  return new Map([...(await observeScripts(release, servers)), ...(await observeTools(release, servers))]);
}

/** Java's share consumer, Admin and tools must have the same results on three brokers as they had on Apache Kafka. */
export function shareGroups(release: KafkaRelease): OwnSuite {
  return {
    name: `share-groups-${release.version}`,
    runAlone: async (list) => {
      await release.classPath();
      await using cluster = await startLocalCluster({ coordinators: 1, brokerSettings });
      const observed = await observeJava(release, cluster.bootstrapServers);
      const expected = expectedOfNaru('java');
      for (const key of new Set([...expected.keys(), ...observed.keys()])) {
        const [found, wanted] = [observed.get(key), expected.get(key)];
        list.verdict(key.replace(' |', ':'), found === wanted, `found '${found}' instead of '${wanted}'`);
      }
      return '';
    },
  };
}
