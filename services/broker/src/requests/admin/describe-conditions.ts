import { errorCodes } from '@naru/kafka-protocol';
import { conditionCatalog, type ReportedCondition } from '@naru/observability';
import { type broker, brokerMethods } from '@naru/rpc';
import { Access, theCluster } from '../authorization/access.ts';
import { errorFields, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { largeCost } from '../limits/request-costs.ts';
import type { RequestDependencies } from '../request-dependencies.ts';
import { ofBroker } from '../response-source.ts';

const namedGroupsMax = 20;

export const describeConditionsApi = defineApi(brokerMethods.describeConditions, {
  cost: largeCost,
  source: ofBroker,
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
  const reported = conditions.report((name) => !movesOnly || conditionCatalog.get(name)?.delaysMoves === true);
  // The text of a condition may name any topic.
  const hidesTexts =
    reported.length > 0 && [...publisher.image.topics.keys()].some((name) => !access.allows('describe', 'topic', name));
  const own = reported.map(({ name, severity, text, groups }) => {
    const general = hidesTexts ? `${name} (the details require Describe on all topics)` : text;
    return { name, severity, text: textOfGroups(groups, access) ?? general };
  });
  const nodes = [{ kind: 'broker', id: brokerId, conditions: own }, ...others];
  return {
    errorCode: errorCodes.NONE,
    errorMessage: '',
    nodes,
    timeMs: Math.round(hostClock.wallMs()),
    timeZoneData: process.versions.tz,
  };
}

/** Returns undefined if the client may see none of the groups. */
function textOfGroups(groups: ReportedCondition['groups'] = [], access: Access): string | undefined {
  const texts = groups
    .filter(
      ({ group, topic }) => access.allows('describe', 'group', group) && access.allows('describe', 'topic', topic),
    )
    .slice(0, namedGroupsMax)
    .map(({ text }) => text);
  if (texts.length === 0) return undefined;
  return [...texts, ...(groups.length > texts.length ? [`and ${groups.length - texts.length} more`] : [])].join('; ');
}
