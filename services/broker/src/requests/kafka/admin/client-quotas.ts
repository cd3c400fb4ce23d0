import { apis } from '@naru/kafka-protocol';
import { alterClientQuotasRule, describeClientQuotasRule } from '../../admin/client-quotas.ts';
import { type KafkaApi, simpleApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { unexpected } from '../unexpected-error.ts';
import { orNull } from '../wire-values.ts';

/** DescribeClientQuotas and AlterClientQuotas 0–1 (KIP-546). */
export function clientQuotaApis(deps: KafkaDependencies): readonly KafkaApi[] {
  const options = { versions: [0, 1], onError: unexpected(deps.logger) } as const;
  const describe = { ...options, needs: describeClientQuotasRule.needs };
  const alter = { ...options, needs: alterClientQuotasRule.needs };
  return [
    simpleApi(apis.describeClientQuotas, describe, async ({ components, strict }, _, caller) => {
      const filters = components.map(({ entityType, matchType, match }) => {
        return { type: entityType, match: matchType, name: match ?? '' };
      });
      const { errorCode, errorMessage, quotas } = await deps.calls.describeClientQuotas({ filters, strict }, caller);
      if (errorCode !== 0) return { errorCode, errorMessage, entries: null };
      return {
        errorCode,
        entries: quotas.map(({ entity, limits }) => ({
          entity: entity.map(({ type, name }) => ({ entityType: type, entityName: name ?? null })),
          values: Object.entries(limits).map(([key, value]) => ({ key, value })),
        })),
      };
    }),
    simpleApi(apis.alterClientQuotas, alter, async ({ entries, validateOnly }, _, caller) => {
      const alterations = entries.map(({ entity, ops }) => ({
        entity: entity.map(({ entityType, entityName }) => ({ type: entityType, name: entityName ?? undefined })),
        operations: ops.map(({ key, value, remove }) => ({ key, value, remove })),
      }));
      const { results } = await deps.calls.alterClientQuotas({ alterations, validateOnly }, caller);
      return {
        entries: results.map(({ errorCode, errorMessage }, i) => {
          return { entity: entries[i]?.entity ?? [], errorCode, errorMessage: orNull(errorMessage) };
        }),
      };
    }),
  ];
}
