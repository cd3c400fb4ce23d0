import type { SavedZnode } from '../../backup-core/point.ts';
import { defaultBrokerConfig, type MetadataImage } from '../../metadata/metadata-image.ts';
import { encodeConfig } from '../../metadata/znode-codecs.ts';
import { paths } from '../../metadata/znode-paths.ts';

const replicaLists = ['leader.replication.throttled.replicas', 'follower.replication.throttled.replicas'];
const replicationRates = ['leader.replication.throttled.rate', 'follower.replication.throttled.rate'];
const directoryRate = 'replica.alter.log.dirs.io.max.bytes.per.second';

/**
 * Returns the configurations that have the throttles of a reassignment, without them. A restore completes every move,
 * so they would only delay replicas that return to the ISR. The reassignment tool sets neither `*` nor a cluster-wide
 * rate, so those are permanent settings and remain.
 */
export function unthrottledConfigs({ topics, brokerConfigs }: MetadataImage): SavedZnode[] {
  const changed: SavedZnode[] = [];
  const remove = (path: string, config: ReadonlyMap<string, string>, names: readonly string[]): void => {
    const kept = new Map([...config].filter(([name]) => !names.includes(name)));
    if (kept.size < config.size) changed.push({ path, data: encodeConfig(kept) });
  };
  let needsRates = false;
  for (const { name, config } of topics.values()) {
    const lists = replicaLists.filter((list) => config.get(list)?.trim() !== '*');
    needsRates ||= lists.length < replicaLists.length;
    remove(paths.topicConfig(name), config, lists);
  }
  const rates = needsRates ? [directoryRate] : [directoryRate, ...replicationRates];
  for (const [name, config] of brokerConfigs) {
    if (name !== defaultBrokerConfig) remove(paths.brokerConfig(name), config, rates);
  }
  return changed;
}
