import { apis, type KafkaErrorName } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { isTooLong } from '../groups/coordinator/coordinator-settings.ts';
import { eachItem } from './authorization/acl-rule.ts';
import { needOnNamed } from './authorization/required-acls.ts';
import { defineApi } from './define-api.ts';
import { noError, wireError } from './groups/group-dependencies.ts';
import { orNull } from './kafka/wire-values.ts';
import { smallCost } from './limits/request-costs.ts';
import type { RequestDependencies } from './request-dependencies.ts';

const groupKeyType = 0;
const transactionKeyType = 1;
const shareKeyType = 2;

const findsManyVersion = 4;

export const findCoordinatorApi = defineApi(groupMethods.findCoordinator, {
  cost: smallCost,
  // Authorization comes first, because the first call creates a topic.
  rule: eachItem([needOnNamed('describe', 'group', 'transactional-id')], {
    of: ['keys', 'coordinators'],
    resources: (key, { keyType }) => (keyType === transactionKeyType ? { 'transactional-id': key } : { group: key }),
    refused: (key, { error, message }) => refused(key, error, message),
  }),
  handle: (deps, request, { listener }, allowsEmptyKey?: boolean) =>
    findCoordinator(deps, request, listener, allowsEmptyKey),
  audit: 'none',
}).withKafka(apis.findCoordinator, [0, 6], async (request, { call, version }) => {
  const { keyType } = request;
  const keys = version >= findsManyVersion ? [...request.coordinatorKeys] : [request.key];
  const { coordinators } = await call({ keyType, keys }, true);
  const found = coordinators.map(({ key, nodeId, host, port, errorCode, errorMessage }) => {
    return { key, nodeId, host, port, errorCode, errorMessage: orNull(errorMessage) };
  });
  if (version >= findsManyVersion) return { coordinators: found };
  const { key: _, ...one } = found[0] as (typeof found)[number];
  return one;
});

/**
 * FindCoordinator: any broker can respond. The first call in a cluster waits until the internal topic exists.
 * `allowsEmptyKey` is set for Kafka's protocol, whose old clients use the group ''. Over gRPC, that key is an error.
 */
async function findCoordinator(
  deps: RequestDependencies,
  { keyType, keys }: groups.FindCoordinatorRequest,
  listener: string,
  allowsEmptyKey = false,
): Promise<groups.FindCoordinatorResponse> {
  const find = async (key: string): Promise<groups.Coordinator> => {
    const isOfTransaction = keyType === transactionKeyType;
    if (keyType === shareKeyType) return refused(key, 'UNSUPPORTED_VERSION', 'There is no share coordinator.');
    if (keyType !== groupKeyType && !isOfTransaction) {
      return refused(key, 'INVALID_REQUEST', `${keyType} is not a coordinator type.`);
    }
    const isNameless = key === '' && !allowsEmptyKey;
    if (isNameless || isTooLong(key)) return refused(key, isOfTransaction ? 'INVALID_REQUEST' : 'INVALID_GROUP_ID');
    const found = await deps[isOfTransaction ? 'transactions' : 'groups'].lookup.find(key, listener);
    if (!found.ok) return refused(key, found.error, found.message);
    return { key, ...noError, nodeId: found.nodeId, host: found.host, port: found.port };
  };
  return { coordinators: await deps.scheduler.map(keys, find) };
}

function refused(key: string, error: KafkaErrorName, message?: string): groups.Coordinator {
  return { key, ...wireError(error, message), nodeId: -1, host: '', port: -1 };
}
