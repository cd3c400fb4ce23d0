import type { KafkaError } from '../errors.ts';

/**
 * The entity to which a quota applies: a user, a client id, a client id of a user, or an IP address. Null denotes the
 * default, which applies separately to each entity that has no quota of its own.
 */
export interface QuotaEntity {
  readonly user?: string | null | undefined;
  readonly clientId?: string | null | undefined;
  readonly ip?: string | null | undefined;
}

/** Limits with Kafka's names. Rates are per second. Each broker enforces them independently. */
export interface QuotaLimits {
  /** Bytes that producers send. */
  readonly producer_byte_rate?: number | undefined;
  /** Bytes that consumers receive. */
  readonly consumer_byte_rate?: number | undefined;
  /** The percentage of time that the broker spends on requests. */
  readonly request_percentage?: number | undefined;
  /** Partitions that are created or deleted. */
  readonly controller_mutation_rate?: number | undefined;
  /** New connections. Applies only to IP addresses. */
  readonly connection_creation_rate?: number | undefined;
}

/** The quotas of one entity. */
export interface ClientQuota {
  readonly entity: QuotaEntity;
  readonly limits: QuotaLimits;
}

/** A change to the quotas of one entity. All other limits keep their values. */
export interface ClientQuotaAlteration {
  readonly entity: QuotaEntity;
  readonly set?: QuotaLimits | undefined;
  readonly remove?: readonly (keyof QuotaLimits)[] | undefined;
}

/** Selects the quotas whose entity has all of the given parts. */
export interface ClientQuotaFilter {
  /** A name, null for the default, or true for any. */
  readonly user?: string | null | true | undefined;
  /** A name, null for the default, or true for any. */
  readonly clientId?: string | null | true | undefined;
  /** An address, null for the default, or true for any. */
  readonly ip?: string | null | true | undefined;
  /** Excludes entities that have additional parts; default: false. */
  readonly strict?: boolean | undefined;
}

/** The result of changing the quotas of one entity. */
export interface ClientQuotaOutcome {
  readonly entity: QuotaEntity;
  /** Undefined when the quotas were changed. */
  readonly error: KafkaError | undefined;
}
