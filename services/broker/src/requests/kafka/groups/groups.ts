import { apis } from '@naru/kafka-protocol';
import { heartbeatRule } from '../../groups/heartbeat.ts';
import { joinGroupRule } from '../../groups/join-group.ts';
import { leaveGroupRule } from '../../groups/leave-group.ts';
import { syncGroupRule } from '../../groups/sync-group.ts';
import { type KafkaApi, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { findCoordinatorApi } from '../metadata/find-coordinator.ts';
import { unexpected } from '../unexpected-error.ts';
import { orNull } from '../wire-values.ts';
import { consumerGroupApis } from './consumer-groups.ts';
import { groupAdministrationApis } from './group-administration.ts';
import { groupOffsetApis } from './group-offsets.ts';
import { streamsGroupApis } from './streams-groups.ts';

/** Since this version, a request can name several members. */
const leavesManyVersion = 3;
/** Since this version, members need an id to join (KIP-394). */
const memberIdRequiredVersion = 4;
/** Since this version, the name of the protocol can be null. */
const nullableProtocolVersion = 7;

/**
 * Group APIs. The classic protocol has FindCoordinator 0–6, JoinGroup 0–9, SyncGroup 0–5, Heartbeat 0–4 and LeaveGroup
 * 0–5. The list also includes the APIs for offsets, administration and server-assigned groups.
 */
export function groupApis(deps: KafkaDependencies): readonly KafkaApi[] {
  return [
    findCoordinatorApi(deps),
    joinGroupApi(deps),
    syncGroupApi(deps),
    heartbeatApi(deps),
    leaveGroupApi(deps),
    ...groupOffsetApis(deps),
    ...groupAdministrationApis(deps),
    ...consumerGroupApis(deps),
    ...streamsGroupApis(deps),
  ];
}

function joinGroupApi(deps: KafkaDependencies): KafkaApi {
  const options = { versions: [0, 9], needs: joinGroupRule.needs, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.joinGroup, options, async (request, version, caller) => {
    const joined = await deps.calls.joinGroup(
      {
        ...request,
        groupInstanceId: request.groupInstanceId ?? '',
        protocols: request.protocols as { name: string; metadata: Uint8Array }[],
        clientId: caller.clientId,
        reason: request.reason ?? '',
        admitWithoutMemberId: version < memberIdRequiredVersion,
      },
      caller,
    );
    const isNullable = version >= nullableProtocolVersion;
    return {
      ...joined,
      protocolType: orNull(joined.protocolType),
      protocolName: isNullable ? orNull(joined.protocolName) : joined.protocolName,
      members: joined.members.map(({ memberId, groupInstanceId, metadata }) => {
        return { memberId, groupInstanceId: orNull(groupInstanceId), metadata };
      }),
    };
  });
}

function syncGroupApi(deps: KafkaDependencies): KafkaApi {
  const options = { versions: [0, 5], needs: syncGroupRule.needs, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.syncGroup, options, async (request, _, caller) => {
    const synced = await deps.calls.syncGroup(
      {
        ...request,
        groupInstanceId: request.groupInstanceId ?? '',
        protocolType: request.protocolType ?? '',
        protocolName: request.protocolName ?? '',
        assignments: request.assignments as { memberId: string; assignment: Uint8Array }[],
      },
      caller,
    );
    const { errorCode, protocolType, protocolName, assignment } = synced;
    return { errorCode, protocolType: orNull(protocolType), protocolName: orNull(protocolName), assignment };
  });
}

function heartbeatApi(deps: KafkaDependencies): KafkaApi {
  const options = { versions: [0, 4], needs: heartbeatRule.needs, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.heartbeat, options, async (request, _, caller) => {
    const { errorCode } = await deps.calls.heartbeat(
      {
        ...request,
        groupInstanceId: request.groupInstanceId ?? '',
        maxWaitMs: 0,
      },
      caller,
    );
    return { errorCode };
  });
}

function leaveGroupApi(deps: KafkaDependencies): KafkaApi {
  const options = { versions: [0, 5], needs: leaveGroupRule.needs, onError: unexpected(deps.logger) } as const;
  return simpleApi(apis.leaveGroup, options, async ({ groupId, memberId, members }, version, caller) => {
    const leaving = version >= leavesManyVersion ? members : [{ memberId, groupInstanceId: null, reason: null }];
    const left = await deps.calls.leaveGroup(
      {
        groupId,
        members: leaving.map((member) => ({
          memberId: member.memberId,
          groupInstanceId: member.groupInstanceId ?? '',
          reason: member.reason ?? '',
        })),
      },
      caller,
    );
    // Before that version a request names one member, and the response has only one error code.
    const own = version >= leavesManyVersion ? 0 : (left.members[0]?.errorCode ?? 0);
    return {
      errorCode: left.errorCode === 0 ? own : left.errorCode,
      members: left.members.map((member) => ({
        memberId: member.memberId,
        groupInstanceId: orNull(member.groupInstanceId),
        errorCode: member.errorCode,
      })),
    };
  });
}
