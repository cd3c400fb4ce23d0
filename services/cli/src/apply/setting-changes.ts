import { type LogConfig, logConfigDefinition } from '@naru/broker/validation';
import { canonicalNumber } from '@naru/config';

type Setting = Exclude<keyof LogConfig, 'isRetentionUnset'>;
type Rule<T> = (before: T, after: T) => boolean;

const limitOf = (value: number): number => (value < 0 ? Number.POSITIVE_INFINITY : value);
const lowered: Rule<number> = (before, after) => limitOf(after) < limitOf(before);
const disabled: Rule<boolean> = (before, after) => before && !after;
const never = (): boolean => false;

/** Which changes can remove records. The type requires a rule for every topic setting that has an effect. */
export const lossRules: { readonly [Name in Setting]-?: Rule<NonNullable<LogConfig[Name]>> } = {
  'retention.ms': lowered,
  'retention.bytes': lowered,
  'delete.retention.ms': lowered,
  'min.compaction.lag.ms': lowered,
  'cleanup.policy': (before, after) => after.some((policy) => !before.includes(policy)),
  'remote.storage.enable': disabled,
  // With these, a failure can lose acknowledged records.
  'unclean.leader.election.enable': (before, after) => after && !before,
  'flush.before.ack': disabled,
  'min.insync.replicas': lowered,
  // These decide only how soon records are removed that the settings above no longer retain.
  'segment.bytes': never,
  'segment.ms': never,
  'segment.index.bytes': never,
  'min.cleanable.dirty.ratio': never,
  'max.compaction.lag.ms': never,
  'file.delete.delay.ms': never,
  // Records stay readable until `remote.storage.enable` is disabled.
  'local.retention.ms': never,
  'local.retention.bytes': never,
  'remote.log.copy.disable': never,
  'remote.log.delete.on.disable': never,
  // These do not affect stored records.
  'index.interval.bytes': never,
  'max.message.bytes': never,
  'check.records': never,
  'compression.type': never,
  'compression.gzip.level': never,
  'compression.zstd.level': never,
  'message.timestamp.type': never,
  'message.timestamp.before.max.ms': never,
  'message.timestamp.after.max.ms': never,
  'message.timestamp.difference.max.ms': never,
  'follower.replication.throttled.replicas': never,
  'errors.deadletterqueue.group.enable': never,
};

function parsed(name: string, text: string): unknown {
  const value = logConfigDefinition.has(name) ? logConfigDefinition.parseValue(name, text) : text;
  return Array.isArray(value) ? value.toSorted() : value;
}

/** Kafka rejects a number such as `6.048e+08`, so it is spelled out. */
export function canonicalValue(name: string, text: string): string {
  const type = logConfigDefinition.settingOf(name)?.type;
  // Programs that hold numbers as doubles write Long.MAX_VALUE to JSON like this.
  return type === 'long' && text === String(2 ** 63) ? String(2n ** 63n - 1n) : canonicalNumber(type, text);
}

export function isSameValue(name: string, before: string, after: string): boolean {
  // Parsing makes all longs beyond 2^53 equal.
  if (logConfigDefinition.settingOf(name)?.type === 'long')
    return canonicalValue(name, before) === canonicalValue(name, after);
  return String(parsed(name, before)) === String(parsed(name, after));
}

/** `before` is the value in effect, which may be a default of the brokers. */
export function canLoseRecords(name: string, before: string | undefined, after: string): boolean {
  const rule = (lossRules[name as Setting] ?? never) as Rule<unknown>;
  return rule !== never && (before === undefined || rule(parsed(name, before), parsed(name, after)));
}
