import { apis } from '@naru/kafka-protocol';
import { type groups, RpcError } from '@naru/rpc';
import type { KafkaConnection } from './connection.ts';

export const transactionKeyType = 1;

/** Returns the coordinators in the order of the keys. */
export async function coordinatorsOf(
  connection: KafkaConnection,
  { keyType, keys }: groups.FindCoordinatorRequest,
): Promise<groups.Coordinator[]> {
  // A broker without transactions would report that their coordinator is not available, which the SDK would retry.
  if (keyType === transactionKeyType) connection.requiredVersion(apis.endTxn);
  // Before version 4, a request has one key.
  const found =
    connection.requiredVersion(apis.findCoordinator) >= 4
      ? (await connection.call(apis.findCoordinator, { keyType, coordinatorKeys: keys })).coordinators
      : await Promise.all(
          keys.map(async (key) => ({ ...(await connection.call(apis.findCoordinator, { keyType, key })), key })),
        );
  const byKey = new Map(found.map((coordinator) => [coordinator.key, coordinator]));
  return keys.map((key) => {
    const coordinator = byKey.get(key);
    if (coordinator === undefined) throw new RpcError('internal', `the response of the broker omits ${key}`);
    return { ...coordinator, errorMessage: coordinator.errorMessage ?? '' };
  });
}
