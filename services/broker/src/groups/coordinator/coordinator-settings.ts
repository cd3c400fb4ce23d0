import type { GroupSettings } from '../classic/group-types.ts';
import type { ServerAssignedGroupSettings } from '../server-assigned/group-types.ts';
import type { ShareSettings } from '../share/share-settings.ts';
import type { StreamsGroupSettings } from '../streams/group-types.ts';

export interface GroupCoordinatorSettings extends GroupSettings {
  /** `group.consumer.*`, for server-assigned groups. */
  readonly serverAssigned: ServerAssignedGroupSettings;
  /** The current settings of a streams group. */
  readonly streams: (groupId: string) => StreamsGroupSettings;
  /** The current settings of a share group, which another broker may coordinate. */
  readonly share: (groupId: string) => ShareSettings;
  /** `offset.metadata.max.bytes`. */
  readonly offsetMetadataBytesMax: number;
  /** `offsets.retention.minutes`, in milliseconds. */
  readonly offsetsRetentionMs: number;
  /** Nobody has set that retention, so it applies to offsets only beyond the limit of `IdleGroups`. */
  readonly keepsOffsets: boolean;
  /** `offsets.retention.check.interval.ms`. */
  readonly offsetsRetentionCheckIntervalMs: number;
  /** `offsets.commit.timeout.ms`. */
  readonly offsetsCommitTimeoutMs: number;
}

/**
 * Limit for group ids, instance ids and similar names, in UTF-8 bytes. Kafka's only limit is the 32,767 bytes of its
 * strings.
 */
export const nameBytesMax = 1_024;

export function isTooLong(...names: readonly string[]): boolean {
  return names.some((name) => Buffer.byteLength(name) > nameBytesMax);
}
