import type { SeededRandom } from '@naru/runtime/simulated';

/** Seeds above this number have a backup. */
export const backupSeedsBase = 3_000_000_000;
export const storeUrl = 's3://backups';
/** A topic whose records are deleted soon after they were written, as Streams does with a repartition topic. */
export const purgedTopic = 'purged';

export interface BackupParameters {
  readonly intervalMs: number;
  readonly retainedPoints: number;
  readonly objectBytes: number;
  /** In a run with tiered storage, the settings of all topics that are not compacted. */
  readonly topicSettings: Readonly<Record<string, string | number>> | undefined;
  /** Whether the cluster must recover from the other faults before the store returns. */
  readonly recoversWithoutStore: boolean;
  /** How often the whole cluster is lost after the run. */
  readonly restores: number;
}

export function drawBackup(random: SeededRandom): BackupParameters {
  const tiered = {
    'remote.storage.enable': 'true',
    'segment.ms': 300 + random.nextInt(2_000),
    ...(random.chance(0.5)
      ? { 'local.retention.ms': 200 + random.nextInt(2_000) }
      : { 'local.retention.bytes': 1 + random.nextInt(4_000) }),
  };
  return {
    intervalMs: 800 + random.nextInt(1_400),
    retainedPoints: 1 + random.nextInt(3),
    objectBytes: 2 ** (11 + random.nextInt(9)),
    topicSettings: random.chance(0.7) ? tiered : undefined,
    recoversWithoutStore: random.chance(0.4),
    restores: random.chance(0.25) ? 2 : 1,
  };
}
