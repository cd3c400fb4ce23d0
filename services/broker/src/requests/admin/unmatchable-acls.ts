import type { broker } from '@naru/rpc';
import { topicNameProblem } from '../../controller/core/topic-name.ts';
import { type KnownUsers, userNameProblem } from '../../controller/core/user-name.ts';
import { type AclEntry, type Operation, operations, type ResourceType } from '../../metadata/acl.ts';
import { affectsAny } from '../../security/acl-permissions.ts';

const onSettings = ['describe-configs', 'alter-configs'] as const;

/** The operations that requests need on each type of resource. */
const checkedOperations: Readonly<Record<ResourceType, readonly Operation[]>> = {
  topic: ['read', 'write', 'create', 'delete', 'alter', 'describe', ...onSettings],
  group: ['read', 'delete', 'describe', ...onSettings],
  cluster: ['create', 'delete', 'alter', 'describe', 'cluster-action', 'idempotent-write', ...onSettings],
  'transactional-id': ['write', 'describe'],
};

/**
 * Returns why a well-formed ACL can match no request, although its author would rely on it. The ids of groups and
 * transactions can be any text.
 */
export function whyUnmatchable(acl: broker.Acl, users: KnownUsers): string | undefined {
  const user = acl.principal.replace(/^User:/, '');
  return topicProblem(acl) ?? operationProblem(acl) ?? (user === '*' ? undefined : userNameProblem(user, users));
}

function topicProblem({ resourceType, resourceName: name, patternType }: broker.Acl): string | undefined {
  const isPrefix = patternType === 'prefixed';
  if (resourceType !== 'topic' || (isPrefix ? /^\.\.?$/.test(name) : name === '*')) return undefined;
  const problem = topicNameProblem(name);
  if (problem === undefined) return undefined;
  const prefix = /^([\w.-]+?)(?:(?<=[-_.])\.)?\*$/.exec(name)?.[1];
  let remedy = problem;
  if (name.trim() !== name) remedy = 'remove the white space around it';
  else if (prefix) remedy = `this * is not a wildcard; use '${prefix}' with the pattern type prefixed`;
  else if (name.includes('*')) remedy = "the only wildcard is the literal name '*'";
  else if (name.includes(',')) remedy = 'give each topic an ACL of its own';
  return `No topic can have the ${isPrefix ? 'prefix' : 'name'} ${JSON.stringify(name.slice(0, 100))}: ${remedy}.`;
}

function operationProblem(acl: broker.Acl): string | undefined {
  const checked = checkedOperations[acl.resourceType as ResourceType];
  // Apache Kafka has further types and operations.
  const isKnown = checked !== undefined && operations.includes(acl.operation as Operation);
  if (!isKnown || affectsAny(acl as AclEntry, checked)) return undefined;
  return `No request needs ${acl.operation} on a ${acl.resourceType}: use one of all, ${checked.join(', ')}.`;
}
