import type { Operation, ResourceType } from './session.ts';

/** `GET acls`. */
export interface AclList {
  /** False if the cluster has no authorizer, and therefore allows everything. */
  readonly isEnabled: boolean;
  readonly acls: readonly Acl[];
}

export interface Acl {
  readonly principal: string;
  /** An address, a range of addresses or `*`. */
  readonly host: string;
  readonly permission: 'allow' | 'deny';
  readonly operation: Operation | 'all';
  readonly resourceType: ResourceType;
  readonly resourceName: string;
  readonly patternType: 'literal' | 'prefixed';
}

export const scramMechanisms = ['SCRAM-SHA-512', 'SCRAM-SHA-256'] as const;
export type ScramMechanism = (typeof scramMechanisms)[number];

/** `GET users` returns a list of these. */
export interface ScramUser {
  readonly name: string;
  readonly mechanisms: readonly ScramMechanism[];
}

export const quotaNames = [
  'producer_byte_rate',
  'consumer_byte_rate',
  'request_percentage',
  'controller_mutation_rate',
  'connection_creation_rate',
] as const;
export type QuotaName = (typeof quotaNames)[number];

/** Null stands for the default of all users, client ids or addresses. */
export interface QuotaEntity {
  readonly user?: string | null | undefined;
  readonly clientId?: string | null | undefined;
  readonly ip?: string | null | undefined;
}

/** `GET quotas` returns a list of these. */
export interface Quota {
  readonly entity: QuotaEntity;
  readonly limits: Readonly<Partial<Record<QuotaName, number | undefined>>>;
}
