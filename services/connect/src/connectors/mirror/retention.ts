import type { ConfigEntry } from '@naru/client';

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
  return limit(copy) < limit(source);
}

/** Returns `retention.bytes`, or undefined if the topic does not delete segments. */
export function sizeLimitOf(entries: readonly ConfigEntry[] = []): number | undefined {
  const text = (setting: string): string | undefined => entries.find(({ name }) => name === setting)?.value;
  return text('cleanup.policy')?.includes('delete') ? limit(text('retention.bytes') ?? '-1') : undefined;
}

function limit(text: string): number {
  return Number(text) < 0 ? Number.POSITIVE_INFINITY : Number(text);
}
