/** An ACL with names in place of Kafka's codes, as in the gRPC protocol. */
export interface NamedAcl {
  resourceType: string;
  resourceName: string;
  patternType: string;
  principal: string;
  host: string;
  operation: string;
  permission: string;
}

/** An undefined field matches every value. */
export type NamedAclFilter = { [Field in keyof NamedAcl]?: string | undefined };

/** Kafka's codes, by their names in the gRPC protocol. */
interface Codes {
  readonly [name: string]: number;
}

const any = 1;
/** Resource types, operations and pattern types that this version does not know are passed on under this name. */
const unknownName = 'unknown';
const unknownCode = 0;

const resourceTypes: Codes = { topic: 2, group: 3, cluster: 4, 'transactional-id': 5, 'delegation-token': 6, user: 7 };
const patternTypes: Codes = { match: 2, literal: 3, prefixed: 4 };
const permissions: Codes = { deny: 2, allow: 3 };
const operations: Codes = {
  all: 2,
  read: 3,
  write: 4,
  create: 5,
  delete: 6,
  alter: 7,
  describe: 8,
  'cluster-action': 9,
  'describe-configs': 10,
  'alter-configs': 11,
  'idempotent-write': 12,
  'create-tokens': 13,
  'describe-tokens': 14,
  'two-phase-commit': 15,
};

function nameOf(codes: Codes, code: number): string {
  return Object.entries(codes).find(([, one]) => one === code)?.[0] ?? unknownName;
}

function filterOf(codes: Codes, code: number): string | undefined {
  return code === any ? undefined : nameOf(codes, code);
}

interface KafkaEntry {
  readonly principal: string;
  readonly host: string;
  readonly operation: number;
  readonly permissionType: number;
}

interface KafkaAcl extends KafkaEntry {
  readonly resourceType: number;
  readonly resourceName: string;
  readonly patternType: number;
}

interface KafkaFilter {
  readonly resourceTypeFilter: number;
  readonly resourceNameFilter: string | null;
  readonly patternTypeFilter: number;
  readonly principalFilter: string | null;
  readonly hostFilter: string | null;
  readonly operation: number;
  readonly permissionType: number;
}

export function aclFromKafka(acl: KafkaAcl): NamedAcl {
  return {
    resourceType: nameOf(resourceTypes, acl.resourceType),
    resourceName: acl.resourceName,
    patternType: nameOf(patternTypes, acl.patternType),
    principal: acl.principal,
    host: acl.host,
    operation: nameOf(operations, acl.operation),
    permission: nameOf(permissions, acl.permissionType),
  };
}

export function aclToKafka(acl: NamedAcl): KafkaAcl {
  return {
    resourceType: resourceTypes[acl.resourceType] ?? unknownCode,
    resourceName: acl.resourceName,
    patternType: patternTypes[acl.patternType] ?? unknownCode,
    principal: acl.principal,
    host: acl.host,
    operation: operations[acl.operation] ?? unknownCode,
    permissionType: permissions[acl.permission] ?? unknownCode,
  };
}

export function filterFromKafka(filter: KafkaFilter): NamedAclFilter {
  return {
    resourceType: filterOf(resourceTypes, filter.resourceTypeFilter),
    resourceName: filter.resourceNameFilter ?? undefined,
    patternType: filterOf(patternTypes, filter.patternTypeFilter),
    principal: filter.principalFilter ?? undefined,
    host: filter.hostFilter ?? undefined,
    operation: filterOf(operations, filter.operation),
    permission: filterOf(permissions, filter.permissionType),
  };
}

export function filterToKafka(filter: NamedAclFilter): KafkaFilter {
  const codeOf = (codes: Codes, name: string | undefined): number =>
    name === undefined ? any : (codes[name] ?? unknownCode);
  return {
    resourceTypeFilter: codeOf(resourceTypes, filter.resourceType),
    resourceNameFilter: filter.resourceName ?? null,
    patternTypeFilter: codeOf(patternTypes, filter.patternType),
    principalFilter: filter.principal ?? null,
    hostFilter: filter.host ?? null,
    operation: codeOf(operations, filter.operation),
    permissionType: codeOf(permissions, filter.permission),
  };
}

/**
 * Explains which field of an ACL or a filter has no code. Kafka closes the connection if a request contains an unknown
 * code, so a client must check this first.
 */
export function aclNameProblem(acl: NamedAclFilter): string | undefined {
  const fields = [
    ['resource type', acl.resourceType, resourceTypes],
    ['pattern type', acl.patternType, patternTypes],
    ['operation', acl.operation, operations],
    ['permission', acl.permission, permissions],
  ] as const;
  const wrong = fields.find(([, name, codes]) => name !== undefined && !Object.hasOwn(codes, name));
  return wrong && `The ${wrong[0]} '${wrong[1]}' is not one of ${Object.keys(wrong[2]).join(', ')}.`;
}
