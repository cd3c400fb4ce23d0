import { isObject, isText, mustBe } from '../../usage.ts';

/**
 * The group whose offsets a transaction commits. `consumer.groupMetadata()` also includes the membership, which
 * prevents a consumer that the group has replaced from committing (KIP-447).
 */
export interface GroupOfOffsets {
  readonly groupId: string;
  readonly memberId?: string | undefined;
  readonly groupInstanceId?: string | undefined;
  readonly generation?: number | undefined;
  readonly life?: number | undefined;
}

export function checkGroup(call: string, group: unknown): void {
  const isValid = isObject(group) && isText(group.groupId) && group.groupId !== '';
  mustBe(
    isValid,
    `${call} takes offsets and the group: ${call}([{ topic, partition, offset }], consumer.groupMetadata())`,
  );
}
