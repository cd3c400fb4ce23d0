import type {
  AclBinding,
  AclBindingFilter,
  AclOutcome,
  DeletedAcls,
  NewAcl,
  PermissionQuery,
  UserPermissions,
} from '../acl-results.ts';
import type { AdminCallOptions } from '../admin-options.ts';
import { partsOf } from '../admin-parts.ts';
import { applies, reads, validates } from '../declared-call.ts';
import type { Outcomes } from '../outcomes.ts';
import type { ClientQuota, ClientQuotaAlteration, ClientQuotaFilter, ClientQuotaOutcome } from '../quota-results.ts';
import type { ScramCredentialAlteration, UserOutcome, UserScramCredentials } from '../user-results.ts';

/** The calls of `Admin` for ACLs, users and quotas. */
export abstract class SecurityCalls {
  /** Returns the ACLs that match the filter, or all ACLs without a filter. Fails if the brokers have no authorizer. */
  describeAcls(filter: AclBindingFilter = {}, options: AdminCallOptions = {}): Promise<AclBinding[]> {
    const { calls, aclAdmin } = partsOf(this);
    return calls.run(reads('describeAcls'), options, (limit) => aclAdmin.describe(filter, limit));
  }

  /** Creates ACLs. Creating an ACL that already exists succeeds. */
  createAcls(acls: readonly NewAcl[], options: AdminCallOptions = {}): Outcomes<AclOutcome> {
    const { calls, aclAdmin } = partsOf(this);
    return calls.each(applies('createAcls'), options, (limit) => aclAdmin.create(acls, limit));
  }

  /** Deletes the ACLs that match the filters. Resolves when no live broker enforces them any longer. */
  deleteAcls(filters: readonly AclBindingFilter[], options: AdminCallOptions = {}): Outcomes<DeletedAcls> {
    const { calls, aclAdmin } = partsOf(this);
    return calls.each(applies('deleteAcls'), options, (limit) => aclAdmin.delete(filters, limit));
  }

  /**
   * Checks the credentials of another user, and returns what that user may do, or undefined if they are not valid. It
   * needs Describe on the cluster, and brokers of Naru.
   */
  describePermissions(query: PermissionQuery, options: AdminCallOptions = {}): Promise<UserPermissions | undefined> {
    const { calls, permissionAdmin } = partsOf(this);
    return calls.run(reads('describePermissions'), options, (limit) => permissionAdmin.describe(query, limit));
  }

  /** Sets and removes the SCRAM passwords of users. */
  alterUserScramCredentials(
    changes: readonly ScramCredentialAlteration[],
    options: AdminCallOptions = {},
  ): Outcomes<UserOutcome> {
    const { calls, userAdmin } = partsOf(this);
    return calls.each(applies('alterUserScramCredentials'), options, (limit) => userAdmin.alter(changes, limit));
  }

  /** Returns the SCRAM mechanisms with which users can authenticate. Without `users`, describes all users. */
  describeUserScramCredentials(
    users: readonly string[] = [],
    options: AdminCallOptions = {},
  ): Promise<UserScramCredentials[]> {
    const { calls, userAdmin } = partsOf(this);
    return calls.run(reads('describeUserScramCredentials'), options, (limit) => userAdmin.describe(users, limit));
  }

  /** Lists the quotas of users, client ids and IP addresses that match the filter, or all quotas without a filter. */
  describeClientQuotas(filter: ClientQuotaFilter = {}, options: AdminCallOptions = {}): Promise<ClientQuota[]> {
    const { calls, quotaAdmin } = partsOf(this);
    return calls.run(reads('describeClientQuotas'), options, (limit) => quotaAdmin.describe(filter, limit));
  }

  /**
   * Changes quotas. Each entity succeeds or fails independently. Every broker throttles clients that exceed their
   * quotas.
   */
  alterClientQuotas(
    alterations: readonly ClientQuotaAlteration[],
    options: AdminCallOptions = {},
  ): Outcomes<ClientQuotaOutcome> {
    const { calls, quotaAdmin } = partsOf(this);
    return calls.each(validates('alterClientQuotas'), options, (limit) =>
      quotaAdmin.alter(alterations, options, limit),
    );
  }
}
