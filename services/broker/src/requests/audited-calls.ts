import { errorCodes } from '@naru/kafka-protocol';
import type { AuditLog } from '../security/audit-log.ts';
import type { Caller } from '../security/caller.ts';
import { mapAwaitable } from './authorization/acl-rule.ts';
import type { ClientCalls } from './client-calls.ts';

/** One change with its result. It must not contain secrets, so settings appear only by name. */
interface Change {
  readonly errorCode: number | undefined;
  readonly [field: string]: unknown;
}

type ChangesOf<Call> = Call extends (request: infer Request, ...more: never[]) => infer Result
  ? (request: Request, response: Awaited<Result>) => readonly Change[]
  : never;

/** These calls are read-only or part of the normal operation of clients. */
type Unaudited =
  | 'authenticate'
  | 'metadata'
  | 'initProducerId'
  | 'joinGroup'
  | 'syncGroup'
  | 'heartbeat'
  | 'leaveGroup'
  | 'offsetCommit'
  | 'offsetFetch'
  | 'commitTransactionOffsets'
  | 'endTransaction'
  | 'consumerGroupHeartbeat'
  | 'streamsGroupHeartbeat'
  | 'findCoordinator'
  | 'readReplica'
  | Extract<keyof ClientCalls, `list${string}` | `describe${string}` | `${string}Describe`>;

/**
 * All other calls make changes that affect other clients. A new call does not compile until it is in one of the two
 * lists.
 */
const changes: { readonly [Name in Exclude<keyof ClientCalls, Unaudited>]: ChangesOf<ClientCalls[Name]> } = {
  createTopics: (_, { topics }) => topics.map(({ name, errorCode }) => ({ topic: name, errorCode })),
  deleteTopics: (_, { topics }) => topics.map(({ name, errorCode }) => ({ topic: name, errorCode })),
  createPartitions: (_, { topics }) => topics.map(({ name, errorCode }) => ({ topic: name, errorCode })),
  alterPartitionReassignments: ({ partitions }, response) =>
    partitions.map(({ topic, partition, target, cancel }, i) => {
      const errorCode = response.partitions[i]?.errorCode;
      return { topic, partition, ...(cancel ? { cancel } : { target }), errorCode };
    }),
  alterRebalance: ({ id, start, cancel, throttle }, { errorCode }) => {
    const started = start && { description: start.description, moves: start.moves.length };
    return [{ id, ...started, ...(cancel && !start ? { cancel } : { throttle }), errorCode }];
  },
  electLeaders: (request, { partitions, errorCode }) => {
    const { unclean } = request;
    if (errorCode !== errorCodes.NONE) return [{ partitions: request.partitions, unclean, errorCode }];
    return partitions.map((each) => ({
      topic: each.topic,
      partition: each.partition,
      unclean,
      errorCode: each.errorCode,
    }));
  },
  alterReplicaLogDirs: ({ replicas }, { results }) =>
    results.map(({ topic, partition, errorCode }, i) => ({ topic, partition, path: replicas[i]?.path, errorCode })),
  deleteRecords: (_, { partitions }) =>
    partitions.map(({ topic, partition, lowWatermark: before, errorCode }) => ({
      topic,
      partition,
      before,
      errorCode,
    })),
  alterConfigs: ({ resources }, { results }) =>
    resources.map(({ resource, set, remove }, i) => ({
      resource: `${resource?.type} ${resource?.name}`.trimEnd(),
      set: Object.keys(set),
      remove,
      errorCode: results[i]?.errorCode,
    })),
  createAcls: ({ acls }, { results }) => acls.map((acl, i) => ({ acl, errorCode: results[i]?.errorCode })),
  deleteAcls: (_, { results }) => results.flatMap(({ acls, errorCode }) => acls.map((acl) => ({ acl, errorCode }))),
  alterUserScramCredentials: (_, { users }) => users.map(({ user, errorCode }) => ({ user, errorCode })),
  deleteGroups: (_, { groups }) => groups.map(({ groupId: group, errorCode }) => ({ group, errorCode })),
  offsetDelete: ({ groupId: group }, { partitions, errorCode }) =>
    errorCode === errorCodes.NONE
      ? partitions.map(({ errorCode, ...offset }) => ({ group, ...offset, errorCode }))
      : [],
  unregisterBroker: ({ brokerId: broker, toController }, { errorCode }) =>
    // The broker that received the client's request writes the audit entry.
    toController ? [] : [{ broker, errorCode }],
  writeMarkers: ({ markers }, { results }) =>
    markers.map(({ topic, partition, producer, committed }, i) => {
      return { topic, partition, producer, committed, errorCode: results[i]?.errorCode };
    }),
  alterClientQuotas: ({ alterations }, { results }) =>
    alterations.map(({ entity, operations }, i) => ({ entity, operations, errorCode: results[i]?.errorCode })),
};

export const auditedNames = Object.keys(changes) as readonly (keyof typeof changes)[];

/** Writes the changes that clients make to the audit log. Denied changes are logged as missing permissions. */
export function auditedCalls(calls: ClientCalls, audit: AuditLog | undefined): ClientCalls {
  if (audit === undefined) return calls;
  const audited = Object.entries(changes).map(([name, changesOf]) => {
    const call = calls[name as keyof ClientCalls] as (request: unknown, caller: Caller, ...more: unknown[]) => unknown;
    const { needs } = calls[name as keyof ClientCalls];
    const withLines = (request: { readonly validateOnly?: boolean }, caller: Caller, ...more: unknown[]): unknown =>
      mapAwaitable(call(request, caller, ...more), (response) => {
        if (request.validateOnly) return response;
        for (const { errorCode, ...change } of changesOf(request as never, response as never)) {
          // After a timeout, the change may have been made.
          const isUncertain = errorCode === errorCodes.REQUEST_TIMED_OUT;
          if (errorCode !== errorCodes.NONE && !isUncertain) continue;
          audit.changed(caller, name, isUncertain ? { ...change, isUncertain } : change);
        }
        return response;
      });
    return [name, Object.assign(withLines, { needs })];
  });
  return { ...calls, ...Object.fromEntries(audited) };
}
