import { type broker, brokerMethods } from '@naru/rpc';
import type { Cluster } from '../cluster/cluster.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type {
  AccessControlEntry,
  AclBinding,
  AclBindingFilter,
  AclOutcome,
  DeletedAcls,
  NewAcl,
  ResourcePattern,
} from './acl-results.ts';
import { checkAclFilters, checkAcls, checkNotAllByAccident } from './admin-usage.ts';
import { sendToAnyBroker, type TimeLimit } from './call-runner.ts';
import { toError } from './conversions.ts';
import { checkUnknownAclFields } from './ignored-arguments.ts';

/** The share of the timeout that is passed to the broker, so that its response arrives before the call times out. */
const brokerShare = 0.8;

/** Admin calls for ACLs. Any broker can handle them. */
export class AclAdmin {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async describe(filter: AclBindingFilter, limit: TimeLimit): Promise<AclBinding[]> {
    checkAclFilters('describeAcls', [filter]);
    const request = { filter: toWireFilter(filter) };
    const { errorCode, errorMessage, acls } = await sendToAnyBroker(
      this.#cluster,
      brokerMethods.describeAcls,
      request,
      limit,
    );
    if (errorCode !== 0) throw errorFromCode(errorCode, errorMessage);
    return acls.map(toBinding);
  }

  async create(acls: readonly NewAcl[], limit: TimeLimit): Promise<AclOutcome[]> {
    checkAcls(acls);
    checkUnknownAclFields(acls);
    const request = { acls: acls.map(toWireAcl), timeoutMs: Math.floor(limit.timeoutMs() * brokerShare) };
    const { results } = await sendToAnyBroker(this.#cluster, brokerMethods.createAcls, request, limit);
    return results.map(({ errorCode, errorMessage }, i) => {
      return { acl: acls[i] as NewAcl, error: toError(errorCode, errorMessage) };
    });
  }

  async delete(filters: readonly AclBindingFilter[], limit: TimeLimit): Promise<DeletedAcls[]> {
    checkAclFilters('deleteAcls', filters);
    checkNotAllByAccident(filters);
    const request = { filters: filters.map(toWireFilter), timeoutMs: Math.floor(limit.timeoutMs() * brokerShare) };
    const { results } = await sendToAnyBroker(this.#cluster, brokerMethods.deleteAcls, request, limit);
    return results.map(({ errorCode, errorMessage, acls }, i) => ({
      filter: filters[i] as AclBindingFilter,
      error: toError(errorCode, errorMessage),
      acls: acls.map(toBinding),
    }));
  }
}

function toWireAcl({ pattern, entry }: NewAcl): broker.Acl {
  return {
    resourceType: pattern.type,
    resourceName: pattern.name,
    patternType: pattern.patternType ?? 'literal',
    principal: entry.principal,
    host: entry.host ?? '*',
    operation: entry.operation,
    permission: entry.permissionType ?? 'allow',
  };
}

function toWireFilter({ pattern = {}, entry = {} }: AclBindingFilter): broker.AclFilter {
  return {
    resourceType: pattern.type,
    resourceName: pattern.name,
    patternType: pattern.patternType,
    principal: entry.principal,
    host: entry.host,
    operation: entry.operation,
    permission: entry.permissionType,
  };
}

function toBinding({ principal, host, operation, permission, ...resource }: broker.Acl): AclBinding {
  const { resourceType: type, resourceName: name, patternType } = resource;
  return {
    pattern: { type, name, patternType } as ResourcePattern,
    entry: { principal, host, operation, permissionType: permission } as AccessControlEntry,
  };
}
