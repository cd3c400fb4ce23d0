// Converts between the types of the admin API and the messages on the wire.
import { errorCodes } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { earliestTimestamp, latestTimestamp, maxTimestamp } from '../consumer/offset-lookup.ts';
import { type KafkaError, type KafkaErrorClass, NotControllerError } from '../errors.ts';
import { errorFromCode } from '../errors-from-wire.ts';
import type {
  AnyConfigResource,
  AnyConfigSource,
  ConfigEntry,
  NewTopic,
  OffsetSpec,
  PartitionDescription,
  TopicDescription,
  TopicOutcome,
} from './admin-results.ts';

const configSources: Readonly<Record<number, AnyConfigSource>> = {
  1: 'dynamic-topic',
  2: 'dynamic-broker',
  3: 'dynamic-default-broker',
  4: 'static-broker',
  5: 'default',
  7: 'dynamic-client-metrics',
  8: 'dynamic-group',
};

export function toWireTopic(topic: NewTopic, topicId: string): broker.NewTopic {
  const { name, partitions, replicationFactor, assignments, configs } = topic;
  return {
    name,
    topicId,
    numPartitions: partitions ?? -1,
    replicationFactor: replicationFactor ?? -1,
    assignments: (assignments ?? []).map((brokerIds) => ({ brokerIds: [...brokerIds] })),
    configs: asText(configs ?? {}),
  };
}

export function asText(configs: Readonly<Record<string, string | number | boolean>>): Record<string, string> {
  return Object.fromEntries(Object.entries(configs).map(([name, value]) => [name, String(value)]));
}

/** Treats the expected error as a success, because the requested state already exists. */
export function withoutError(outcome: TopicOutcome, expected: KafkaErrorClass): TopicOutcome {
  return outcome.error instanceof expected ? { ...outcome, error: undefined } : outcome;
}

export function toOutcome(result: broker.TopicResult): TopicOutcome {
  const error = toError(result.errorCode, result.errorMessage, result.name);
  const isDone = error === undefined;
  return {
    name: result.name,
    error,
    topicId: isDone && result.topicId !== '' ? result.topicId : undefined,
    partitions: isDone && result.numPartitions > 0 ? result.numPartitions : undefined,
    replicationFactor: isDone && result.replicationFactor > 0 ? result.replicationFactor : undefined,
  };
}

export function toError(code: number, message: string, topic?: string): KafkaError | undefined {
  return code === 0 ? undefined : errorFromCode(code, message, { topic });
}

/** Returns a retriable error if one of the results says that the broker is no longer the controller. */
export function controllerMoved(results: readonly { readonly errorCode: number }[]): KafkaError | undefined {
  const hasMoved = results.some(({ errorCode }) => errorCode === errorCodes.NOT_CONTROLLER);
  return hasMoved ? new NotControllerError('the controller has moved') : undefined;
}

export function describeTopic(topic: broker.TopicMetadata): TopicDescription {
  const partitions = topic.partitions.map(
    (p): PartitionDescription => ({
      partition: p.partition,
      leader: p.leaderId < 0 ? undefined : p.leaderId,
      leaderEpoch: p.leaderEpoch,
      replicas: p.replicas,
      isr: p.isr,
      elr: p.elr,
      lastKnownElr: p.lastKnownElr,
      offlineReplicas: p.offlineReplicas,
      addingReplicas: p.addingReplicas,
      removingReplicas: p.removingReplicas,
    }),
  );
  partitions.sort((a, b) => a.partition - b.partition);
  return { name: topic.name, topicId: topic.topicId, internal: topic.internal, partitions };
}

const tieredTimestamps = { 'earliest-local': -4, 'latest-tiered': -5, 'earliest-pending-upload': -6 };

export function toTimestamp(spec: OffsetSpec): number {
  if (typeof spec === 'object' && Number.isSafeInteger(spec?.timestamp)) return spec.timestamp;
  const known = {
    latest: latestTimestamp,
    earliest: earliestTimestamp,
    'max-timestamp': maxTimestamp,
    ...tieredTimestamps,
  };
  if (typeof spec === 'string' && Object.hasOwn(known, spec)) return known[spec];
  const given = typeof spec === 'object' ? JSON.stringify(spec) : spec;
  const usage = "use 'latest', 'earliest', 'max-timestamp' or { timestamp }, in milliseconds since the epoch";
  throw new TypeError(`${given} is not an offset: ${usage}`);
}

export function toResource({ resource }: broker.ConfigDescription): AnyConfigResource {
  return { type: (resource?.type ?? 'topic') as AnyConfigResource['type'], name: resource?.name ?? '' };
}

export function toEntry(entry: broker.ConfigEntry): ConfigEntry<AnyConfigSource> {
  const shown = (value: string): string | undefined => (entry.sensitive ? undefined : value);
  const source = configSources[entry.source] ?? 'unknown';
  return {
    name: entry.name,
    value: shown(entry.value),
    source,
    isDefault: source === 'default',
    readOnly: entry.readOnly,
    sensitive: entry.sensitive,
    documentation: entry.documentation,
    synonyms: entry.synonyms.map(({ name, value, source: from }) => {
      return { name, value: shown(value), source: configSources[from] ?? 'unknown' };
    }),
  };
}
