import type { AclBinding } from '@naru/client';
import { HttpError } from '@naru/http';
import type { ApiRequest } from '../api-route.ts';
import { operations, resourceTypes } from '../api-types.ts';
import { Fields } from '../fields.ts';
import { counted, type Planner } from './plan.ts';

const columns = ['Principal', 'Host', 'Permission', 'Operation', 'Resource', 'Name', 'Pattern'];

export const createAcls: Planner = async (input, request) => {
  const { missing: acls } = await aclsIn(input, request);
  for (const { pattern, entry } of acls) {
    const { type: resourceType, name: resourceName, patternType } = pattern;
    const { permissionType: permission, ...rest } = entry;
    const problem = request.view.aclProblem({ resourceType, resourceName, patternType, permission, ...rest });
    if (problem !== undefined) throw new HttpError(400, problem);
  }
  return {
    summary: acls.length === 0 ? 'These ACLs already exist.' : `Create ${counted(acls.length, 'ACL')}.`,
    columns,
    rows: acls.map(rowOf),
    warnings: lockoutWarnings(acls, 'deny', request),
    apply: async (admin) => {
      await admin.createAcls(acls).orThrow();
      return `Created ${counted(acls.length, 'ACL')}.`;
    },
  };
};

export const deleteAcls: Planner = async (input, request) => {
  const { existing: acls } = await aclsIn(input, request);
  return {
    summary: acls.length === 0 ? 'These ACLs do not exist.' : `Delete ${counted(acls.length, 'ACL')}.`,
    columns,
    rows: acls.map(rowOf),
    warnings: lockoutWarnings(acls, 'allow', request),
    confirmation: 'delete',
    apply: async (admin) => {
      await admin.deleteAcls(acls).orThrow();
      return `Deleted ${counted(acls.length, 'ACL')}.`;
    },
  };
};

async function aclsIn(
  input: Fields,
  { user, view, access }: ApiRequest,
): Promise<Record<'existing' | 'missing', AclBinding[]>> {
  user.require('alter', 'cluster');
  if (!view.hasAuthorizer) throw new HttpError(409, 'ACLs are disabled: set authorizer.class.name on the brokers');
  const keyOf = (acl: AclBinding): string => JSON.stringify(rowOf(acl));
  const given = input.only('acls').list('acls').map(bindingOf);
  if (given.length === 0) throw new HttpError(400, 'acls must contain at least one ACL');
  const acls = [...new Map(given.map((acl) => [keyOf(acl), acl])).values()];
  const known = new Set((await access.admin.describeAcls()).map(keyOf));
  return {
    existing: acls.filter((acl) => known.has(keyOf(acl))),
    missing: acls.filter((acl) => !known.has(keyOf(acl))),
  };
}

/** Every field is required, because a deletion would treat a missing field as a wildcard. */
function bindingOf(value: unknown): AclBinding {
  const acl = new Fields(value, 'an ACL');
  acl.only('principal', 'host', 'permission', 'operation', 'resourceType', 'resourceName', 'patternType');
  const principal = acl.text('principal');
  if (!principal.includes(':')) throw new HttpError(400, `a principal needs its type, as in User:${principal}`);
  return {
    pattern: {
      type: acl.oneOf('resourceType', resourceTypes),
      name: acl.text('resourceName'),
      patternType: acl.oneOf('patternType', ['literal', 'prefixed']),
    },
    entry: {
      principal,
      host: acl.text('host'),
      operation: acl.oneOf('operation', ['all', ...operations]),
      permissionType: acl.oneOf('permission', ['allow', 'deny']),
    },
  };
}

function rowOf({ pattern: { type, name, patternType }, entry }: AclBinding): string[] {
  return [entry.principal, entry.host, entry.permissionType, entry.operation, type, name, patternType];
}

function lockoutWarnings(acls: readonly AclBinding[], permission: string, { user }: ApiRequest): string[] {
  const principals = acls
    .filter(({ entry }) => entry.permissionType === permission)
    .map(({ entry }) => entry.principal);
  if (principals.length === 0) return [];
  const isOwn = principals.includes(user.principal) || principals.includes('User:*');
  return [`Running clients can lose access immediately.${isOwn ? ' This change applies to you as well.' : ''}`];
}
