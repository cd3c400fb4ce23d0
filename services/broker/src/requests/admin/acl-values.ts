import type { broker } from '@naru/rpc';
import { type Refusal, refuse } from '../../controller/core/refusal.ts';
import type { KnownUsers } from '../../controller/core/user-name.ts';
import {
  type AclEntry,
  clusterName,
  operations,
  type Permission,
  patternKey,
  type ResourcePattern,
  resourceTypes,
} from '../../metadata/acl.ts';
import { canonicalHost, parseRange } from '../../security/acl-host.ts';
import { whyUnmatchable } from './unmatchable-acls.ts';

/** An ACL entry with the resource pattern to which it applies. */
export interface AclBinding {
  readonly pattern: ResourcePattern;
  readonly entry: AclEntry;
}

export type ParsedAcl = { readonly ok: true; readonly binding: AclBinding } | Refusal;

/** The coordinator's tree cannot store longer strings. */
const principalLengthMax = 4_000;
/** Maximum length of the encoded key of a znode. */
const keyLengthMax = 1_000;

/** Kafka has these resource types, so tools may request their ACLs. Naru has no such ACLs. */
const unusedTypes = ['delegation-token', 'user'];
const unusedOperations = ['create-tokens', 'describe-tokens', 'two-phase-commit'];

const operationNames: readonly string[] = ['all', ...operations];

/** Validates a new ACL. An ACL that could never match is rejected, because its author would rely on it. */
export function parseNewAcl(acl: broker.Acl, users: KnownUsers): ParsedAcl {
  const parsed = parseAcl(acl);
  const problem = parsed.ok && whyUnmatchable(acl, users);
  return problem ? refuse('INVALID_REQUEST', problem) : parsed;
}

/** Checks only the form of an ACL, which every stored ACL has. */
export function parseAcl(acl: broker.Acl): ParsedAcl {
  const problem = patternProblem(acl) ?? entryProblem(acl);
  if (problem !== undefined) return refuse('INVALID_REQUEST', problem);
  const { resourceType, resourceName, patternType, principal, host, operation, permission } = acl;
  const pattern = { type: resourceType, name: resourceName, patternType } as ResourcePattern;
  return {
    ok: true,
    binding: { pattern, entry: { principal, host, operation, permission: permission as Permission } },
  };
}

function patternProblem({ resourceType, resourceName, patternType }: broker.Acl): string | undefined {
  const type = resourceTypes.find((one) => one === resourceType);
  if (type === undefined) return notOneOf('resource type', resourceType, resourceTypes);
  if (patternType !== 'literal' && patternType !== 'prefixed') {
    return notOneOf('pattern type', patternType, ['literal', 'prefixed']);
  }
  if (resourceName === '') return 'The name of the resource is empty.';
  if (type === 'cluster' && resourceName !== clusterName) {
    return `The only resource of the type cluster is ${clusterName}.`;
  }
  if (type === 'topic' && patternType === 'prefixed' && resourceName.startsWith('*')) {
    return "No topic name begins with '*'. To match all topics, use the literal name '*'.";
  }
  if (!resourceName.isWellFormed()) return 'The name of the resource is not valid Unicode.';
  const isShort = encodeURIComponent(patternKey({ type, patternType, name: resourceName })).length <= keyLengthMax;
  return isShort ? undefined : 'The name of the resource is too long for an ACL; use a shorter prefix.';
}

function entryProblem({ principal, host, operation, permission }: broker.Acl): string | undefined {
  if (!/^User:./s.test(principal) || principal.length > principalLengthMax) {
    return `The principal '${shortened(principal)}' is not User:name, such as User:alice; User:* stands for all.`;
  }
  if (host !== '*' && canonicalHost(host) === undefined && parseRange(host) === undefined) {
    return `The host '${shortened(host)}' is not an IP address, a range such as 10.0.0.0/8, or *. Host names are not supported.`;
  }
  if (!operationNames.includes(operation)) return notOneOf('operation', operation, operationNames);
  return permission === 'allow' || permission === 'deny'
    ? undefined
    : notOneOf('permission', permission, ['allow', 'deny']);
}

function notOneOf(what: string, value: string, choices: readonly string[]): string {
  return `The ${what} '${shortened(value)}' is not one of ${choices.join(', ')}.`;
}

function shortened(text: string): string {
  return text.length > 100 ? `${text.slice(0, 100)}…` : text;
}

const filterChoices = [
  ['resource type', 'resourceType', [...resourceTypes, ...unusedTypes]],
  ['pattern type', 'patternType', ['literal', 'prefixed', 'match']],
  ['operation', 'operation', [...operationNames, ...unusedOperations]],
  ['permission', 'permission', ['allow', 'deny']],
] as const;

/** Undefined if the filter is valid. A typing error must not appear as an empty result. */
export function filterRefusal(filter: broker.AclFilter): Refusal | undefined {
  for (const [what, field, choices] of filterChoices) {
    const value = filter[field];
    if (value !== undefined && !choices.some((one) => one === value))
      return refuse('INVALID_REQUEST', notOneOf(what, value, choices));
  }
  return undefined;
}

export function toWire({ type, name, patternType }: ResourcePattern, entry: AclEntry): broker.Acl {
  return { resourceType: type, resourceName: name, patternType, ...entry };
}
