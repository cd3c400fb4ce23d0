import { errorCodes, noAuthorizedOperations } from '@naru/kafka-protocol';
import { clusterName, type Operation, type ResourceType } from '../../security/authorizer.ts';
import type { Access } from '../authorization/access.ts';

/** Kafka's AclOperation codes, as bits of "authorized operations" (KIP-430). */
const codes: { readonly [Name in Operation]: number } = {
  read: 3,
  write: 4,
  create: 5,
  delete: 6,
  alter: 7,
  describe: 8,
  'cluster-action': 9,
  'describe-configs': 10,
  'alter-configs': 11,
  'idempotent-write': 12,
};

const operations = {
  topic: ['read', 'write', 'create', 'delete', 'alter', 'describe', 'describe-configs', 'alter-configs'],
  cluster: ['create', 'alter', 'describe', 'cluster-action', 'describe-configs', 'alter-configs', 'idempotent-write'],
  group: ['read', 'delete', 'describe', 'describe-configs', 'alter-configs'],
} as const satisfies { readonly [Type in ResourceType]?: readonly Operation[] };

/** The operations that the client may perform on a resource. */
export function authorizedOperations(access: Access, type: keyof typeof operations, name: string): number {
  const allowed = operations[type].filter((operation) => access.allows(operation, type, name));
  return allowed.reduce((bits, operation) => bits | (1 << codes[operation]), 0);
}

/** `errorCode` is the error of the topic in the response. */
export function topicOperations(access: Access, name: string, errorCode: number): number {
  const isHidden = errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED;
  return isHidden ? noAuthorizedOperations : authorizedOperations(access, 'topic', name);
}

/** A client that may not describe the cluster receives no operations, as in Kafka. */
export function clusterOperations(access: Access): number {
  return access.allows('describe', 'cluster', clusterName) ? authorizedOperations(access, 'cluster', clusterName) : 0;
}
