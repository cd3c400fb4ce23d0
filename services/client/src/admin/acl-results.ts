import type { KafkaError } from '../errors.ts';

/** A type of resource that ACLs protect. */
export type AclResourceType = 'topic' | 'group' | 'cluster' | 'transactional-id';

/**
 * A `literal` pattern matches one name, or all names with `*`. A `prefixed` pattern matches all names with the given
 * prefix.
 */
export type AclPatternType = 'literal' | 'prefixed';

/**
 * The operation that an ACL allows or denies. Read, write, delete and alter imply describe, and `all` includes every
 * operation.
 */
export type AclOperation =
  | 'all'
  | 'read'
  | 'write'
  | 'create'
  | 'delete'
  | 'alter'
  | 'describe'
  | 'cluster-action'
  | 'describe-configs'
  | 'alter-configs'
  | 'idempotent-write';

/** Whether an ACL allows or denies the operation. A matching `deny` takes precedence. */
export type AclPermissionType = 'allow' | 'deny';

/** The resources to which an ACL applies. */
export interface ResourcePattern {
  readonly type: AclResourceType;
  /** `kafka-cluster` for the type `cluster`. */
  readonly name: string;
  readonly patternType: AclPatternType;
}

/** The principal, host and operation that an ACL allows or denies. */
export interface AccessControlEntry {
  /** `User:alice`, or `User:*` for all. */
  readonly principal: string;
  /** An IP address, or `*` for all. */
  readonly host: string;
  readonly operation: AclOperation;
  readonly permissionType: AclPermissionType;
}

/** One ACL. */
export interface AclBinding {
  readonly pattern: ResourcePattern;
  readonly entry: AccessControlEntry;
}

/** An ACL to create. By default, the ACL allows the operation on one literal name from every host. */
export interface NewAcl {
  readonly pattern: Pick<ResourcePattern, 'type' | 'name'> & { readonly patternType?: AclPatternType | undefined };
  readonly entry: Pick<AccessControlEntry, 'principal' | 'operation'> & {
    readonly host?: string | undefined;
    readonly permissionType?: AclPermissionType | undefined;
  };
}

/** The result for one ACL. */
export interface AclOutcome {
  readonly acl: NewAcl;
  /** Undefined if the ACL was created or already existed. */
  readonly error: KafkaError | undefined;
}

/** Selects ACLs. An omitted field matches every value. */
export interface AclBindingFilter {
  readonly pattern?:
    | {
        readonly type?: AclResourceType | undefined;
        readonly name?: string | undefined;
        /** `match` selects all ACLs that apply to the resource `name`, including wildcard and prefixed ACLs. */
        readonly patternType?: AclPatternType | 'match' | undefined;
      }
    | undefined;
  readonly entry?:
    | {
        readonly principal?: string | undefined;
        readonly host?: string | undefined;
        readonly operation?: AclOperation | undefined;
        readonly permissionType?: AclPermissionType | undefined;
      }
    | undefined;
}

/** The ACLs that a filter has deleted. */
export interface DeletedAcls {
  readonly filter: AclBindingFilter;
  /**
   * A `TimeoutError` together with `acls` means that the ACLs were deleted, but the named brokers may still enforce
   * them.
   */
  readonly error: KafkaError | undefined;
  readonly acls: readonly AclBinding[];
}

/** The argument of `describePermissions`. */
export interface PermissionQuery {
  /** A password of SCRAM or PLAIN, or a token of OAUTHBEARER. */
  readonly credentials: { readonly user: string; readonly password: string } | { readonly token: string };
  /** The IP address of the user, to which the hosts of ACLs apply. */
  readonly host: string;
  /** The topics need not exist. */
  readonly topics: readonly string[];
}

/** The operations that a user may perform on the cluster and on each topic of the query. */
export interface UserPermissions {
  readonly principal: string;
  readonly cluster: readonly AclOperation[];
  readonly topics: Map<string, readonly AclOperation[]>;
}
