import { workersOf } from '@naru/runtime';
import { logConfigOf } from '../config/log-config-reader.ts';
import { createInternalTopics } from '../requests/admin/create-topics.ts';
import { DeadLetterWriter, type DeadLetterWriterOptions } from '../shares/dead-letters/dead-letter-writer.ts';
import { internalTopicError } from '../state-topics/internal-topic.ts';
import type { BrokerContext } from './broker-context.ts';
import type { Cluster } from './cluster.ts';
import type { Control } from './controller.ts';
import type { Replication } from './replication.ts';

const createTimeoutMs = 10_000;

export function deadLetterWriter(
  { config, dynamic, runtime, logger }: BrokerContext,
  parts: { readonly cluster: Cluster; readonly replication: Replication; readonly control: Control },
  settingsOf: DeadLetterWriterOptions['settingsOf'],
): DeadLetterWriter {
  const { clock, random } = runtime;
  const { publisher } = parts.cluster;
  const createTopic = async (name: string): Promise<string | undefined> => {
    if (!dynamic.get('errors.deadletterqueue.auto.create.topics.enable')) return undefined;
    const configs = { 'errors.deadletterqueue.group.enable': 'true', 'cleanup.policy': 'delete' };
    const topics = [{ name, topicId: '', numPartitions: -1, replicationFactor: -1, assignments: [], configs }];
    const request = { topics, timeoutMs: createTimeoutMs, validateOnly: false };
    const { forwarder } = parts.control;
    return internalTopicError(await createInternalTopics({ publisher, forwarder, clock, random }, request));
  };
  return new DeadLetterWriter({
    brokerId: config['broker.id'],
    publisher,
    replicas: parts.replication.replicas,
    peers: parts.replication.peers,
    workers: workersOf(runtime),
    clock,
    decodedBytesMax: config['batch.max.decoded.bytes'],
    topicPrefix: () => dynamic.get('errors.deadletterqueue.topic.name.prefix'),
    settingsOf,
    configOf: (topic) => logConfigOf(dynamic.topicDefaults, topic.config, logger),
    createTopic,
  });
}
