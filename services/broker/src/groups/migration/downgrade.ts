import { consumerProtocolType, encodeAssignment } from '@naru/kafka-protocol';
import type { GroupSettings } from '../classic/group-types.ts';
import { electProtocol, noBytes } from '../classic/member.ts';
import type { GroupMetadataValue } from '../records/group-metadata-value.ts';
import type { ServerAssignedGroupSettings } from '../server-assigned/group-types.ts';
import { partitionsByName } from '../server-assigned/partition-set.ts';
import type { ServerAssignedGroup } from '../server-assigned/server-assigned-group.ts';

/**
 * Converts a server-assigned group whose members all use the classic protocol to a classic group (KIP-848). Returns
 * undefined if the group remains server-assigned.
 *
 * The group epoch becomes the generation. No member can have held different partitions in that generation. The record
 * is a reservation without a leader, so the coordinator that writes or loads it requires all members to rejoin. Until
 * then, members in this epoch can commit, and members in an earlier epoch are fenced.
 *
 * The downgrade is a separate step that runs as soon as the last member of the other protocol is removed. If the
 * coordinator fails between the two steps, its successor downgrades the group.
 */
export function downgrade(
  { state, catalog }: ServerAssignedGroup,
  settings: GroupSettings,
  { migrationPolicy }: Pick<ServerAssignedGroupSettings, 'migrationPolicy'>,
  wallMs: number,
): GroupMetadataValue | undefined {
  const isAllowed = migrationPolicy === 'bidirectional' || migrationPolicy === 'downgrade';
  const { size } = state.members;
  if (!isAllowed || size === 0 || size > settings.membersMax) return undefined;
  for (const { metadata } of state.members.values()) if (metadata.classic === null) return undefined;
  const members = [...state.members.values()];
  const classic = members.flatMap(({ metadata }) => metadata.classic ?? []);
  const protocol = electProtocol(classic);
  if (protocol === undefined) return undefined;
  return {
    protocolType: consumerProtocolType,
    generation: state.epoch,
    protocol,
    leader: null,
    stateTimestampMs: wallMs,
    members: members.map(({ id, metadata, current }) => ({
      memberId: id,
      instanceId: metadata.instanceId,
      clientId: metadata.clientId,
      clientHost: metadata.clientHost,
      rebalanceTimeoutMs: metadata.rebalanceTimeoutMs,
      sessionTimeoutMs: metadata.classic?.sessionTimeoutMs ?? 0,
      subscription: metadata.classic?.protocols.find(({ name }) => name === protocol)?.metadata ?? noBytes,
      assignment: encodeAssignment({ partitions: partitionsByName(current.assigned, catalog), userData: null }, 0),
    })),
  };
}
