import { type KnownUsers, whyUnmatchable } from '@naru/broker/validation';
import type { AclBinding } from '@naru/client';

/** Returns why an ACL can never match, by the rules of the brokers. */
export function aclProblem({ pattern, entry }: AclBinding, users: KnownUsers): string | undefined {
  const { type: resourceType, name: resourceName, patternType } = pattern;
  const { permissionType: permission, ...rest } = entry;
  return whyUnmatchable({ resourceType, resourceName, patternType, permission, ...rest }, users);
}
