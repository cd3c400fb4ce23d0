import { errorCodes } from '@naru/kafka-protocol';
import { conditionCatalog } from '@naru/observability';
import { type broker, brokerMethods } from '@naru/rpc';
import { Access, theCluster } from '../authorization/access.ts';
import { errorFields, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { largeCost } from '../limits/request-costs.ts';
import type { RequestDependencies } from '../request-dependencies.ts';

export const describeConditionsApi = defineApi(brokerMethods.describeConditions, {
  cost: largeCost,
  rule: wholeRequest(
    [need('describe', 'cluster')],
    () => theCluster,
    (refusal) => ({ ...errorFields(refusal), nodes: [], timeMs: 0 }),
  ),
  handle: (deps, request, caller) => describeConditions(deps, request, new Access(deps.authorizer, caller)),
  audit: 'none',
});

/** The response includes the coordinators, which a client often cannot reach. */
async function describeConditions(
  {
    describe: { brokerId },
    admin: { publisher },
    health: { conditions, coordinators, hostClock },
  }: RequestDependencies,
  { movesOnly }: broker.DescribeConditionsRequest,
  access: Access,
): Promise<broker.DescribeConditionsResponse> {
  const others = (movesOnly ? [] : await coordinators.ask()).flatMap(({ status }) =>
    status === undefined ? [] : { kind: 'coordinator', id: status.nodeId, conditions: status.health?.conditions ?? [] },
  );
  let own = conditions.report((name) => !movesOnly || conditionCatalog.get(name)?.delaysMoves === true);
  // The text of a condition may name any topic.
  if (own.length > 0 && [...publisher.image.topics.keys()].some((name) => !access.allows('describe', 'topic', name))) {
    own = own.map((each) => ({ ...each, text: `${each.name} (the details require Describe on all topics)` }));
  }
  const nodes = [{ kind: 'broker', id: brokerId, conditions: own }, ...others];
  return { errorCode: errorCodes.NONE, errorMessage: '', nodes, timeMs: Math.round(hostClock.wallMs()) };
}
