import { aclFromKafka, aclToKafka, apis, filterFromKafka, type ResponseOf } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import { createAclsRule, deleteAclsRule, describeAclsRule } from '../../admin/acls.ts';
import { type KafkaApi, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';
import { orNull } from '../wire-values.ts';

/** The requests have no timeout, so the broker's default is used. */
const timeoutMs = 0;

/** DescribeAcls, CreateAcls, DeleteAcls 0–3. */
export function aclApis(deps: KafkaDependencies): readonly KafkaApi[] {
  const options = { versions: [0, 3], onError: unexpected(deps.logger) } as const;
  return [
    simpleApi(apis.describeAcls, { ...options, needs: describeAclsRule.needs }, async (filter, _, caller) => {
      const { errorCode, errorMessage, acls } = await deps.calls.describeAcls(
        { filter: filterFromKafka(filter) },
        caller,
      );
      return { errorCode, errorMessage: orNull(errorMessage), resources: byResource(acls) };
    }),
    simpleApi(apis.createAcls, { ...options, needs: createAclsRule.needs }, async ({ creations }, _, caller) => {
      const acls = creations.map((one) => aclFromKafka({ ...one, patternType: one.resourcePatternType }));
      const { results } = await deps.calls.createAcls({ acls, timeoutMs }, caller);
      return { results: results.map(resultOf) };
    }),
    simpleApi(apis.deleteAcls, { ...options, needs: deleteAclsRule.needs }, async (request, _, caller) => {
      const filters = request.filters.map(filterFromKafka);
      const { results } = await deps.calls.deleteAcls({ filters, timeoutMs }, caller);
      return {
        filterResults: results.map((result) => ({
          ...resultOf(result),
          matchingAcls: result.acls.map((acl) => ({ errorCode: 0, errorMessage: null, ...aclToKafka(acl) })),
        })),
      };
    }),
  ];
}

function resultOf({ errorCode, errorMessage }: broker.AclResult): { errorCode: number; errorMessage: string | null } {
  return { errorCode, errorMessage: orNull(errorMessage) };
}

function byResource(acls: readonly broker.Acl[]): ResponseOf<typeof apis.describeAcls>['resources'] {
  const groups = groupBy(acls.map(aclToKafka), ({ resourceType, patternType, resourceName }) =>
    [resourceType, patternType, resourceName].join(':'),
  );
  return Array.from(groups.values(), (group) => {
    const { resourceType, patternType, resourceName } = group[0] as (typeof group)[number];
    return { resourceType, patternType, resourceName, acls: group };
  });
}
