import type { ZnodeFields } from './znode-fields.ts';

/**
 * The features that some broker of a rolling upgrade may lack. Everything that must wait for the end of the upgrade is
 * decided from the registrations. A level includes the levels below it; a broker that does not list a feature has
 * level 0.
 */
const gatedFeatures = {
  /** 1: derives an unset `min.insync.replicas` from the number of replicas. */
  derived_min_isr: 1,
  /** 1: lists the jobs of its share groups, and spares such jobs where nobody has set the retention. */
  job_holds: 1,
  /** 1: serves `LoadShareStates`, and tells leaders when a share group may have been reset. */
  shared_loads: 1,
} as const satisfies FeatureLevels;

export type Feature = keyof typeof gatedFeatures;

/** What a broker publishes. Every release since 0.9.0 has the other levels, but 0.9 still checks them. */
export const supportedFeatures: FeatureLevels = {
  transactions: 1,
  streams_groups: 1,
  follower_reads: 1,
  truncation_refusal: 1,
  handover: 1,
  replication_defaults: 1,
  acl_ranges: 1,
  rebalance: 1,
  log_directories: 1,
  recorded_removals: 1,
  peer_assistance: 1,
  share_groups: 2,
  replica_comparison: 2,
  file_ages: 1,
  empty_cleanup_policy: 1,
  backup: 2,
  tiered_storage: 1,
  scheduled_records: 1,
  slow_brokers: 2,
  current_log_ends: 1,
  ...gatedFeatures,
};

/** Levels by feature name. A later release may list features that this release does not support. */
export type FeatureLevels = Readonly<Record<string, number>>;

/** Release 0.2.0 has stored these features as boolean fields in `/brokers/directories`. */
const flaggedFeatures: readonly string[] = ['transactions', 'streams_groups'];

export function supports(features: FeatureLevels | undefined, feature: Feature, level = 1): boolean {
  return (features?.[feature] ?? 0) >= level;
}

/** The ids of the registered brokers whose release does not have this level of a feature. */
export function brokersWithout(
  brokers: ReadonlyMap<number, { readonly features: FeatureLevels }>,
  feature: Feature,
  level = 1,
): readonly number[] {
  return [...brokers].filter(([, { features }]) => !supports(features, feature, level)).map(([id]) => id);
}

export function decodeFeatures(fields: ZnodeFields): FeatureLevels {
  if (!fields.has('features')) {
    return Object.fromEntries(flaggedFeatures.filter((feature) => fields.flag(feature)).map((feature) => [feature, 1]));
  }
  const table = fields.object('features');
  return Object.fromEntries(table.names().map((name) => [name, table.integer(name)]));
}
