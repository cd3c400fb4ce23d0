/** The topic settings that decide which records a topic keeps. */
export const retentionSettings: readonly string[] = [
  'cleanup.policy',
  'retention.ms',
  'retention.bytes',
  'delete.retention.ms',
  'min.compaction.lag.ms',
];

/** Whether a topic with the value `copy` of a policy or a limit can lack records that it has with `source`. */
export function keepsLess(setting: string, copy: string, source: string): boolean {
  if (setting === 'cleanup.policy') return copy.split(',').some((policy) => !source.includes(policy.trim()));
  const limit = (text: string): number => (Number(text) < 0 ? Number.POSITIVE_INFINITY : Number(text));
  return limit(copy) < limit(source);
}
