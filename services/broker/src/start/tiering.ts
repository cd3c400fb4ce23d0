import { setMaxListeners } from 'node:events';
import { ObjectStoreError } from '@naru/runtime';
import { activityOf } from '../backup/status.ts';
import { topicById } from '../metadata/metadata-image.ts';
import { dependsOnStore } from '../metadata/tiered-topics.ts';
import type { RemovalGate } from '../replication/removal/removal-gate.ts';
import type { ReplicaManager } from '../replication/replica-manager.ts';
import { LocalRetention } from '../replication/tiering/local-retention.ts';
import { RemoteReader } from '../replication/tiering/remote-reader.ts';
import type { SavedLogs } from '../replication/tiering/saved-logs.ts';
import type { BrokerContext } from './broker-context.ts';
import type { Cluster } from './cluster.ts';

export function openRemoteReader(
  { runtime, dynamic, logger, metrics, late, parts }: BrokerContext,
  { publisher }: Cluster,
): RemoteReader {
  const stopping = new AbortController();
  setMaxListeners(0, stopping.signal);
  parts.started('remote reads', () => stopping.abort());
  const noBackup = (): never => {
    throw new ObjectStoreError('no-store', 'the metadata names no backup');
  };
  const reader = new RemoteReader({
    signal: stopping.signal,
    bytesPerSecond: () => dynamic.get('remote.log.manager.fetch.max.bytes.per.second'),
    runtime,
    logger,
    image: () => publisher.image,
    store: () => late.backup?.store() ?? noBackup(),
    upkeep: {
      repair: async (...what) => (await late.backup?.upkeep.repair(...what)) ?? false,
      suspect: (key) => late.backup?.upkeep.suspect(key),
      committedPoint: (state) => late.backup?.upkeep.committedPoint(state) ?? noBackup(),
      partsWithout: (...what) => late.backup?.upkeep.partsWithout(...what) ?? noBackup(),
    },
  });
  const { saved } = reader;
  metrics.total(
    'naru_remote_fetch_bytes_total',
    'Bytes of tiered topics read from the object store',
    () => saved.downloadedBytes,
  );
  metrics.total(
    'naru_remote_fetch_errors_total',
    'Failed reads of tiered topics from the object store',
    () => saved.failuresCount,
  );
  return reader;
}

/** Has no timer and makes no call in a cluster without a backup. */
export function retainLocally(
  { runtime, logger, late }: BrokerContext,
  { publisher }: Cluster,
  {
    replicas,
    gate,
    saved,
  }: { readonly replicas: ReplicaManager; readonly gate: RemovalGate; readonly saved: SavedLogs },
): LocalRetention {
  const topicIds = new Set<string>();
  const retention = new LocalRetention({
    runtime,
    logger,
    gate,
    saved,
    image: () => publisher.image,
    partitions: () =>
      topicIds.size === 0
        ? undefined
        : replicas.hosted.flatMap(({ partition }) => (partition && topicIds.has(partition.topicId) ? partition : [])),
    isSuspended: () => {
      const { image } = publisher;
      return image.backup === undefined || activityOf(image, image.backup).state !== 'active';
    },
    requestRound: async () => {
      await late.backup?.admin
        .requestPoint()
        .catch((err: unknown) => logger.debug({ err }, 'could not request a round'));
    },
  });
  publisher.subscribe((image, { topicConfigsChanged, partitionsChanged }) => {
    for (const id of topicIds) if (topicById(image, id) === undefined) topicIds.delete(id);
    for (const topic of new Set([...topicConfigsChanged, ...partitionsChanged.map(({ topic }) => topic)])) {
      if (dependsOnStore(topic)) topicIds.add(topic.id);
      else topicIds.delete(topic.id);
    }
    void retention.run();
  });
  return retention;
}
