import { apis, errorCodes } from '@naru/kafka-protocol';
import { brokerMethods, controllerMethods, type quotas } from '@naru/rpc';
import type { Controller } from '../../controller/controller.ts';
import { planAlterClientQuota } from '../../controller/core/client-quota-change.ts';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import type { ControllerCall } from '../../controller/forwarder.ts';
import { type ClientQuota, type QuotaEntity, quotaEntityTypes } from '../../metadata/client-quota.ts';
import type { MetadataPublisher } from '../../metadata/metadata-publisher.ts';
import { theCluster } from '../authorization/access.ts';
import { errorFields, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { orNull } from '../kafka/wire-values.ts';
import { admitSettings } from '../limits/growth.ts';
import { largeCost } from '../limits/request-costs.ts';
import {
  type AdminDependencies,
  asController,
  awaitVisibleBriefly,
  changeEach,
  controllerTimeout,
  deadlineOf,
} from './admin-dependencies.ts';

export const describeClientQuotasApi = defineApi(brokerMethods.describeClientQuotas, {
  cost: largeCost,
  rule: wholeRequest(
    [need('describe-configs', 'cluster')],
    () => theCluster,
    (refusal) => ({ ...errorFields(refusal), quotas: [] }),
  ),
  handle: ({ admin }, request) => describeClientQuotas(admin, request),
  audit: 'none',
}).withKafka(apis.describeClientQuotas, [0, 1], async ({ components, strict }, { call }) => {
  const filters = components.map(({ entityType, matchType, match }) => {
    return { type: entityType, match: matchType, name: match ?? '' };
  });
  const { errorCode, errorMessage, quotas } = await call({ filters, strict });
  if (errorCode === errorCodes.INVALID_REQUEST && filters.some(({ type }) => type !== '' && !isEntityType(type))) {
    return { errorCode: errorCodes.UNSUPPORTED_VERSION, errorMessage, entries: null };
  }
  if (errorCode !== 0) return { errorCode, errorMessage, entries: null };
  if (components.some(({ matchType, match }) => matchType === quotaMatches.exact && match === null)) {
    return { ...errorFields(refuse('INVALID_REQUEST', 'A filter for an exact match needs a name.')), entries: null };
  }
  return {
    errorCode,
    entries: quotas.map(({ entity, limits }) => ({
      entity: entity.map(({ type, name }) => ({ entityType: type, entityName: name ?? null })),
      values: Object.entries(limits).map(([key, value]) => ({ key, value })),
    })),
  };
});

const alterCall: ControllerCall<quotas.AlterClientQuotasRequest, quotas.AlterClientQuotasResponse> = {
  method: controllerMethods.alterClientQuotas,
  answer: alterClientQuotasAtController,
  isNotController: ({ results }) => results.some(({ errorCode }) => errorCode === errorCodes.NOT_CONTROLLER),
};

export const alterClientQuotasApi = defineApi(brokerMethods.alterClientQuotas, {
  cost: largeCost,
  rule: wholeRequest(
    [need('alter-configs', 'cluster')],
    () => theCluster,
    (refusal, { alterations }) => ({ results: alterations.map(() => errorFields(refusal)) }),
  ),
  admit: admitSettings(({ alterations }) =>
    alterations.filter(({ operations }) => operations.some(({ remove }) => !remove)),
  ),
  handle: ({ admin }, request) => alterClientQuotas(admin, request),
  atController: alterCall,
  audit: ({ alterations }, { results }) =>
    alterations.map(({ entity, operations }, i) => ({ entity, operations, errorCode: results[i]?.errorCode })),
}).withKafka(apis.alterClientQuotas, [0, 1], async ({ entries, validateOnly }, { call }) => {
  const alterations = entries.map(({ entity, ops }) => ({
    entity: entity.map(({ entityType, entityName }) => ({ type: entityType, name: entityName ?? undefined })),
    operations: ops.map(({ key, value, remove }) => ({ key, value, remove })),
  }));
  const { results } = await call({ alterations, validateOnly });
  return {
    entries: results.map(({ errorCode, errorMessage }, i) => {
      return { entity: entries[i]?.entity ?? [], errorCode, errorMessage: orNull(errorMessage) };
    }),
  };
});

const timeoutMs = 30_000;
/** Maximum number of alterations in one request. Each alteration is committed separately. */
const alterationsMax = 1_000;

/** Values of `QuotaFilter.match`. */
const quotaMatches = { exact: 0, default: 1, any: 2 } as const;

/** Lists the quotas whose entities match all filters, as this broker applies them (KIP-546). */
function describeClientQuotas(
  { publisher }: { readonly publisher: MetadataPublisher },
  { filters, strict }: quotas.DescribeClientQuotasRequest,
): quotas.DescribeClientQuotasResponse {
  const problem = problemIn(filters);
  if (problem !== undefined) return { errorCode: errorCodes.INVALID_REQUEST, errorMessage: problem, quotas: [] };
  const found = [...publisher.image.clientQuotas.values()].filter(({ entity }) => {
    return (
      (!strict || Object.keys(entity).length === filters.length) && filters.every((filter) => matches(entity, filter))
    );
  });
  return { errorCode: errorCodes.NONE, errorMessage: '', quotas: found.map(toWire) };
}

function isEntityType(type: string): boolean {
  return quotaEntityTypes.some((known) => known === type);
}

function problemIn(filters: readonly quotas.QuotaFilter[]): string | undefined {
  const types = filters.map(({ type }) => type);
  const unknown = types.find((type) => !isEntityType(type));
  if (unknown !== undefined) return `Quotas apply to ${quotaEntityTypes.join(', ')}, not to '${unknown}'.`;
  if (new Set(types).size < types.length) return 'Two filters have the same type.';
  if (types.length > 1 && types.includes('ip')) return 'A quota for an address cannot also name a user or client id.';
  const isKnown = filters.every(({ match }) => (Object.values(quotaMatches) as readonly number[]).includes(match));
  return isKnown ? undefined : 'A filter has an unknown kind of match.';
}

function matches(entity: QuotaEntity, { type, match, name }: quotas.QuotaFilter): boolean {
  const found = entity[type as keyof QuotaEntity];
  if (found === undefined) return false;
  if (match === quotaMatches.any) return true;
  return match === quotaMatches.default ? found === null : found === name;
}

function toWire({ entity, limits }: ClientQuota): quotas.ClientQuotas {
  const parts = quotaEntityTypes.filter((type) => type in entity);
  return {
    entity: parts.map((type) => ({ type, name: entity[type] ?? undefined })),
    limits: Object.fromEntries(limits),
  };
}

/** Changes the quotas of each entity independently. Responds when this broker applies them. */
export async function alterClientQuotas(
  deps: AdminDependencies,
  request: quotas.AlterClientQuotasRequest,
): Promise<quotas.AlterClientQuotasResponse> {
  const deadlineMs = deadlineOf(deps.clock, timeoutMs);
  const forwarded = await deps.forwarder.forward(alterCall, request, deadlineMs);
  if (!forwarded.ok) return { results: request.alterations.map(() => resultOf(controllerTimeout)) };
  const { results } = forwarded.response;
  if (!request.validateOnly && results.some(({ errorCode }) => errorCode === errorCodes.NONE)) {
    const done = request.alterations.filter((_, i) => results[i]?.errorCode === errorCodes.NONE);
    await awaitVisibleBriefly(deps, deadlineMs, (image) =>
      done.every((alteration) => {
        const planned = planAlterClientQuota(image, toAlteration(alteration), { controllerEpochVersion: -1 });
        return planned.ok && planned.multis.length === 0;
      }),
    );
  }
  return forwarded.response;
}

/** Runs on the controller. */
async function alterClientQuotasAtController(
  controller: Controller,
  { alterations, validateOnly }: quotas.AlterClientQuotasRequest,
): Promise<quotas.AlterClientQuotasResponse> {
  const results = await changeEach(alterations, async (alteration, i) => {
    if (i >= alterationsMax) {
      const message = `One request can change the quotas of at most ${alterationsMax} entities.`;
      return resultOf(refuse('INVALID_REQUEST', message));
    }
    const done = await asController<{ readonly ok: true }>(controller, (term) =>
      term.change(({ image }, guard) => planAlterClientQuota(image, toAlteration(alteration), guard), { validateOnly }),
    );
    return resultOf(done);
  });
  return { results };
}

function toAlteration({ entity, operations }: quotas.QuotaAlteration): Parameters<typeof planAlterClientQuota>[1] {
  return { entity: entity.map(({ type, name }) => ({ type, name: name ?? null })), ops: operations };
}

function resultOf(result: { readonly ok: true } | Refusal): quotas.QuotaResult {
  if (result.ok) return { errorCode: errorCodes.NONE, errorMessage: '' };
  return { errorCode: errorCodes[result.error], errorMessage: result.message };
}
