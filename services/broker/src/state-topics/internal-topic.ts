import { errorCodes } from '@naru/kafka-protocol';
import type { broker } from '@naru/rpc';
import { logConfigDefinition } from '../log/log-config.ts';

export interface InternalTopic {
  readonly name: string;
  /** 0 means one partition per broker. */
  readonly partitions: number;
  readonly replicationFactor: number;
  /** The replication factor was configured; false for the default. */
  readonly isFactorGiven: boolean;
  readonly segmentBytes: number;
  /** Topic settings other than the cleanup and segment settings. */
  readonly configs?: Readonly<Record<string, string>>;
}

const createTimeoutMs = 30_000;
/** A cluster may begin with one broker, and the number of partitions cannot change. */
const partitionsMin = 3;

/**
 * Builds the request that creates the internal topic. As in Kafka, a configured replication factor is enforced, and the
 * controller rejects the request until it knows enough brokers. With the default factor, fewer brokers suffice, and the
 * controller adds replicas as brokers register.
 */
export function internalTopicRequest(topic: InternalTopic, knownBrokers: number): broker.CreateTopicsRequest {
  const { replicationFactor, isFactorGiven } = topic;
  return {
    topics: [
      {
        name: topic.name,
        topicId: '',
        numPartitions: topic.partitions > 0 ? topic.partitions : Math.max(partitionsMin, knownBrokers),
        replicationFactor: isFactorGiven ? replicationFactor : Math.max(1, Math.min(replicationFactor, knownBrokers)),
        assignments: [],
        configs: { ...cleanup(), 'segment.bytes': String(topic.segmentBytes), ...topic.configs },
      },
    ],
    timeoutMs: createTimeoutMs,
    validateOnly: false,
  };
}

/** The latest record of a key is needed at any age, so nothing is deleted by age. */
function cleanup(): Record<string, string> {
  const policies: readonly string[] = logConfigDefinition.settings['cleanup.policy'].oneOf ?? [];
  return policies.includes('compact')
    ? { 'cleanup.policy': 'compact' }
    : { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' };
}

/** The reason why the topic could not be created; undefined when it exists. */
export function internalTopicError({ topics: [result] }: broker.CreateTopicsResponse): string | undefined {
  if (result === undefined) return 'no answer';
  if (result.errorCode === errorCodes.NONE || result.errorCode === errorCodes.TOPIC_ALREADY_EXISTS) return undefined;
  return `${result.errorCode} ${result.errorMessage}`;
}
