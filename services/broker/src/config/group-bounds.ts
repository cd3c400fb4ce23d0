import { ConfigError } from '@naru/config';

/** The settings that a group can override within limits. The broker's own value is `group.NAME`. */
export const boundedGroupSettings = [
  'consumer.session.timeout.ms',
  'consumer.heartbeat.interval.ms',
  'streams.session.timeout.ms',
  'streams.heartbeat.interval.ms',
  'streams.num.standby.replicas',
] as const;

export const boundedShareSettings = [
  'share.session.timeout.ms',
  'share.heartbeat.interval.ms',
  'share.record.lock.duration.ms',
  'share.delivery.count.limit',
  'share.partition.max.record.locks',
] as const;

export type BrokerValues = Readonly<Record<string, unknown>>;

interface Bounds {
  readonly min: number;
  readonly max: number;
  /** The broker settings that define these limits. */
  readonly keys: readonly string[];
}

export function groupBounds(name: string, broker: BrokerValues): Bounds {
  const keyOf = (limit: string): string => `group.${name.replace(/\.(num\.)?/, `.${limit}.`)}`;
  const [min, max] = [keyOf('min'), keyOf('max')];
  const keys = [min, max].filter((key) => key in broker);
  return { min: Number(broker[min] ?? 0), max: Number(broker[max] ?? Number.POSITIVE_INFINITY), keys };
}

/** Returns the end of an error message if the value is outside its limits, and otherwise undefined. */
export function boundsProblem(name: string, value: number, broker: BrokerValues): string | undefined {
  const { min, max, keys } = groupBounds(name, broker);
  return value >= min && value <= max ? undefined : `must be from ${min} to ${max} (${keys.join(', ')})`;
}

/** Throws `ConfigError` if the broker's own value is outside its limits. */
export function checkGroupBounds(name: string, broker: BrokerValues): void {
  const key = `group.${name}`;
  const problem = boundsProblem(name, Number(broker[key]), broker);
  if (problem !== undefined) throw new ConfigError(key, `${key}=${broker[key]} ${problem}`);
}
