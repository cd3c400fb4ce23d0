import { apis } from '@naru/kafka-protocol';
import { groupMethods, type groups } from '@naru/rpc';
import { wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { withAdmittedHints } from '../limits/group-growth.ts';
import { smallCost } from '../limits/request-costs.ts';
import { ofMembership } from '../response-source.ts';
import { type GroupDependencies, wireError } from './group-dependencies.ts';

export const heartbeatWaitMsMax = 60_000;
const reportLengthMax = 65_536;

/** A report serves only monitoring, so one that is too long must not end the membership. */
export function reportIn({ report }: { readonly report?: string | undefined }): string | undefined {
  return report !== undefined && report.length <= reportLengthMax ? report : undefined;
}

export const heartbeatApi = defineApi(groupMethods.heartbeat, {
  cost: smallCost,
  source: ofMembership,
  rule: wholeRequest(
    [need('read', 'group')],
    ({ groupId }) => ({ group: groupId }),
    ({ error, message }) => wireError(error, message),
  ),
  handle: (deps, request, caller) =>
    heartbeat(deps.groups, withAdmittedHints(deps, request.groupId, { ...request, report: reportIn(request) }, caller)),
  audit: 'none',
}).withKafka(apis.heartbeat, [0, 4], async (request, { call }) => {
  const { errorCode } = await call({
    ...request,
    groupInstanceId: request.groupInstanceId ?? '',
    maxWaitMs: 0,
  });
  return { errorCode };
});

/**
 * Heartbeat: extends the member's session and reports whether the group is rebalancing. The response may be delayed
 * until a rebalance starts.
 */
async function heartbeat(deps: GroupDependencies, request: groups.HeartbeatRequest): Promise<groups.HeartbeatResponse> {
  const { groupId, memberId, groupInstanceId: instanceId, generationId: generation, maxWaitMs } = request;
  const claim = { memberId, instanceId, generation, report: request.report };
  const error = await deps.coordinator.heartbeat(groupId, claim, Math.min(maxWaitMs, heartbeatWaitMsMax));
  return wireError(error);
}
