import { groupMethods, type groups } from '@naru/rpc';
import { errorOf } from '../../groups/coordinator/group-shard.ts';
import { Access } from '../authorization/access.ts';
import { errorFields, type Rule, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi, type Handler } from '../define-api.ts';
import { largeCost } from '../limits/request-costs.ts';
import { ofGroup } from '../response-source.ts';
import { noError, wireError } from './group-dependencies.ts';

type Request = groups.GroupLossesRequest;
type Response = groups.GroupLossesResponse;

export const listGroupLossesApi = defineApi(groupMethods.listGroupLosses, {
  cost: largeCost,
  source: ofGroup,
  rule: onGroup('describe'),
  handle: handlerOf('list'),
  audit: 'none',
});

export const clearGroupLossesApi = defineApi(groupMethods.clearGroupLosses, {
  cost: largeCost,
  source: ofGroup,
  rule: onGroup('read'),
  handle: handlerOf('clear'),
  audit: ({ groupId: group }, { errorCode }) => [{ group, errorCode }],
});

function onGroup(operation: 'describe' | 'read'): Rule<Request, Response> {
  return wholeRequest(
    [need(operation, 'group')],
    ({ groupId }) => ({ group: groupId }),
    (refusal) => ({ ...errorFields(refusal), losses: [] }),
  );
}

/** A client neither sees nor clears the losses in topics that it may not describe. */
function handlerOf(action: 'list' | 'clear'): Handler<Request, Response, never> {
  return async ({ groups: { coordinator }, authorizer }, { groupId }, caller) => {
    const found = coordinator.shardFor(groupId);
    if (!found.ok) return { ...wireError(found.error), losses: [] };
    const access = new Access(authorizer, caller);
    const ofShard = coordinator.losses.of(found.shard);
    const own = ofShard.ofGroup(groupId).filter(({ topic }) => access.allows('describe', 'topic', topic));
    const outcome = action === 'clear' ? await ofShard.clear(own) : 'committed';
    if (outcome !== 'committed') return { ...wireError(errorOf[outcome]), losses: [] };
    const losses = own.map(({ topic, partition, lost, lostMs, discarded, discardedMs }) => {
      return { topic, partition, lost, discarded, timeMs: Math.max(lostMs, discardedMs) };
    });
    return { ...noError, losses };
  };
}
