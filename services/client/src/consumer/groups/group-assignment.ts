import { decodeSubscription, encodeAssignment } from '@naru/kafka-protocol';
import type { groups } from '@naru/rpc';
import { ConfigError, InconsistentGroupProtocolError } from '../../errors.ts';
import type { ClientLogger } from '../../logger.ts';
import type { GroupAssignor, GroupMember, PartitionCounts, RebalanceProtocol } from './assignors/assignor.ts';
import { rangeAssignor } from './assignors/range.ts';
import { kafkaJsRoundRobinAssignor, roundRobinAssignor } from './assignors/round-robin.ts';
import { cooperativeStickyAssignor, stickyAssignor } from './assignors/sticky.ts';

const builtIn: readonly GroupAssignor[] = [
  rangeAssignor,
  roundRobinAssignor,
  stickyAssignor,
  cooperativeStickyAssignor,
  kafkaJsRoundRobinAssignor,
];

/** The names that Java configurations use. */
const javaNames: Readonly<Record<string, string>> = {
  'org.apache.kafka.clients.consumer.RangeAssignor': 'range',
  'org.apache.kafka.clients.consumer.RoundRobinAssignor': 'roundrobin',
  'org.apache.kafka.clients.consumer.StickyAssignor': 'sticky',
  'org.apache.kafka.clients.consumer.CooperativeStickyAssignor': 'cooperative-sticky',
};

/** Returns the assignors of `partition.assignment.strategy`, in its order. Throws `ConfigError`. */
export function assignorsOf(names: readonly string[], own: readonly GroupAssignor[] = []): readonly GroupAssignor[] {
  const known = new Map([...builtIn, ...own].map((assignor) => [assignor.name, assignor]));
  const found = names.map((name) => {
    const assignor = known.get(javaNames[name] ?? name);
    if (assignor !== undefined) return assignor;
    const message = `unknown assignor '${name}' in 'partition.assignment.strategy'; available: ${[...known.keys()].join(', ')}`;
    throw new ConfigError(message);
  });
  if (found.length === 0) throw new ConfigError("'partition.assignment.strategy' names no assignor");
  protocolOf(found);
  return found;
}

/**
 * The protocol is cooperative if all assignors support it. A group changes its protocol through a rolling change of the
 * configured list (KIP-429).
 */
export function protocolOf(assignors: readonly GroupAssignor[]): RebalanceProtocol {
  if (assignors.every((assignor) => assignor.protocols.includes('cooperative'))) return 'cooperative';
  if (assignors.every((assignor) => assignor.protocols.includes('eager'))) return 'eager';
  throw new ConfigError("the assignors of 'partition.assignment.strategy' have no rebalance protocol in common");
}

/** Computes the group's assignment from the subscriptions of all members. Called by the leader. */
export async function assignGroup(
  assignors: readonly GroupAssignor[],
  protocolName: string,
  joined: readonly groups.JoinedMember[],
  parts: { readonly count: (topics: readonly string[]) => Promise<PartitionCounts>; readonly logger: ClientLogger },
): Promise<{ memberId: string; assignment: Uint8Array }[]> {
  const assignor = assignors.find(({ name }) => name === protocolName);
  if (assignor === undefined) throw new InconsistentGroupProtocolError(`the group chose an assignor '${protocolName}'`);
  const members = joined.map((member) => memberOf(member, parts.logger));
  const assigned = await assignor.assign(await parts.count(topicsOf(members)), members);
  return joined.map(({ memberId }) => {
    const given = assigned.get(memberId) ?? [];
    return {
      memberId,
      assignment: encodeAssignment('partitions' in given ? given : { partitions: given, userData: null }),
    };
  });
}

export function topicsOf(members: readonly GroupMember[]): string[] {
  return [...new Set(members.flatMap((member) => member.topics))];
}

/** A member whose subscription cannot be parsed receives no partitions, so that it does not block the other members. */
export function memberOf(
  { memberId, groupInstanceId, metadata }: groups.JoinedMember,
  logger: ClientLogger,
): GroupMember {
  const identity = { memberId, groupInstanceId: groupInstanceId === '' ? undefined : groupInstanceId };
  try {
    return { ...decodeSubscription(metadata), ...identity };
  } catch (error) {
    logger.warn({ err: error, member: memberId }, 'could not parse the subscription of a member');
    return { ...identity, topics: [], userData: null, ownedPartitions: [], generationId: -1, rackId: null };
  }
}
