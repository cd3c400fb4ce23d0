import type { SessionOptions } from '@naru/coordinator-client';
import { normalizedDirectory } from '../config/data-directories.ts';
import { isInternalTopic } from '../controller/core/topic-name.ts';
import type { CleanerSettings } from '../log/compaction/cleaner.ts';
import { DataDisks, type StallLimits } from '../log/directories/data-disks.ts';
import { isWithin } from '../log/directories/directory-guard.ts';
import { SpaceUpkeep } from '../log/directories/space-upkeep.ts';
import { LogManager } from '../log/log-manager.ts';
import type { LogName, SeveralDirectories } from '../log/log-manager-options.ts';
import { keyOf } from '../log/log-registry.ts';
import { otherCopiesCount } from '../metadata/log-status.ts';
import { emptyImage } from '../metadata/metadata-image.ts';
import { schedulesTopic } from '../metadata/schedules-topic.ts';
import { readRegisteredDirectory, readStoredReplicas } from '../metadata/stored-replicas.ts';
import type { LogStore } from '../replication/log-store.ts';
import { type BrokerContext, failStorage } from './broker-context.ts';
import { deferredBytesMaxOf } from './buffer-defaults.ts';
import { withSession } from './cluster.ts';
import { startScrubber } from './scrubbing.ts';

/** A directory with less free space receives new replicas only if there is no better directory. */
const freeShareMin = 0.1;

export function watchDisks({
  runtime,
  config,
  health,
  parts,
  late,
}: Pick<BrokerContext, 'runtime' | 'config' | 'health' | 'parts' | 'late'>): DataDisks {
  // A hung disk must not use up the time in which the other directories can be closed cleanly.
  const timeoutMs = (): number =>
    Math.max(
      config['replica.handover.timeout.ms'],
      health.phase === 'stopping' ? 0 : config['log.dir.failure.timeout.ms'],
    );
  const limits: StallLimits = {
    directoryMs: timeoutMs,
    readMs: 2 * config['replica.handover.timeout.ms'],
    hasOtherCopy: (path) => {
      const hosted = late.replicas?.hosted.find(
        ({ partition }) => partition && isWithin(path, partition.log.directory),
      );
      const image = late.publisher?.image ?? emptyImage;
      return hosted !== undefined && otherCopiesCount(image, hosted.identity, config['broker.id']) > 0;
    },
  };
  // Scheduled records are as large as any others, so they must not use the space that is kept for offsets.
  const isState = (topic: string): boolean => isInternalTopic(topic) && topic !== schedulesTopic;
  const space = { minFreeBytes: config['log.dir.min.free.bytes'], isInternalTopic: isState };
  const disks = new DataDisks(runtime, config.dataDirectories, limits, space);
  parts.started('disks', () => disks.close());
  return disks;
}

/** Opens and recovers the logs in the data directories. */
export async function openStorage(
  context: BrokerContext,
  { clusterId, sessions }: { readonly clusterId: string; readonly sessions: SessionOptions },
): Promise<LogManager> {
  const { runtime, logger, config, dynamic, health, parts, late, disks } = context;
  health.phase = 'recovery';
  health.begin('start-slow', `recovering the logs in ${config['log.dirs']}`);
  const highWatermarkOf = ({ topicId, partition }: LogName): number | undefined =>
    late.replicas?.highWatermarkOf(topicId, partition);
  const retentionIntervalMs = config['log.retention.check.interval.ms'];
  const logs = await LogManager.open({
    runtime,
    logger,
    directories: config.dataDirectories,
    several: disks.guards.length === 0 ? undefined : severalDirectories(context),
    cluster: {
      registeredId: () =>
        withSession(context, sessions, (session) => readRegisteredDirectory(session, config['broker.id'])),
      assignedLogs: () => withSession(context, sessions, (session) => readStoredReplicas(session, config['broker.id'])),
    },
    brokerId: config['broker.id'],
    clusterId,
    defaultConfig: config.topicDefaults,
    tailBytesMax: () => config['log.memory.bytes'],
    deferredBytesMax: () => deferredBytesMaxOf(config, context.load?.heap),
    journalBytes: config['log.journal.bytes'],
    checkpointIntervalMs: config['log.flush.offset.checkpoint.interval.ms'],
    retentionIntervalMs,
    get producerIdExpirationMs() {
      return dynamic.get('producer.id.expiration.ms');
    },
    ...(config['log.cleaner.enable'] && { cleaner: cleanerSettings(context) }),
    isStateTopic: isInternalTopic,
    memory: context.logMemory,
    highWatermarkOf,
    gate: () => late.gate?.start,
    onFailure: (_, error) => failStorage(context, error),
    onDamage: ({ topicId, partition }) => late.replicas?.logDamaged(topicId, partition),
  });
  const scrubber = startScrubber(context, logs);
  const isAnyDiskImpaired = (): boolean =>
    [...(late.publisher?.image ?? emptyImage).brokers.values()].some(
      ({ impairments }) => impairments?.disk ?? impairments?.directories,
    );
  const upkeep = disks.all.map(
    (disk) => new SpaceUpkeep(disk, logs, { highWatermarkOf, retentionIntervalMs, isAnyDiskImpaired }),
  );
  parts.started('logs', async (shutdown) => {
    await Promise.all(upkeep.map((each) => each.stop()));
    await scrubber.stop();
    await (shutdown === undefined ? logs.abandon() : logs.close(shutdown.brokerEpoch));
  });
  health.begin('start-slow', undefined);
  return logs;
}

function severalDirectories({ dynamic, late, disks }: BrokerContext): SeveralDirectories {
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
function cleanerSettings({ config, dynamic }: BrokerContext): CleanerSettings {
  return {
    stateBytesMin: config['log.cleaner.state.min.bytes'],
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
export function storeOf(logs: LogManager): LogStore {
  return {
    open: (identity, config) => logs.getOrCreate({ ...identity, config }),
    isOffline: ({ topicId, partition }) => logs.directories.offlineLogs.has(keyOf(topicId, partition)),
    highWatermarkOf: (log) => logs.highWatermarkAtStart(log),
  };
}
