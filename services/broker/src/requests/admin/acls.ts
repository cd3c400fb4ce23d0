import { CoordinatorError } from '@naru/coordinator-client';
import { aclFromKafka, aclToKafka, apis, errorCodes, filterFromKafka, type ResponseOf } from '@naru/kafka-protocol';
import { type broker, brokerMethods } from '@naru/rpc';
import type { Steps, TurnScheduler } from '@naru/runtime';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import { entryKey, patternKey, type ResourceAcls } from '../../metadata/acl.ts';
import type { AclChange, AclPlan, WrittenAcls } from '../../metadata/acl-writer.ts';
import { MetadataTimeoutError } from '../../metadata/metadata-publisher.ts';
import { SharedMap } from '../../metadata/shared-map.ts';
import { theCluster } from '../authorization/access.ts';
import { errorFields, wholeRequest } from '../authorization/acl-rule.ts';
import { need } from '../authorization/required-acls.ts';
import { defineApi } from '../define-api.ts';
import { defaultTimeout, orNull, outcomeOf } from '../kafka/wire-values.ts';
import { admitSettings } from '../limits/growth.ts';
import { largeCost } from '../limits/request-costs.ts';
import { AclFilters, type FilterNode } from './acl-filters.ts';
import { type AclBinding, filterRefusal, parseNewAcl, toWire } from './acl-values.ts';
import { type AclDependencies, deadlineOf } from './admin-dependencies.ts';

/** Shorter than the request timeout of clients, so that the response can name the brokers that are lagging. */
const timeoutMaxMs = 20_000;

/** About as many as fit into the largest response that clients accept. */
const repeatedAclsMax = 4_000_000;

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
  handle: ({ acls, scheduler }, request) => describeAcls(acls, request, scheduler),
  audit: 'none',
}).withKafka(apis.describeAcls, [0, 3], async (filter, { call, deps }) => {
  const { errorCode, errorMessage, acls } = await call({ filter: filterFromKafka(filter) });
  return { errorCode, errorMessage: orNull(errorMessage), resources: await deps.scheduler.run(byResource(acls)) };
});

export const createAclsApi = defineApi(brokerMethods.createAcls, {
  cost: largeCost,
  rule: wholeRequest(
    [need('alter', 'cluster')],
    () => theCluster,
    (refusal, { acls }) => ({ results: acls.map(() => errorFields(refusal)) }),
  ),
  admit: admitSettings(({ acls }) => acls),
  handle: ({ acls, scheduler }, request) => createAcls(acls, request, scheduler),
  audit: ({ acls }, { results }) => acls.map((acl, i) => ({ acl, errorCode: results[i]?.errorCode })),
}).withKafka(apis.createAcls, [0, 3], async ({ creations }, { call, deps }) => {
  const acls = await deps.scheduler.collect(creations, (one) =>
    aclFromKafka({ ...one, patternType: one.resourcePatternType }),
  );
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
  handle: ({ acls, scheduler }, request) => deleteAcls(acls, request, scheduler),
  *audit(_, { results }) {
    for (const { acls, errorCode } of results) for (const acl of acls) yield { acl, errorCode };
  },
}).withKafka(apis.deleteAcls, [0, 3], async (request, { call, deps }) => {
  const filters = await deps.scheduler.collect(request.filters, filterFromKafka);
  const { results } = await call({ filters, timeoutMs: defaultTimeout });
  return { filterResults: await deps.scheduler.run(kafkaResults(results)) };
});

/** `deps` is undefined if there is no authorizer, here and in the other ACL requests. */
async function describeAcls(
  deps: AclDependencies | undefined,
  { filter = {} }: broker.DescribeAclsRequest,
  scheduler: TurnScheduler,
): Promise<broker.DescribeAclsResponse> {
  if (deps === undefined) return { ...securityDisabled, acls: [] };
  const refusal = filterRefusal(filter);
  if (refusal !== undefined) return { ...errorFields(refusal), acls: [] };
  const filters = new AclFilters();
  filters.add(filter);
  const found: broker.Acl[] = [];
  await scheduler.each(candidatesOf(filters, deps.publisher.image.acls), ({ pattern, entry }) => {
    if (filters.matches(pattern, entry)) found.push(toWire(pattern, entry));
  });
  return { ...done, acls: found };
}

function* candidatesOf(filters: AclFilters, acls: SharedMap<ResourceAcls>): Iterable<AclBinding> {
  for (const key of filters.keysIn(acls)) {
    const found = acls.get(key);
    if (found?.entries !== undefined) for (const entry of found.entries) yield { pattern: found.pattern, entry };
  }
}

/** Creates ACLs. Creating an existing ACL succeeds, as in Kafka. */
export async function createAcls(
  deps: AclDependencies | undefined,
  request: broker.CreateAclsRequest,
  scheduler: TurnScheduler,
): Promise<broker.CreateAclsResponse> {
  if (deps === undefined) return { results: request.acls.map(() => securityDisabled) };
  const parsed = await scheduler.collect(request.acls, (acl) => parseNewAcl(acl, deps.publisher.image.users));
  const bindings = parsed.flatMap((one) => (one.ok ? [one.binding] : []));
  if (bindings.length === 0) return { results: parsed.map((one) => (one.ok ? done : errorFields(one))) };
  const changed = await change(deps, await scheduler.run(additions(bindings)), request.timeoutMs);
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

function* additions(bindings: readonly AclBinding[]): Steps<AclPlan> {
  const wanted = new Map<string, AclBinding[]>();
  const hasDeny = bindings.some(({ entry }) => entry.permission === 'deny');
  for (const binding of bindings) {
    const key = patternKey(binding.pattern);
    if (!wanted.get(key)?.push(binding)) wanted.set(key, [binding]);
    yield;
  }
  return {
    // A large request takes several writes, and an Allow must not overtake an earlier Deny.
    keysIn: () => (hasDeny ? wanted.keys() : SharedMap.byShard(wanted.keys())),
    changeOf(key, before) {
      const existing = before?.entries ?? [];
      const seen = new Set(existing.map(entryKey));
      const added = wanted.get(key)?.filter(({ entry }) => seen.size < seen.add(entryKey(entry)).size) ?? [];
      return (
        added[0] && { pattern: added[0].pattern, before, entries: existing.concat(added.map(({ entry }) => entry)) }
      );
    },
  };
}

/** Deletes ACLs. Responds when no live broker applies them any longer, or reports the brokers that still might. */
async function deleteAcls(
  deps: AclDependencies | undefined,
  request: broker.DeleteAclsRequest,
  scheduler: TurnScheduler,
): Promise<broker.DeleteAclsResponse> {
  if (deps === undefined) return { results: request.filters.map(() => ({ ...securityDisabled, acls: [] })) };
  const filters = new AclFilters();
  const parsed = await scheduler.collect(request.filters, (filter) => filterRefusal(filter) ?? filters.add(filter));
  const refusal = parsed.length > 1 && (await scheduler.run(overlapRefusal(filters, deps.publisher.image.acls)));
  const changed = refusal || (await change(deps, removals(filters), request.timeoutMs));
  const deleted = await scheduler.run(deletedBy(filters, changed.ok ? changed.changes : []));
  return {
    results: await scheduler.collect(parsed, (filter) => {
      if ('error' in filter) return { ...errorFields(filter), acls: [] };
      if (!changed.ok) return { ...errorFields(changed), acls: [] };
      const acls = deleted.get(filter) ?? [];
      if (changed.lagging.length === 0) return { ...done, acls };
      const message = `${acls.length} ACLs were deleted, but ${lateText(changed)}`;
      return { ...errorFields(refuse('REQUEST_TIMED_OUT', message)), acls };
    }),
  };
}

/** The response lists an ACL for each filter that matches it, so a small request could exhaust the heap. */
function* overlapRefusal(filters: AclFilters, acls: SharedMap<ResourceAcls>): Steps<Refusal | undefined> {
  let repeats = 0;
  for (const { pattern, entry } of candidatesOf(filters, acls)) {
    let matches = 0;
    for (const { count } of filters.matching(pattern, entry)) matches += count;
    repeats += Math.max(0, matches - 1);
    if (repeats > repeatedAclsMax) {
      const cause = `The filters overlap, so that the response would repeat more than ${repeatedAclsMax} ACLs.`;
      return refuse('POLICY_VIOLATION', `${cause} Nothing was deleted. Send fewer filters in one request.`);
    }
    yield;
  }
  return undefined;
}

function removals(filters: AclFilters): AclPlan {
  return {
    keysIn: (acls) => filters.keysIn(acls),
    changeOf(_, before) {
      if (before?.entries === undefined) return undefined;
      const entries = before.entries.filter((entry) => !filters.matches(before.pattern, entry));
      return entries.length < before.entries.length ? { pattern: before.pattern, before, entries } : undefined;
    },
  };
}

/** An ACL that matches several filters appears in the result of each filter. */
function* deletedBy(filters: AclFilters, changes: readonly AclChange[]): Steps<Map<FilterNode, broker.Acl[]>> {
  const deleted = new Map<FilterNode, broker.Acl[]>();
  // A change is listed twice if it was repeated after a lost connection.
  const seen = new Set<string>();
  for (const { pattern, before } of changes) {
    for (const entry of before?.entries ?? []) {
      yield;
      const acl = toWire(pattern, entry);
      const matching = [...filters.matching(pattern, entry)];
      if (matching.length === 0 || seen.size === seen.add(JSON.stringify(acl)).size) continue;
      for (const filter of matching) if (!deleted.get(filter)?.push(acl)) deleted.set(filter, [acl]);
    }
  }
  return deleted;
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

type KafkaAcl = ReturnType<typeof aclToKafka>;

function* byResource(acls: readonly broker.Acl[]): Steps<ResponseOf<typeof apis.describeAcls>['resources']> {
  const resources = new Map<string, KafkaAcl & { acls: KafkaAcl[] }>();
  for (const one of acls) {
    const acl = aclToKafka(one);
    const key = `${acl.resourceType}:${acl.patternType}:${acl.resourceName}`;
    if (!resources.get(key)?.acls.push(acl)) resources.set(key, { acls: [acl], ...acl });
    yield;
  }
  return [...resources.values()];
}

function* kafkaResults(
  results: readonly broker.DeletedAcls[],
): Steps<ResponseOf<typeof apis.deleteAcls>['filterResults']> {
  const translated = [];
  for (const result of results) {
    const matchingAcls = [];
    for (const acl of result.acls) {
      matchingAcls.push({ errorCode: 0, errorMessage: null, ...aclToKafka(acl) });
      yield;
    }
    translated.push({ matchingAcls, ...outcomeOf(result) });
    yield;
  }
  return translated;
}
