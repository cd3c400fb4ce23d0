import type { ApiRequest } from '../api-route.ts';
import type { AclList, Quota, ScramUser } from '../api-types.ts';

export async function aclList({ view, access }: ApiRequest): Promise<AclList> {
  const bindings = view.hasAuthorizer ? await access.admin.describeAcls() : [];
  const acls = bindings.map(({ pattern, entry }) => ({
    principal: entry.principal,
    host: entry.host,
    permission: entry.permissionType,
    operation: entry.operation,
    resourceType: pattern.type,
    resourceName: pattern.name,
    patternType: pattern.patternType,
  }));
  return { isEnabled: view.hasAuthorizer, acls };
}

export async function userList({ access }: ApiRequest): Promise<ScramUser[]> {
  const users = await access.admin.describeUserScramCredentials();
  return users.map(({ user, credentials }) => ({ name: user, mechanisms: credentials.map((one) => one.mechanism) }));
}

export function quotaList({ access }: ApiRequest): Promise<Quota[]> {
  return access.admin.describeClientQuotas();
}
