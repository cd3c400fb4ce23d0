type TopicConfigs = Readonly<Record<string, string | number>>;

/** Java retains windows in the changelog topic one day longer than in the store, to allow for clock drift. */
export const additionalMs = 86_400_000;

/** For stores whose rows are kept until they are deleted. */
export const compacted: TopicConfigs = { 'cleanup.policy': 'compact' };

/** For stores whose rows expire. */
export function compactedFor(retentionMs: number): TopicConfigs {
  return { 'cleanup.policy': 'compact,delete', 'retention.ms': retentionMs + additionalMs };
}

/** For append-only stores whose rows expire. */
export function deletedAfter(retentionMs: number): TopicConfigs {
  return { 'cleanup.policy': 'delete', 'retention.ms': retentionMs + additionalMs };
}

/** For stores that need all versions of a key for some time. */
export function compactedAfter(historyMs: number): TopicConfigs {
  return { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': historyMs + additionalMs };
}
