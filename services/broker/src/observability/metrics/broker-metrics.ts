import type { Metrics } from '@naru/observability';
import type { RequestBudget } from '../../listeners/limits/request-budget.ts';
import type { ListenerSet } from '../../listeners/listener-set.ts';
import type { CleanerCounts } from '../../log/compaction/cleaner.ts';
import type { DataDirectories } from '../../log/directories/data-directories.ts';
import type { DataDisks } from '../../log/directories/data-disks.ts';
import type { HostedPartition } from '../../replication/hosted-partition.ts';
import type { ReplicaManager } from '../../replication/replica-manager.ts';
import { isAtMinInSync, isUnderReplicated, type PartitionSources } from './partition-metrics.ts';

/** Counts of this broker's replicas. */
export function registerReplicaMetrics(metrics: Metrics, { replicas, publisher }: PartitionSources): void {
  const countOf = (counts: (hosted: HostedPartition) => boolean | undefined) => (): number => {
    let total = 0;
    for (const hosted of replicas.hosted) if (counts(hosted)) total++;
    return total;
  };
  const isLeader = ({ partition }: HostedPartition) => partition?.isLeader;
  const isUnderMinIsr = ({ partition }: HostedPartition) => partition?.state.leader?.isUnderMinInSync;
  const imageOf = ({ identity }: HostedPartition) =>
    publisher.image.topics.get(identity.topic)?.partitions[identity.partition];
  metrics.gauge('naru_partitions', 'Replicas on this broker', () => replicas.hosted.length);
  metrics.gauge('naru_leaders', 'Partitions that this broker leads', countOf(isLeader));
  metrics.gauge(
    'naru_under_min_isr_partitions',
    'Leader partitions with fewer in-sync replicas than min.insync.replicas',
    countOf(isUnderMinIsr),
  );
  const damaged = countOf(({ isDamaged }) => isDamaged);
  metrics.gauge('naru_damaged_replicas', 'Replicas whose log is damaged', damaged);
  const bean = 'kafka.server:type=ReplicaManager,name=';
  metrics.gauge(`${bean}PartitionCount`, 'Replicas on this broker', () => replicas.hosted.length);
  metrics.gauge(`${bean}LeaderCount`, 'Partitions that this broker leads', countOf(isLeader));
  metrics.gauge(
    `${bean}UnderReplicatedPartitions`,
    'Leader partitions with at least one replica out of sync',
    countOf((hosted) => isLeader(hosted) && isUnderReplicated(imageOf(hosted))),
  );
  metrics.gauge(
    `${bean}UnderMinIsrPartitionCount`,
    'Leader partitions with fewer in-sync replicas than min.insync.replicas: writes with acks=all are rejected',
    countOf(isUnderMinIsr),
  );
  metrics.gauge(
    `${bean}AtMinIsrPartitionCount`,
    'Leader partitions with exactly min.insync.replicas in-sync replicas',
    countOf(({ partition }) => partition && isAtMinInSync(partition)),
  );
  metrics.gauge(
    `${bean}ReassigningPartitions`,
    'Leader partitions that are being reassigned',
    countOf((hosted) => {
      const { adding = [], removing = [] } = imageOf(hosted) ?? {};
      return isLeader(hosted) && adding.length + removing.length > 0;
    }),
  );
  metrics.gauge(`${bean}OfflineReplicaCount`, 'Replicas whose log is damaged and cannot be used', damaged);
  metrics.gauge('naru_producer_ids', 'Tracked idempotent producers, summed over all partitions', () => {
    let total = 0;
    for (const { partition } of replicas.hosted) total += partition?.log.producers.size ?? 0;
    return total;
  });
}

/** Metrics of the write path to the disk. */
export function registerDiskMetrics(metrics: Metrics, disk: DataDisks, replicas: ReplicaManager): void {
  metrics.distribution('naru_disk_sync_seconds', 'Duration of a sync of a log file or a journal', 1_000, disk.syncMs);
  metrics.distribution(
    'kafka.log:type=LogFlushStats,name=LogFlushRateAndTimeMs',
    'Duration of a sync of a log file or a journal, ms',
    1,
    disk.syncMs,
  );
  metrics.distribution(
    'naru_group_commit_records',
    'Records of a partition that one sync made durable',
    1,
    replicas.traffic.syncedRecords,
  );
  metrics.gauge(
    'naru_unsynced_records',
    'Records that are in the page cache and not on disk yet, over all replicas',
    () => {
      let total = 0;
      for (const { partition } of replicas.hosted)
        if (partition !== undefined) total += partition.log.logEndOffset - partition.log.flushedOffset;
      return total;
    },
  );
}

export function registerJournalMetrics(metrics: Metrics, directories: DataDirectories): void {
  metrics.table({
    labelNames: ['directory'],
    rows: () => directories.online,
    labelsOf: ({ path }) => [path],
    columns: [
      {
        name: 'naru_journal_used_bytes',
        kind: 'gauge',
        help: 'Bytes of the journal that a restart after a crash would replay',
        read: ({ journal }) => journal.usedBytes,
      },
      {
        name: 'naru_journal_written_bytes_total',
        kind: 'counter',
        help: 'Bytes written to the journal',
        read: ({ journal }) => journal.counts.writtenBytes,
      },
      {
        name: 'naru_journal_overflows_total',
        kind: 'counter',
        help: 'Writes for which the journal had no space, so that each log synced its own segment',
        read: ({ journal }) => journal.counts.overflows,
      },
    ],
  });
}

/** Connections, and the memory of their requests. */
export function registerConnectionMetrics(metrics: Metrics, listeners: ListenerSet, budget: RequestBudget): void {
  metrics.gauge('naru_connections', 'Open connections on all listeners', () => listeners.quota.count);
  metrics.gauge('naru_queued_request_bytes', 'Bytes of requests that are waiting for a response', () => budget.bytes);
  metrics.table({
    labelNames: ['listener'],
    rows: () => listeners.connections,
    labelsOf: ({ name }) => [name],
    columns: [
      {
        name: 'kafka.server:type=socket-server-metrics:connection-count',
        // Prometheus reserves the suffix _count for summaries.
        kind: 'untyped',
        help: 'Open connections of a listener',
        read: ({ connectionsCount }) => connectionsCount,
      },
      {
        name: 'kafka.server:type=socket-server-metrics:connection-accept-rate',
        kind: 'gauge',
        help: 'New connections of a listener per second',
        read: ({ arrivals }) => arrivals.perSecond,
      },
      {
        name: 'kafka.server:type=socket-server-metrics:connection-accept-throttle-time',
        kind: 'gauge',
        help: 'Mean time for which new connections are throttled by the connection rate limit, ms',
        isSummable: false,
        read: ({ arrivals }) => arrivals.throttleMs,
      },
    ],
  });
  const bean = 'kafka.network:type=RequestChannel,name=';
  metrics.gauge(
    `${bean}RequestQueueSize`,
    'Connections and requests that wait for memory (queued.max.request.bytes)',
    () => {
      return budget.waitingCount;
    },
  );
  metrics.gauge(`${bean}ResponseQueueSize`, 'Connections whose client does not read its responses', () => {
    return listeners.congestedCount;
  });
}

export function registerCleanerMetrics(metrics: Metrics, counts: Readonly<CleanerCounts> | undefined): void {
  if (counts === undefined) return;
  metrics.gauge('naru_cleaner_passes', 'Logs compacted since the broker started', () => counts.passes);
  metrics.gauge('naru_cleaner_read_bytes', 'Bytes that compaction has read', () => counts.readBytes);
  metrics.gauge(
    'naru_cleaner_bytes_before',
    'Size of compacted segments before compaction, bytes',
    () => counts.bytesBefore,
  );
  metrics.gauge(
    'naru_cleaner_bytes_after',
    'Size of compacted segments after compaction, bytes',
    () => counts.bytesAfter,
  );
  metrics.gauge(
    'naru_uncleanable_logs',
    'Logs that cannot be compacted until the broker restarts',
    () => counts.uncleanable,
  );
  metrics.gauge('naru_cleaner_max_dirty_ratio', 'Dirty ratio of the dirtiest log', () => counts.maxDirtyRatio);
}
