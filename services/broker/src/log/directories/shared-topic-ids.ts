import { groupBy } from '@naru/runtime';
import { partitionDirectoryName } from '../files/partition-directory.ts';
import { keyOf } from '../log-registry.ts';
import type { StorageParts } from './reconcile-logs.ts';

/**
 * Replicas find their logs by topic id, so a directory with the `partition.metadata` of another topic could take the
 * place of that topic's log (row 98). Such a directory is quarantined, and its replica is reported as lost. If neither
 * the manifest nor the proofs show which directory is wrong, that applies to all of them.
 */
export async function quarantineSharedIds({ options, registry, lifecycle, directories }: StorageParts): Promise<void> {
  const found = directories.online.flatMap((directory) => [...directory.logs].map((log) => ({ log, directory })));
  for (const claims of groupBy(found, ({ log }) => keyOf(log.topicId, log.partition)).values()) {
    if (claims.every(({ log }) => log.topic === claims[0]?.log.topic)) continue;
    const isUnlisted = ({ log, directory }: (typeof claims)[number]): boolean =>
      directory.expected.missing.has(partitionDirectoryName(log.topic, log.partition));
    const confirmed = claims.filter((claim) => !isUnlisted(claim) && !claim.log.hasUnprovenSegment);
    const kept = confirmed.every(({ log }) => log.topic === confirmed[0]?.log.topic) ? confirmed : [];
    for (const claim of claims.filter((each) => !kept.includes(each))) {
      const { log, directory } = claim;
      const { topic, partition, topicId } = log;
      if (!isUnlisted(claim)) await directory.expected.addMissing({ topic, partition, topicId: undefined });
      const path = await lifecycle.detach(log, 'stray');
      options.logger.error({ path, topicId }, 'quarantined a log whose topic id is also that of another topic');
    }
    for (const { log, directory } of kept) {
      registry.remove(log);
      registry.add(log, directory);
    }
  }
}
