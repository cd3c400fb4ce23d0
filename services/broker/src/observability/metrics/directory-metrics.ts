import type { Metrics } from '@naru/observability';
import type { DataDisks } from '../../log/directories/data-disks.ts';
import type { LogManager } from '../../log/log-manager.ts';

/** The state of each data directory, and the moves between them. */
export function registerDirectoryMetrics(metrics: Metrics, disks: DataDisks, { directories, mover }: LogManager): void {
  metrics.gauge(
    'kafka.log:type=LogManager,name=OfflineLogDirectoryCount',
    'Data directories that are offline',
    () => disks.all.length - disks.online.length,
  );
  metrics.gauge(
    'naru_offline_replicas',
    'Replicas whose data directory is offline',
    () => directories.offlineLogs.size,
  );
  metrics.table({
    labelNames: ['directory'],
    rows: () => directories.paths,
    labelsOf: (path) => [path],
    columns: [
      {
        name: 'naru_log_dir_offline',
        kind: 'gauge',
        help: '1 if the data directory is offline',
        read: (path) => Number(directories.at(path) === undefined),
      },
    ],
  });
  metrics.table({
    labelNames: ['directory'],
    rows: () => disks.online,
    labelsOf: ({ directory }) => [directory],
    columns: [
      {
        name: 'naru_log_dir_free_bytes',
        kind: 'gauge',
        help: 'Free space on the disk of a data directory',
        read: (disk) => disk.freeBytes,
      },
      {
        name: 'naru_log_dir_capacity_bytes',
        kind: 'gauge',
        help: 'Size of the disk of a data directory',
        read: (disk) => disk.totalBytes,
      },
      {
        name: 'naru_log_dir_size_bytes',
        kind: 'gauge',
        help: 'Size of the logs in a data directory',
        read: ({ directory }) => directories.at(directory)?.sizeBytes ?? 0,
      },
      {
        name: 'naru_log_dir_replicas',
        kind: 'gauge',
        help: 'Replicas in a data directory',
        read: ({ directory }) => directories.at(directory)?.logs.size ?? 0,
      },
      {
        name: 'naru_log_dir_last_sync_seconds',
        kind: 'gauge',
        help: 'Duration of the last sync in a data directory',
        read: (disk) => disk.lastSync.durationMs / 1_000,
      },
    ],
  });
  registerMoveMetrics(metrics, mover);
}

function registerMoveMetrics(metrics: Metrics, mover: LogManager['mover']): void {
  const { counts } = mover;
  metrics.gauge('naru_log_dir_moves', 'Unfinished moves between data directories', () => mover.moves.length);
  metrics.total(
    'naru_log_dir_moves_completed_total',
    'Completed moves between data directories',
    () => counts.completed,
  );
  metrics.total(
    'naru_log_dir_moves_failed_total',
    'Moves between data directories that were abandoned after an error',
    () => counts.failed,
  );
  metrics.total('naru_log_dir_copied_bytes_total', 'Bytes copied between data directories', () => counts.copiedBytes);
}
