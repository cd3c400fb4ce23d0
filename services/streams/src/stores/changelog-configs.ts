import type { StoreDefinition } from './store-definition.ts';

type TopicConfigs = Readonly<Record<string, string | number>>;
type Expiring = Pick<StoreDefinition, 'topicConfigs' | 'changelogRetention'>;

/** Java retains windows in the changelog topic one day longer than in the store, to allow for clock drift. */
export const additionalMs = 86_400_000;

/** For stores whose rows are kept until they are deleted. */
export const compacted: TopicConfigs = { 'cleanup.policy': 'compact' };

/** For stores whose rows expire. */
export function compactedFor(retentionMs: number): Expiring {
  return { topicConfigs: { 'cleanup.policy': 'compact,delete' }, changelogRetention: retentionMs + additionalMs };
}

/** For append-only stores whose rows expire. */
export function deletedAfter(retentionMs: number): Expiring {
  return { topicConfigs: { 'cleanup.policy': 'delete' }, changelogRetention: retentionMs + additionalMs };
}

/** For stores that need all versions of a key for some time. */
export function compactedAfter(historyMs: number): TopicConfigs {
  return { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': historyMs + additionalMs };
}

/**
 * The settings of a changelog topic, and the stream time after which its task deletes changes. The brokers would
 * measure the retention by their clocks, and so delete the open windows of an application that is stopped or lags.
 */
export function changelogSettings({ topicConfigs, changelogRetention }: Expiring): {
  readonly configs: TopicConfigs;
  readonly retentionMs?: number;
} {
  if (changelogRetention === undefined || 'retention.ms' in topicConfigs) return { configs: topicConfigs };
  return { configs: { ...topicConfigs, 'retention.ms': -1 }, retentionMs: changelogRetention };
}
