import type { Admin, TopicPartition } from '@naru/client';
import { ConfigError } from '@naru/config';
import type { Properties } from '../api/plugin.ts';
import { withoutPrefix } from '../plugins/form.ts';
import { unlessDefault } from '../plugins/topic-settings.ts';
import { ensureTopic } from '../tasks/topics.ts';

/**
 * Creates one of the topics of distributed workers if it is missing, and returns its partitions. `settings` are the
 * parsed values of `properties`. Throws a `ConfigError` if an existing topic could lose or reorder its entries.
 */
export async function ensureStorageTopic(
  admin: Admin,
  kind: 'config' | 'offset' | 'status',
  { settings, properties }: { readonly settings: Readonly<Record<string, unknown>>; readonly properties: Properties },
): Promise<TopicPartition[]> {
  const prefix = `${kind}.storage.`;
  const key = `${prefix}topic`;
  const name = settings[key] as string;
  const configs = Object.entries(withoutPrefix(properties, prefix)).filter(
    ([suffix]) => suffix !== 'partitions' && !Object.hasOwn(settings, prefix + suffix),
  );
  const count = await ensureTopic(admin, {
    name,
    partitions: kind === 'config' ? 1 : unlessDefault(settings[`${prefix}partitions`] as number),
    replicationFactor: unlessDefault(settings[`${prefix}replication.factor`] as number),
    configs: { ...Object.fromEntries(configs), 'cleanup.policy': 'compact' },
  });
  if (kind === 'config' && count > 1) {
    throw new ConfigError(key, `the topic ${name} has ${count} partitions: '${key}' needs a topic with one partition`);
  }
  // Without the permission to describe the topic's settings, the check is omitted, as in Kafka Connect.
  const [described] = await admin.describeConfigs([{ type: 'topic', name }]).settled();
  const policy = described?.entries.find((entry) => entry.name === 'cleanup.policy')?.value ?? 'compact';
  if (policy !== 'compact') {
    throw new ConfigError(key, `the topic ${name} of '${key}' would lose entries: set its cleanup.policy to compact`);
  }
  return Array.from({ length: count }, (_, partition) => ({ topic: name, partition }));
}
