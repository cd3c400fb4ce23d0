import { type Assignor, compareMembers, compareText, emptyAssignment, type GroupMember } from './assignor.ts';

/**
 * Assigns all partitions of all topics in turn to the members that are subscribed to the topic (Kafka:
 * RoundRobinAssignor).
 */
export const roundRobinAssignor: Assignor = {
  name: 'roundrobin',
  protocols: ['eager'],
  assign(partitions, members) {
    const assigned = emptyAssignment(members);
    const row = [...members].sort(compareMembers);
    const wanted = new Map(row.map((member) => [member.memberId, new Set(member.topics)]));
    const topics = [...new Set(row.flatMap((member) => member.topics))].sort(compareText);
    let turn = 0;
    for (const topic of topics) {
      for (let partition = 0; partition < (partitions.get(topic) ?? 0); partition++) {
        // At least one member is subscribed to the topic, or it would not be in the list.
        while (!wanted.get((row[turn % row.length] as GroupMember).memberId)?.has(topic)) turn++;
        assigned.get((row[turn++ % row.length] as GroupMember).memberId)?.push({ topic, partition });
      }
    }
    return assigned;
  },
};

/**
 * The same assignor under the name of KafkaJS's default assigner, which computes the same result when all members have
 * the same topics. It allows members of both clients to share a group.
 */
export const kafkaJsRoundRobinAssignor: Assignor = { ...roundRobinAssignor, name: 'RoundRobinAssigner' };
