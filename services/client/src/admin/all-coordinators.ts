import { errorCodes } from '@naru/kafka-protocol';
import type { HasMoved } from '../cluster/broker-calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { DisconnectError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import { retried } from './retried.ts';

/**
 * Asks every broker for the groups or transactions that it coordinates. A broker that does not respond is left out once
 * others lead all partitions of the internal topic. All are then asked again, because they have taken over its part.
 */
export function askAllCoordinators<Result>(
  cluster: Cluster,
  topic: '__consumer_offsets' | '__transaction_state',
  deadlineMs: number,
  ask: (brokerId: number, hasMoved: HasMoved) => Promise<Result>,
): Promise<Result[]> {
  const unresponsive = new Set<number>();
  const leadsNothing: HasMoved = async (brokerId) => {
    const { topics } = await cluster.metadata.source.fetch({ topics: [topic], allTopics: false });
    const { errorCode, partitions = [] } = topics[0] ?? {};
    // Other services may keep their groups without this topic.
    if (errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) return cluster.connections.protocol === 'naru';
    return partitions.length > 0 && partitions.every(({ leaderId }) => leaderId >= 0 && leaderId !== brokerId);
  };
  const askOne = (brokerId: number): Promise<Result> =>
    ask(brokerId, leadsNothing).catch((error: unknown) => {
      if (error instanceof DisconnectError) unresponsive.add(brokerId);
      throw error;
    });
  return retried(cluster, deadlineMs, async () => {
    const { brokers } = await cluster.metadata.fetch({ topics: [], allTopics: false }, deadlineMs);
    // A single broker that has lost its session lists no brokers, which does not mean that there is nothing to list.
    if (brokers.length === 0) throw errorFromCode(errorCodes.COORDINATOR_NOT_AVAILABLE, 'No broker is registered.');
    const ids: number[] = [];
    for (const { id } of brokers) if (!(unresponsive.has(id) && (await leadsNothing(id)))) ids.push(id);
    return Promise.all(ids.map(askOne));
  });
}
