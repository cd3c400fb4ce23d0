import type { SessionOptions } from '@naru/coordinator-client';
import type { Runtime } from '@naru/runtime';
import { normalizedDirectory } from '../config/data-directories.ts';
import type { DynamicConfig } from '../config/dynamic-config.ts';
import type { CleanerSettings } from '../log/compaction/cleaner.ts';
import { quarantineSegments } from '../log/files/quarantined-segments.ts';
import { LogManager } from '../log/log-manager.ts';
import type { SeveralDirectories } from '../log/log-manager-options.ts';
import { keyOf } from '../log/log-registry.ts';
import { topicById } from '../metadata/metadata-image.ts';
import type { MetadataPublisher } from '../metadata/metadata-publisher.ts';
import { readRegisteredDirectory, readStoredReplicas } from '../metadata/stored-replicas.ts';
import { DataDisks } from '../observability/data-disks.ts';
import type { LogStore } from '../replication/log-store.ts';
import { type BrokerContext, failStorage } from './broker-context.ts';
import { withSession } from './cluster.ts';
import { startScrubber } from './scrubbing.ts';

/** A directory with less free space receives new replicas only if there is no better directory. */
const freeShareMin = 0.1;

export function watchDisks({
  runtime,
  config,
  health,
  parts,
}: Pick<BrokerContext, 'runtime' | 'config' | 'health' | 'parts'>): DataDisks {
  // A hung disk must not use up the time in which the other directories can be closed cleanly.
  const timeoutMs = (): number =>
    Math.max(
      config['replica.handover.timeout.ms'],
      health.phase === 'stopping' ? 0 : config['log.dir.failure.timeout.ms'],
    );
  const disks = new DataDisks(runtime, config.dataDirectories, timeoutMs);
  parts.started('disks', () => disks.close());
  return disks;
}

/** Opens and recovers the logs in the data directories. */
export async function openStorage(
  context: BrokerContext,
  disks: DataDisks,
  { clusterId, sessions }: { readonly clusterId: string; readonly sessions: SessionOptions },
): Promise<LogManager> {
  const { runtime, logger, config, dynamic, health, parts, late } = context;
  health.phase = 'recovery';
  health.begin('start-slow', `recovering the logs in ${config['log.dirs']}`);
  const logs = await LogManager.open({
    runtime,
    logger,
    directories: config.dataDirectories,
    several: disks.guards.length === 0 ? undefined : severalDirectories(context, disks),
    cluster: {
      registeredId: () =>
        withSession(context, sessions, (session) => readRegisteredDirectory(session, config['broker.id'])),
      assignedLogs: () => withSession(context, sessions, (session) => readStoredReplicas(session, config['broker.id'])),
    },
    brokerId: config['broker.id'],
    clusterId,
    defaultConfig: config.topicDefaults,
    tailBytesMax: config['log.memory.bytes'],
    journalBytes: config['log.journal.bytes'],
    checkpointIntervalMs: config['log.flush.offset.checkpoint.interval.ms'],
    retentionIntervalMs: config['log.retention.check.interval.ms'],
    get producerIdExpirationMs() {
      return dynamic.get('producer.id.expiration.ms');
    },
    ...(config['log.cleaner.enable'] && { cleaner: cleanerSettings(dynamic) }),
    highWatermarkOf: ({ topicId, partition }) => late.replicas?.highWatermarkOf(topicId, partition),
    isFullyReplicated: ({ topicId, partition }) => {
      const known = late.publisher && topicById(late.publisher.image, topicId)?.partitions[partition];
      return known?.replicas.every((id) => known.state?.isr.some(({ brokerId }) => brokerId === id)) ?? false;
    },
    onFailure: (_, error) => failStorage(context, error),
    onDamage: ({ topicId, partition }) => late.replicas?.logDamaged(topicId, partition),
  });
  const scrubber = startScrubber(context, logs);
  parts.started('logs', async (shutdown) => {
    await scrubber.stop();
    await (shutdown === undefined ? logs.abandon() : logs.close(shutdown.brokerEpoch));
  });
  health.begin('start-slow', undefined);
  return logs;
}

function severalDirectories({ dynamic, late }: BrokerContext, disks: DataDisks): SeveralDirectories {
  return {
    guards: disks.guards,
    isImpaired: (path) => disks.of(path)?.isFull || disks.of(path)?.slowness !== undefined,
    isNearlyFull: (path) => {
      const { freeBytes = 0, totalBytes = 0 } = disks.of(path) ?? {};
      return freeBytes < freeShareMin * totalBytes;
    },
    isCordoned: (path) =>
      dynamic.get('cordoned.log.dirs').some((each) => each === '*' || normalizedDirectory(each) === path),
    moveBytesPerSecond: () => dynamic.get('replica.alter.log.dirs.io.max.bytes.per.second'),
    onOffline: (logs) => late.replicas?.logsOffline(logs),
  };
}

/** Each pass of the log cleaner reads the current values. */
function cleanerSettings(dynamic: DynamicConfig): CleanerSettings {
  return {
    get backoffMs() {
      return dynamic.get('log.cleaner.backoff.ms');
    },
    get dedupeBufferBytes() {
      return dynamic.get('log.cleaner.dedupe.buffer.size');
    },
    get ioBytesPerSecondMax() {
      return dynamic.get('log.cleaner.io.max.bytes.per.second');
    },
  };
}

/** The part of the log manager that replication uses. */
export function storeOf(logs: LogManager, runtime: Pick<Runtime, 'disk' | 'random'>): LogStore {
  return {
    open: async (identity, config) => {
      const log = await logs.getOrCreate({ ...identity, config });
      log.updateConfig(config);
      return log;
    },
    isOffline: ({ topicId, partition }) => logs.directories.offlineLogs.has(keyOf(topicId, partition)),
    quarantine: ({ topicId, partition }) => logs.quarantine(topicId, partition),
    quarantineEnd: (log, offset) => quarantineSegments(runtime, log, offset),
    delete: ({ topicId, partition }) => logs.delete(topicId, partition),
    highWatermarkOf: (log) => logs.highWatermarkAtStart(log),
  };
}

/**
 * Deletes the logs of topics that were deleted, and of partitions that were reassigned, while this broker was offline.
 * A log is deleted only on a committed fact about its exact topic id: a deletion, or an assignment without this broker
 * (row 58).
 */
export function deleteRemovedLogs(
  { config, logger }: BrokerContext,
  logs: LogManager,
  { image }: MetadataPublisher,
  onDamagedDeleted: () => void,
): void {
  const isRemoved = (topicId: string, partition: number): boolean => {
    const replicas = topicById(image, topicId)?.partitions[partition]?.replicas;
    return image.deletedTopicIds.has(topicId) || (replicas !== undefined && !replicas.includes(config['broker.id']));
  };
  const offline = [...logs.directories.offlineLogs.values()].map((log) => ({ ...log, damage: 'offline' }));
  for (const { topicId, partition, topic, damage } of [...logs.logs, ...offline]) {
    if (!isRemoved(topicId, partition)) continue;
    // The registration lists the damaged log. If the entry remained, a later replica on this broker could never join
    // the ISR.
    const onDeleted = damage === undefined ? undefined : onDamagedDeleted;
    logs.delete(topicId, partition).then(onDeleted, (error: unknown) => {
      logger.warn({ err: error, topic, partition }, 'could not delete the log of a removed replica');
    });
  }
  for (const missing of logs.missing) {
    const { topic, partition } = missing;
    const current = image.topics.get(topic);
    const isAssigned = current?.partitions[partition]?.replicas.includes(config['broker.id']) ?? false;
    if (isAssigned && (missing.topicId ?? current?.id) === current?.id) continue;
    logs.forgetMissing(missing).then(onDamagedDeleted, (error: unknown) => {
      logger.warn({ err: error, topic, partition }, 'could not remove a missing log from the log manifest');
    });
  }
}
