import type { Logger } from '@naru/observability';
import { type LogConfig, logConfigDefinition } from '../log/log-config.ts';
import type { ConfigOverrides } from '../metadata/metadata-image.ts';

/**
 * Returns a function that reads the configuration of topics. It logs a warning once for each setting that has no
 * effect.
 */
export function logConfigReader(defaults: () => LogConfig, logger: Logger): (overrides: ConfigOverrides) => LogConfig {
  const warned = new Set<string>();
  // All partitions of a topic share one object.
  const cache = new WeakMap<ConfigOverrides, { readonly base: LogConfig; readonly config: LogConfig }>();
  return (overrides) => {
    const base = defaults();
    const cached = cache.get(overrides);
    if (cached?.base === base) return cached.config;
    for (const name of overrides.keys()) {
      const reason = logConfigDefinition.settingOf(name)?.withoutEffect;
      if (reason === undefined || warned.has(name)) continue;
      warned.add(name);
      logger.warn({ setting: name, reason }, 'a topic setting has no effect');
    }
    const config = logConfigOf(base, overrides, logger);
    cache.set(overrides, { base, config });
    return config;
  };
}

/**
 * A topic's configuration: the broker's defaults with the overrides of the topic. The controller has validated the
 * overrides, so an override that cannot be parsed was written by a broker of another version. The default applies in
 * that case.
 */
export function logConfigOf(defaults: LogConfig, overrides: ConfigOverrides, logger: Logger): LogConfig {
  const values: Record<string, unknown> = { ...defaults };
  for (const [name, value] of withNewerNames(overrides)) {
    try {
      // No log reads the lists of throttled replicas, which take five times the memory once they are parsed.
      if (name.endsWith('.throttled.replicas')) continue;
      if (logConfigDefinition.has(name)) values[name] = logConfigDefinition.parseValue(name, value);
      if (name === 'retention.ms') delete values.isRetentionUnset;
    } catch (error) {
      logger.warn({ err: error, setting: name, value }, 'invalid topic setting; the default is used');
    }
  }
  return values as LogConfig;
}

/** Kafka 4 splits one setting of Kafka 3 into two. The older setting applies wherever a newer one is not specified. */
function withNewerNames(overrides: ConfigOverrides): ConfigOverrides {
  const difference = overrides.get('message.timestamp.difference.max.ms');
  if (difference === undefined) return overrides;
  return new Map([
    ['message.timestamp.before.max.ms', difference],
    ['message.timestamp.after.max.ms', difference],
    ...overrides,
  ]);
}
