import type { KafkaErrorName } from '@naru/kafka-protocol';
import type { groups } from '@naru/rpc';
import { isTooLong } from '../groups/coordinator/coordinator-settings.ts';
import type { CoordinatorLookup } from '../state-topics/coordinator-lookup.ts';
import { eachItem, type Rule } from './authorization/acl-rule.ts';
import { needOnNamed } from './authorization/required-acls.ts';
import { noError, wireError } from './groups/group-dependencies.ts';

const groupKeyType = 0;
const transactionKeyType = 1;
const shareKeyType = 2;

export interface CoordinatorLookups {
  readonly groups: CoordinatorLookup;
  readonly transactions: CoordinatorLookup;
}

/** Authorization comes first, because the first call creates a topic. */
export const findCoordinatorRule: Rule<groups.FindCoordinatorRequest, groups.FindCoordinatorResponse> = eachItem(
  [needOnNamed('describe', 'group', 'transactional-id')],
  {
    of: ['keys', 'coordinators'],
    resources: (key, { keyType }) => (keyType === transactionKeyType ? { 'transactional-id': key } : { group: key }),
    refused: (key, { error, message }) => refused(key, error, message),
  },
);

/**
 * FindCoordinator: any broker can respond. The first call in a cluster waits until the internal topic exists.
 * `hasNamelessGroup` allows the group '', which old Kafka clients use. Over gRPC, an empty group id is an error.
 */
export async function findCoordinator(
  lookups: CoordinatorLookups,
  { keyType, keys }: groups.FindCoordinatorRequest,
  listener: string,
  hasNamelessGroup = false,
): Promise<groups.FindCoordinatorResponse> {
  const find = async (key: string): Promise<groups.Coordinator> => {
    const isOfTransaction = keyType === transactionKeyType;
    if (keyType === shareKeyType) return refused(key, 'UNSUPPORTED_VERSION', 'Share groups are not supported.');
    if (keyType !== groupKeyType && !isOfTransaction) {
      return refused(key, 'INVALID_REQUEST', `${keyType} is not a coordinator type.`);
    }
    const isNameless = key === '' && (isOfTransaction || !hasNamelessGroup);
    if (isNameless || isTooLong(key)) return refused(key, isOfTransaction ? 'INVALID_REQUEST' : 'INVALID_GROUP_ID');
    const found = await lookups[isOfTransaction ? 'transactions' : 'groups'].find(key, listener);
    if (!found.ok) return refused(key, found.error, found.message);
    return { key, ...noError, nodeId: found.nodeId, host: found.host, port: found.port };
  };
  return { coordinators: await Promise.all(keys.map(find)) };
}

function refused(key: string, error: KafkaErrorName, message?: string): groups.Coordinator {
  return { key, ...wireError(error, message), nodeId: -1, host: '', port: -1 };
}
