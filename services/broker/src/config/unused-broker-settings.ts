import type { Setting, Settings } from '@naru/config';
import { brokerConfigDefinition } from './broker-config.ts';
import { isPluginKey, olderNames, pluginReason, unsupportedKeyOf } from './unsupported-settings.ts';

const positive = { type: 'int', min: 1 } as const;
const bytes = { type: 'long', min: 1 } as const;
const count = { type: 'long', min: 0 } as const;
const flag = { type: 'boolean' } as const;
const text = { type: 'string' } as const;

/**
 * Settings that Kafka's brokers allow changing at run time and that have no effect here, with the values that Kafka
 * accepts.
 */
const unused: Readonly<Record<string, Pick<Setting, 'type'> & { readonly min?: number; readonly max?: number }>> = {
  'background.threads': positive,
  'compression.gzip.level': { type: 'int', min: -1, max: 9 },
  'compression.lz4.level': { type: 'int', min: 1, max: 17 },
  'compression.type': text,
  'compression.zstd.level': { type: 'int', min: -131_072, max: 22 },
  'config.providers': { type: 'list' },
  'errors.deadletterqueue.auto.create.topics.enable': flag,
  'errors.deadletterqueue.topic.name.prefix': text,
  'follower.fetch.last.tiered.offset.enable': flag,
  'group.consumer.assignment.interval.ms': count,
  'group.consumer.assignor.offload.enable': flag,
  'group.coordinator.cached.buffer.max.bytes': bytes,
  'group.share.assignment.interval.ms': count,
  'group.share.assignor.offload.enable': flag,
  'group.streams.assignment.interval.ms': count,
  'group.streams.assignor.offload.enable': flag,
  'leader.replication.throttled.rate': count,
  'log.cleaner.io.buffer.load.factor': { type: 'double' },
  'log.cleaner.io.buffer.size': count,
  'log.cleaner.threads': count,
  'log.flush.interval.messages': bytes,
  'log.flush.interval.ms': { type: 'long' },
  'log.local.retention.bytes': { type: 'long', min: -2 },
  'log.local.retention.ms': { type: 'long', min: -2 },
  'log.preallocate': flag,
  'log.remote.copy.lag.bytes': { type: 'long', min: -1 },
  'log.remote.copy.lag.ms': { type: 'long', min: -1 },
  'log.roll.jitter.ms': { type: 'long' },
  'max.decompressed.message.bytes': positive,
  'metric.reporters': { type: 'list' },
  'num.io.threads': positive,
  'num.network.threads': positive,
  'num.recovery.threads.per.data.dir': positive,
  'num.replica.fetchers': positive,
  'remote.fetch.max.wait.ms': positive,
  'remote.list.offsets.request.timeout.ms': bytes,
  'remote.log.index.file.cache.total.size.bytes': bytes,
  'remote.log.manager.copier.thread.pool.size': positive,
  'remote.log.manager.copy.max.bytes.per.second': bytes,
  'remote.log.manager.expiration.thread.pool.size': positive,
  'remote.log.manager.fetch.max.bytes.per.second': bytes,
  'remote.log.manager.follower.thread.pool.size': positive,
  'remote.log.reader.threads': positive,
  'share.coordinator.cached.buffer.max.bytes': bytes,
  'transaction.partition.verification.enable': flag,
};

/** The settings of `ssl.*` and `sasl.*` that Kafka allows changing for one broker. */
const dynamicSecurityKeys =
  /^(ssl\.(?!allow|principal)|sasl\.(kerberos|login\.refresh|enabled|jaas|mechanism\.inter)|principal\.builder|listener\.name)/;

export const unusedBrokerSettings: Settings = Object.fromEntries(
  Object.entries(unused).map(([key, form]): [string, Setting] => {
    const { reason = '' } = unsupportedKeyOf(key) ?? {};
    return [key, { ...form, withoutEffect: reason, doc: 'A setting of Kafka.' } as Setting];
  }),
);

const ownKeys = Object.keys(brokerConfigDefinition.settings);

/**
 * The definition of a dynamic setting that none of Naru's tables lists. As in a properties file, the setting is either
 * unused or rejected. It is static if Kafka reads it only at startup.
 */
export function unsupportedBrokerSetting(key: string): Setting | undefined {
  if (olderNames.has(key)) return { type: 'string', isStatic: true, doc: 'An older name of another setting.' };
  const known = unsupportedKeyOf(key);
  if (known === undefined && !isPluginKey(key, ownKeys)) return undefined;
  const { reason, refuses, isUnknownToKafka } = known ?? {
    reason: pluginReason,
    refuses: () => false,
    isUnknownToKafka: true,
  };
  return {
    type: 'string',
    withoutEffect: reason,
    refuse: (value) => (refuses(value) ? reason : undefined),
    isStatic: !isUnknownToKafka && !dynamicSecurityKeys.test(key),
    doc: 'A setting of Kafka.',
  };
}
