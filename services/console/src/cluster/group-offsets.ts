import {
  type Admin,
  type GroupListing,
  type GroupLoss,
  type ShareGroupOffset,
  type TopicPartition,
  UnsupportedVersionError,
} from '@naru/client';

/** A committed offset, or the start offset of a share group. */
export interface StoredOffset extends TopicPartition {
  readonly offset: bigint | undefined;
  readonly share?: ShareGroupOffset;
}

type Group = Pick<GroupListing, 'groupId' | 'protocolType'>;

export function isShare({ protocolType }: Group): boolean {
  return protocolType === 'share';
}

/** Returns the offsets of a group of any type, in the topics that the user may describe. */
export async function offsetsOf(admin: Admin, group: Group): Promise<StoredOffset[]> {
  if (!isShare(group)) return admin.listGroupOffsets(group.groupId);
  const found = await admin.listShareGroupOffsets(group.groupId).settled();
  return found.map((share) => ({ topic: share.topic, partition: share.partition, offset: share.startOffset, share }));
}

/** A coordinator of 0.9 counts no losses. */
export function lossesOf(admin: Admin, groupId: string): Promise<GroupLoss[]> {
  return admin.listGroupLosses(groupId).catch((error: unknown) => {
    if (error instanceof UnsupportedVersionError) return [];
    throw error;
  });
}
