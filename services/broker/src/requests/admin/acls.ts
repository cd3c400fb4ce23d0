import { CoordinatorError } from '@naru/coordinator-client';
import { aclFromKafka, aclToKafka, apis, errorCodes, filterFromKafka, type ResponseOf } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import { groupBy } from '@naru/runtime';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import { type AclEntry, patternKey, type ResourceAcls, sameEntry } from '../../metadata/acl.ts';
import type { AclChange, AclPlan, WrittenAcls } from '../../metadata/acl-writer.ts';
import { upgradeFor } from '../../metadata/features.ts';
import { MetadataTimeoutError } from '../../metadata/metadata-publisher.ts';
import type { SharedMap } from '../../metadata/shared-map.ts';
import { theCluster } from '../authorization/access.ts';
import { errorFields, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { defaultTimeout, orNull, outcomeOf } from '../kafka/wire-values.ts';
import { admitSettings } from '../limits/growth.ts';
import { largeCost } from '../limits/request-costs.ts';
import { type AclBinding, AclFilter, parseAcl, toWire } from './acl-values.ts';
import { type AclDependencies, deadlineOf } from './admin-dependencies.ts';

/** Shorter than the request timeout of clients, so that the response can name the brokers that are lagging. */
const timeoutMaxMs = 20_000;

/** Tools interpret this error as "there are no ACLs to show". */
const securityDisabled = {
  errorCode: errorCodes.SECURITY_DISABLED,
  errorMessage: 'No authorizer is configured: all operations are allowed.',
} as const;

const done = { errorCode: errorCodes.NONE, errorMessage: '' } as const;

export const describeAclsApi = defineApi(brokerMethods.describeAcls, {
  cost: largeCost,
  rule: wholeRequest(
    [need('describe', 'cluster')],
    () => theCluster,
    (refusal) => ({ ...errorFields(refusal), acls: [] }),
  ),
  handle: ({ acls }, request) => describeAcls(acls, request),
  audit: 'none',
}).withKafka(apis.describeAcls, [0, 3], async (filter, { call }) => {
  const { errorCode, errorMessage, acls } = await call({ filter: filterFromKafka(filter) });
  return { errorCode, errorMessage: orNull(errorMessage), resources: byResource(acls) };
});

export const createAclsApi = defineApi(brokerMethods.createAcls, {
  cost: largeCost,
  rule: wholeRequest(
    [need('alter', 'cluster')],
    () => theCluster,
    (refusal, { acls }) => ({ results: acls.map(() => errorFields(refusal)) }),
  ),
  admit: admitSettings(({ acls }) => acls),
  handle: ({ acls }, request) => createAcls(acls, request),
  audit: ({ acls }, { results }) => acls.map((acl, i) => ({ acl, errorCode: results[i]?.errorCode })),
}).withKafka(apis.createAcls, [0, 3], async ({ creations }, { call }) => {
  const acls = creations.map((one) => aclFromKafka({ ...one, patternType: one.resourcePatternType }));
  const { results } = await call({ acls, timeoutMs: defaultTimeout });
  return { results: results.map(outcomeOf) };
});

export const deleteAclsApi = defineApi(brokerMethods.deleteAcls, {
  cost: largeCost,
  rule: wholeRequest(
    [need('alter', 'cluster')],
    () => theCluster,
    (refusal, { filters }) => ({ results: filters.map(() => ({ ...errorFields(refusal), acls: [] })) }),
  ),
  handle: ({ acls }, request) => deleteAcls(acls, request),
  audit: (_, { results }) => results.flatMap(({ acls, errorCode }) => acls.map((acl) => ({ acl, errorCode }))),
}).withKafka(apis.deleteAcls, [0, 3], async (request, { call }) => {
  const filters = request.filters.map(filterFromKafka);
  const { results } = await call({ filters, timeoutMs: defaultTimeout });
  return {
    filterResults: results.map((result) => ({
      ...outcomeOf(result),
      matchingAcls: result.acls.map((acl) => ({ errorCode: 0, errorMessage: null, ...aclToKafka(acl) })),
    })),
  };
});

/** `deps` is undefined if there is no authorizer, here and in the other ACL requests. */
function describeAcls(
  deps: AclDependencies | undefined,
  { filter }: broker.DescribeAclsRequest,
): broker.DescribeAclsResponse {
  if (deps === undefined) return { ...securityDisabled, acls: [] };
  const wanted = new AclFilter(filter ?? {});
  if (wanted.problem !== undefined) return { ...errorFields(refuse('INVALID_REQUEST', wanted.problem)), acls: [] };
  const found = [...deps.publisher.image.acls.values()].flatMap((acls) =>
    wanted.entriesOf(acls).map((entry) => toWire(acls.pattern, entry)),
  );
  return { ...done, acls: found };
}

/** Creates ACLs. Creating an existing ACL succeeds, as in Kafka. */
export async function createAcls(
  deps: AclDependencies | undefined,
  request: broker.CreateAclsRequest,
): Promise<broker.CreateAclsResponse> {
  if (deps === undefined) return { results: request.acls.map(() => securityDisabled) };
  const parsed = request.acls.map((acl) => {
    const one = parseAcl(acl);
    // An older broker would ignore the ACL, even if it is a Deny.
    const upgrade = one.ok && acl.host.includes('/') && upgradeFor(deps.publisher.image.brokers, 'acl_ranges');
    return upgrade ? refuse('UNSUPPORTED_VERSION', `An ACL for a range of addresses needs ${upgrade}.`) : one;
  });
  const bindings = parsed.flatMap((one) => (one.ok ? [one.binding] : []));
  if (bindings.length === 0) return { results: parsed.map((one) => (one.ok ? done : errorFields(one))) };
  const changed = await change(deps, (acls) => additions(acls, bindings), request.timeoutMs);
  return {
    results: parsed.map((one) => {
      if (!one.ok) return errorFields(one);
      if (!changed.ok) return errorFields(changed);
      // An Allow may take effect late, but a Deny must be in force when the response is sent.
      const isLate = changed.lagging.length > 0 && one.binding.entry.permission === 'deny';
      return isLate ? errorFields(refuse('REQUEST_TIMED_OUT', `The ACL was created, but ${lateText(changed)}`)) : done;
    }),
  };
}

function additions(acls: SharedMap<ResourceAcls>, bindings: readonly AclBinding[]): readonly AclChange[] {
  const changes = new Map<string, AclChange & { entries: AclEntry[] }>();
  for (const { pattern, entry } of bindings) {
    const key = patternKey(pattern);
    const before = acls.get(key);
    const change = changes.get(key) ?? { pattern, before, entries: [...(before?.entries ?? [])] };
    if (change.entries.some((one) => sameEntry(one, entry))) continue;
    change.entries.push(entry);
    changes.set(key, change);
  }
  return [...changes.values()];
}

/** Deletes ACLs. Responds when no live broker applies them any longer, or reports the brokers that still might. */
async function deleteAcls(
  deps: AclDependencies | undefined,
  request: broker.DeleteAclsRequest,
): Promise<broker.DeleteAclsResponse> {
  if (deps === undefined) return { results: request.filters.map(() => ({ ...securityDisabled, acls: [] })) };
  const filters = request.filters.map((filter) => new AclFilter(filter));
  const valid = filters.filter(({ problem }) => problem === undefined);
  const changed = await change(deps, (acls) => removals(acls, valid), request.timeoutMs);
  return {
    results: filters.map((filter) => {
      if (filter.problem !== undefined) return { ...errorFields(refuse('INVALID_REQUEST', filter.problem)), acls: [] };
      if (!changed.ok) return { ...errorFields(changed), acls: [] };
      const acls = deletedBy(filter, changed.changes);
      if (changed.lagging.length === 0) return { ...done, acls };
      const message = `${acls.length} ACLs were deleted, but ${lateText(changed)}`;
      return { ...errorFields(refuse('REQUEST_TIMED_OUT', message)), acls };
    }),
  };
}

function removals(acls: SharedMap<ResourceAcls>, filters: readonly AclFilter[]): readonly AclChange[] {
  const changes: AclChange[] = [];
  for (const before of acls.values()) {
    const removed = new Set(filters.flatMap((filter) => filter.entriesOf(before)));
    if (removed.size === 0) continue;
    const entries = (before.entries ?? []).filter((entry) => !removed.has(entry));
    changes.push({ pattern: before.pattern, before, entries });
  }
  return changes;
}

/** An ACL that matches several filters appears in the result of each filter. */
function deletedBy(filter: AclFilter, changes: readonly AclChange[]): broker.Acl[] {
  const deleted = new Map<string, broker.Acl>();
  for (const { before } of changes) {
    if (before === undefined) continue;
    for (const entry of filter.entriesOf(before)) {
      const acl = toWire(before.pattern, entry);
      deleted.set(JSON.stringify(acl), acl);
    }
  }
  return [...deleted.values()];
}

type Changed = { readonly ok: true; readonly lagging: readonly number[] } & WrittenAcls;

/** Applies a change and waits for the live brokers. `lagging` lists the brokers that did not confirm it in time. */
async function change(deps: AclDependencies, plan: AclPlan, timeoutMs: number): Promise<Changed | Refusal> {
  const deadlineMs = deadlineOf(deps.clock, timeoutMs > 0 ? Math.min(timeoutMs, timeoutMaxMs) : timeoutMaxMs);
  try {
    const written = await deps.writer.write(plan, deadlineMs);
    return { ok: true, ...written, lagging: await deps.brokers.behind(written.zxid, deadlineMs) };
  } catch (error) {
    if (error instanceof MetadataTimeoutError) return refuse('REQUEST_TIMED_OUT', `${error.message}.`);
    if (!(error instanceof CoordinatorError)) throw error;
    return refuse('POLICY_VIOLATION', `The coordinators rejected the change: ${error.message}.`);
  }
}

function lateText({ lagging }: Changed): string {
  const [who, verb] = lagging.length === 1 ? ['broker', 'has'] : ['brokers', 'have'];
  return `${who} ${lagging.join(', ')} ${verb} not confirmed it and may still apply the previous ACLs.`;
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
