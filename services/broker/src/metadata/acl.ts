/** A type of resource that ACLs protect. */
export type ResourceType = 'topic' | 'group' | 'cluster' | 'transactional-id';

export const resourceTypes: readonly ResourceType[] = ['topic', 'group', 'cluster', 'transactional-id'];

/** The name of the only resource of the type `cluster`. */
export const clusterName = 'kafka-cluster';

export const operations = [
  'read',
  'write',
  'create',
  'delete',
  'alter',
  'describe',
  'cluster-action',
  'describe-configs',
  'alter-configs',
  'idempotent-write',
] as const;

export type Operation = (typeof operations)[number];

export type PatternType = 'literal' | 'prefixed';
export type Permission = 'allow' | 'deny';

/** The resources to which an ACL applies: one name (`*` for all names), or all names that begin with a prefix. */
export interface ResourcePattern {
  readonly type: ResourceType;
  readonly patternType: PatternType;
  readonly name: string;
}

/** One rule for the resources of a pattern. */
export interface AclEntry {
  /** `User:name`, or `User:*` for all. */
  readonly principal: string;
  /** An IP address, or `*` for all. */
  readonly host: string;
  /**
   * An `Operation` or `all`. An operation from a later release is preserved, so that this release does not remove it
   * when it rewrites the znode.
   */
  readonly operation: string;
  readonly permission: Permission;
}

/** All ACLs of one pattern, stored in one znode. */
export interface ResourceAcls {
  readonly pattern: ResourcePattern;
  /** Undefined if the znode was never readable. All access is then denied, because the znode may contain a Deny. */
  readonly entries: readonly AclEntry[] | undefined;
  /** The creation zxid and the content version of the znode. Every change checks both. */
  readonly czxid: number;
  readonly version: number;
}

/** Identifies a pattern in the image and in the coordinator's tree. */
export function patternKey({ type, patternType, name }: ResourcePattern): string {
  return `${type}:${patternType}:${name}`;
}

/** Returns undefined for a key from a later release, with a type that this release does not support. */
export function parsePatternKey(key: string): ResourcePattern | undefined {
  const [, type, patternType, name] = /^([^:]+):(literal|prefixed):(.+)$/s.exec(key) ?? [];
  const known = resourceTypes.find((one) => one === type);
  return known === undefined
    ? undefined
    : { type: known, patternType: patternType as PatternType, name: name as string };
}

/** Identifies an entry within its pattern. Only the principal can contain a space. */
export function entryKey({ principal, host, operation, permission }: AclEntry): string {
  return `${permission} ${operation} ${host} ${principal}`;
}
