import { apis, errorCodes } from '@naru/kafka-protocol';
import { Access } from '../../authorization/access.ts';
import { deleteGroupsRule } from '../../groups/delete-groups.ts';
import { describeGroupsRule } from '../../groups/describe-groups.ts';
import { listGroupsRule } from '../../groups/list-groups.ts';
import { authorizedOperations } from '../authorized-operations.ts';
import { type KafkaApi, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';
import { orNull } from '../wire-values.ts';

const costBytes = 65_536;
/** Before this version, a nonexistent group is reported in state "Dead" without an error (KIP-1043). */
const notFoundVersion = 6;

/** DescribeGroups 0–6, ListGroups 0–5, DeleteGroups 0–3. */
export function groupAdministrationApis(deps: KafkaDependencies): readonly KafkaApi[] {
  return [describeGroupsApi(deps), listGroupsApi(deps), deleteGroupsApi(deps)];
}

function describeGroupsApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 6],
    costBytes,
    needs: describeGroupsRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.describeGroups, options, async (request, version, caller) => {
    const described = await deps.calls.describeGroups({ groupIds: [...request.groups] }, caller);
    const access = new Access(deps.authorizer, caller);
    return {
      groups: described.groups.map((group) => ({
        errorCode: codeFor(group.errorCode, version),
        errorMessage: orNull(group.errorMessage),
        groupId: group.groupId,
        groupState: group.state,
        protocolType: group.protocolType,
        protocolData: group.protocolName,
        members: group.members.map((member) => ({
          memberId: member.memberId,
          groupInstanceId: orNull(member.groupInstanceId),
          clientId: member.clientId,
          clientHost: member.clientHost,
          memberMetadata: member.metadata,
          memberAssignment: member.assignment,
        })),
        ...(request.includeAuthorizedOperations
          ? { authorizedOperations: authorizedOperations(access, 'group', group.groupId) }
          : {}),
      })),
    };
  });
}

function codeFor(errorCode: number, version: number): number {
  return version < notFoundVersion && errorCode === errorCodes.GROUP_ID_NOT_FOUND ? errorCodes.NONE : errorCode;
}

function listGroupsApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 5],
    costBytes,
    needs: listGroupsRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.listGroups, options, async ({ statesFilter, typesFilter }, _, caller) => {
    const listed = await deps.calls.listGroups({ states: [...statesFilter], types: [...typesFilter] }, caller);
    return {
      errorCode: listed.errorCode,
      groups: listed.groups.map(({ groupId, protocolType, state, type }) => {
        return { groupId, protocolType, groupState: state, groupType: type.toLowerCase() };
      }),
    };
  });
}

function deleteGroupsApi(deps: KafkaDependencies): KafkaApi {
  const options = {
    versions: [0, 3],
    costBytes,
    needs: deleteGroupsRule.needs,
    onError: unexpected(deps.logger),
  } as const;
  return simpleApi(apis.deleteGroups, options, async ({ groupsNames }, _, caller) => {
    const deleted = await deps.calls.deleteGroups({ groupIds: [...groupsNames] }, caller);
    return {
      results: deleted.groups.map(({ groupId, errorCode, errorMessage }) => {
        return { groupId, errorCode, errorMessage: orNull(errorMessage) };
      }),
    };
  });
}
