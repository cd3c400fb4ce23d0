import type { ZnodeFields } from './znode-fields.ts';

/**
 * The feature levels of this release. Every broker publishes its table in its registration, and everything that must
 * wait for the end of a rolling upgrade is decided from there. A level includes the levels below it; a broker that does
 * not list a feature has level 0.
 */
export const supportedFeatures = {
  /** 1: hides aborted records from consumers with `read_committed`, and coordinates transactions. */
  transactions: 1,
  /** 1: coordinates streams groups (KIP-1071). */
  streams_groups: 1,
  /** 1: as a follower, serves the consumers in its rack (KIP-392). */
  follower_reads: 1,
  /**
   * 1: records unclean elections in the partition state, and replaces a leader after a follower has refused to truncate
   * committed records.
   */
  truncation_refusal: 1,
  /** 1: as a leader, does not add a replica to the ISR while its broker reports an impairment. */
  handover: 1,
  /** 1: applies the dynamic cluster defaults of `min.insync.replicas` and `unclean.leader.election.enable`. */
  replication_defaults: 1,
  /** 1: derives an unset `min.insync.replicas` from the number of replicas. */
  derived_min_isr: 1,
  /** 1: matches ACLs whose host is a range of addresses (KIP-1276). */
  acl_ranges: 1,
  /** 1: carries out and throttles the moves in `/admin/rebalance`. */
  rebalance: 1,
  /** 1: applies the impairment of one data directory only to the replicas in it. */
  log_directories: 1,
  /** 1: records deletions of records and removals of replicas in the partition state, and keeps these fields. */
  recorded_removals: 1,
  /** 1: relays calls between brokers, describes its cleanup, and serves ranges for repairs. */
  peer_assistance: 1,
  /** 1: coordinates share groups and serves their fetches (KIP-932). 2: applies `share.key.concurrency`. */
  share_groups: 2,
  /** 1: describes ranges of its logs, so that other replicas can compare theirs. 2: many in one request. */
  replica_comparison: 2,
  /** 1: tells other replicas which of its records have expired by the times of its own files. */
  file_ages: 1,
  /** 1: keeps all records of a topic whose `cleanup.policy` is empty. */
  empty_cleanup_policy: 1,
  /** 1: takes part in the rounds of a backup. 2: reads and writes manifests with pages. */
  backup: 2,
  /** 1: serves records from the object store, and keeps `retained_from` and `tiered_end` in the partition state. */
  tiered_storage: 1,
  /** 1: coordinates and receives scheduled records. */
  scheduled_records: 1,
  /**
   * 1: responds to probes, and keeps a broker that is reported as slow out of the ISR. 2: records that replica in the
   * partition state, and keeps this field.
   */
  slow_brokers: 2,
  /** 1: reports its log end offsets again when one of its partitions has no leader. */
  current_log_ends: 1,
  /** 1: lists the jobs of its share groups, and spares such jobs where nobody has set the retention. */
  job_holds: 1,
} as const satisfies FeatureLevels;

export type Feature = keyof typeof supportedFeatures;

/** Levels by feature name. A later release may list features that this release does not support. */
export type FeatureLevels = Readonly<Record<string, number>>;

/** Release 0.2.0 has stored these features as boolean fields in `/brokers/directories`. */
const flaggedFeatures: readonly Feature[] = ['transactions', 'streams_groups'];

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

/** Names the brokers that must be upgraded before a feature can be used, or returns undefined if there are none. */
export function upgradeFor(
  brokers: Parameters<typeof brokersWithout>[0],
  feature: Feature,
  level = 1,
): string | undefined {
  const ids = brokersWithout(brokers, feature, level);
  return ids.length === 0 ? undefined : `an upgrade of ${ids.length === 1 ? 'broker' : 'brokers'} ${ids.join(', ')}`;
}

export function decodeFeatures(fields: ZnodeFields): FeatureLevels {
  if (!fields.has('features')) {
    return Object.fromEntries(flaggedFeatures.filter((feature) => fields.flag(feature)).map((feature) => [feature, 1]));
  }
  const table = fields.object('features');
  return Object.fromEntries(table.names().map((name) => [name, table.integer(name)]));
}
