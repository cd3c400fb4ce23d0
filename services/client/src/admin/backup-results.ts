import type { AdminCallOptions } from './admin-options.ts';

/** The settings of a backup. A setting that is left out keeps its current value, or has its default. */
export interface BackupSettings {
  /** `s3://BUCKET/PREFIX`, or `file:///DIRECTORY` on a mount that all brokers share. A new URL starts a new backup. */
  readonly url?: string | undefined;
  /** The time between scheduled points. Default: five minutes. */
  readonly intervalMs?: number | undefined;
  /** The number of complete, scheduled points to keep. Default: those of one week. */
  readonly retainedPoints?: number | undefined;
  /** Topics whose records are not saved. A final `*` matches any suffix. */
  readonly excludedTopics?: readonly string[] | undefined;
  /** The size at which an object is full. Default: 8 MiB. */
  readonly objectBytes?: number | undefined;
}

/** The state of a cluster's backup. */
export interface BackupStatus {
  /** `active`, `suspended` (read-only) or `disabled`. */
  readonly state: string;
  /** Why the backup is suspended, or why the latest round has no complete point. Otherwise empty. */
  readonly problem: string;
  readonly url: string;
  /** Distinguishes the backups in one store. */
  readonly backupId: string;
  readonly intervalMs: number;
  readonly retainedPoints: number;
  readonly excludedTopics: readonly string[];
  /** The broker that runs the rounds. */
  readonly runnerId: number;
  /** The latest round that has begun. Each round tries to save one point. */
  readonly round: number;
  /** The latest round that has saved a point or failed. */
  readonly endedRound: number;
  /** The round that serves the latest request for a point. */
  readonly requestedRound: number;
  /** The latest point, which may be partial. */
  readonly lastPoint?: BackupPoint | undefined;
  /** The point that a restore would use. */
  readonly lastComplete?: BackupPoint | undefined;
  /** The time since the last complete point, or since the backup was enabled if there is none. */
  readonly ageMs: number;
  /** The points that do not expire until they are given up. Absent if there are none. */
  readonly heldPoints?: readonly BackupPoint[] | undefined;
}

/** The options of a call that may move the backup. Its timeout begins again with each report of progress. */
export interface BackupMoveOptions extends AdminCallOptions {
  /** Called every ten seconds while objects are checked and copied. */
  readonly onProgress?:
    | ((progress: { readonly checkedObjects: number; readonly copiedBytes: number }) => void)
    | undefined;
}

/** A restore point. */
export interface BackupPoint {
  readonly name: string;
  /** The number of the point. */
  readonly round: number;
  /** Milliseconds since the epoch. */
  readonly timeMs: number;
  /** `scheduled`, `requested` or `partial`. */
  readonly kind: string;
}
