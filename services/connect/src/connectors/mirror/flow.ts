import {
  type Admin,
  Client,
  type TopicDescription,
  type TopicPartition,
  UnknownTopicOrPartitionError,
} from '@naru/client';
import type { TaskContext } from '../../api/connector.ts';
import { ConnectError } from '../../api/errors.ts';
import { partitionKey } from '../../api/partition-key.ts';
import type { Properties } from '../../api/plugin.ts';
import { problemOf } from '../../data/values.ts';
import { byteConverters, type FlowConfig, matcher } from './settings.ts';

/** The deadline of a wait that consists of several requests. The task then restarts with new connections. */
export const waitMsMax = 60_000;

export const internalTopic: RegExp = /^__|^(mm2|mirror)-.*internal$|.checkpoints.internal$/;

/** What the definitions of the two connectors of a mirror have in common. */
export const flowDefinition = {
  defaults: byteConverters,
  prefixes: ['source.cluster.', 'source.consumer.', 'source.admin.', 'target.cluster.'],
  renamed: {
    'topics.blacklist': 'topics.exclude',
    'groups.blacklist': 'groups.exclude',
    'config.properties.blacklist': 'config.properties.exclude',
  },
  unsupported: {
    'topic.filter.class': "use 'topics' and 'topics.exclude'",
    'group.filter.class': "use 'groups' and 'groups.exclude'",
    'config.property.filter.class': "use 'config.properties.exclude'",
  },
  validate(_config: unknown, properties: Properties): Properties {
    const settings = clientSettings(properties, 'source.cluster.');
    const problem = problemOf(() => new Client({ ...settings, logger: false }));
    if (problem === undefined) return {};
    const key = Object.keys(settings).find((name) => problem.includes(name)) ?? 'bootstrap.servers';
    return { [`source.cluster.${key}`]: problem };
  },
} as const;

/** A topic of the source and its copy. */
export interface TopicPair {
  readonly source: string;
  readonly target: string;
  /** The number of partitions that both topics have. */
  readonly partitions: number;
  /** Changes when either topic is deleted and created again, which invalidates all offsets. */
  readonly topicIds: string;
}

/** The two clusters of a mirror, and the topics that it copies. */
export class Flow {
  readonly sourceClient: Client;
  readonly source: Admin;
  readonly target: Admin;
  readonly #context: TaskContext<FlowConfig>;
  readonly #prefix: string;
  #isOneCluster = false;

  private constructor(context: TaskContext<FlowConfig>) {
    const { config, properties, client, log } = context;
    this.#context = context;
    this.sourceClient = new Client({
      ...clientSettings(properties, 'source.cluster.'),
      logger: log,
      runtime: client.runtime,
    });
    this.source = this.sourceClient.admin(clientSettings(properties, 'source.admin.'));
    this.target = client.admin();
    const keepsNames = config['replication.policy.class'].endsWith('IdentityReplicationPolicy');
    this.#prefix = keepsNames ? '' : config['source.cluster.alias'] + config['replication.policy.separator'];
  }

  /** The connections are closed when the task ends, which also ends the calls that wait for a cluster. */
  static async open(context: TaskContext<FlowConfig>): Promise<Flow> {
    context.signal.throwIfAborted();
    const flow = new Flow(context);
    context.signal.addEventListener('abort', () => flow.sourceClient.close({ timeoutMs: 0 }).catch(() => {}));
    await flow.#checkClusters();
    return flow;
  }

  targetName(topic: string): string {
    return this.#prefix + topic;
  }

  /** Returns the topics of the source that the settings select. */
  async selectedTopics(): Promise<TopicDescription[]> {
    const { config } = this.#context;
    const { 'replication.policy.separator': separator, 'target.cluster.alias': alias } = config;
    const isSelected = matcher(config.topics, config['topics.exclude']);
    // A topic that has come from the target must not return to it.
    const isCopy = (name: string): boolean =>
      this.#prefix !== '' &&
      (name.split(separator).slice(0, -1).includes(alias) || (this.#isOneCluster && name.startsWith(this.#prefix)));
    const names = (await this.source.listTopics()).map(({ name }) => name);
    const selected = names.filter((name) => isSelected(name) && !internalTopic.test(name) && !isCopy(name));
    return [...(await existingTopics(this.source, selected)).values()];
  }

  /** Returns those of the topics that have a copy, by their names in the source. */
  async pairs(topics: readonly TopicDescription[]): Promise<Map<string, TopicPair>> {
    const names = topics.map(({ name }) => this.targetName(name));
    const copies = await existingTopics(this.target, names);
    const pairs = new Map<string, TopicPair>();
    for (const { name, topicId, partitions } of topics) {
      const copy = copies.get(this.targetName(name));
      if (copy === undefined) continue;
      const count = Math.min(partitions.length, copy.partitions.length);
      pairs.set(name, { source: name, target: copy.name, partitions: count, topicIds: `${topicId} ${copy.topicId}` });
    }
    return pairs;
  }

  async #checkClusters(): Promise<void> {
    const { properties, log, signal, client } = this.#context;
    const idOf = async (admin: Admin): Promise<string> => (await admin.describeCluster({ signal })).clusterId;
    const targetId = await idOf(this.target);
    this.#isOneCluster = (await idOf(this.source)) === targetId;
    if (this.#isOneCluster && this.#prefix === '') {
      throw new ConnectError("each topic would be copied into itself: the source must not be the worker's cluster");
    }
    if (!properties['target.cluster.bootstrap.servers']) return;
    const named = new Client({
      ...clientSettings(properties, 'target.cluster.'),
      logger: log,
      runtime: client.runtime,
    });
    if ((await idOf(named.admin()).finally(() => named.close())) === targetId) return;
    throw new ConnectError(
      "'target.cluster.bootstrap.servers' is not the worker's cluster: use a worker of the target",
    );
  }
}

export function clientSettings(properties: Properties, prefix: string): Properties {
  const own = Object.entries(properties).filter(([key]) => key.startsWith(prefix) && key !== `${prefix}alias`);
  return Object.fromEntries(own.map(([key, value]) => [key.slice(prefix.length), value]));
}

export async function existingTopics(admin: Admin, names: readonly string[]): Promise<Map<string, TopicDescription>> {
  const topics = new Map<string, TopicDescription>();
  for (const topic of names.length === 0 ? [] : await admin.describeTopics(names).settled()) {
    if ('partitions' in topic) topics.set(topic.name, topic);
    else if (!(topic.error instanceof UnknownTopicOrPartitionError)) throw topic.error;
  }
  return topics;
}

/** Returns a lookup of the first offsets or the end offsets of the partitions. */
export async function offsetsAt(
  admin: Admin,
  partitions: readonly TopicPartition[],
  spec: 'earliest' | 'latest',
  isolationLevel: 'read_committed' | 'read_uncommitted' = 'read_uncommitted',
): Promise<(partition: TopicPartition) => bigint> {
  const queries = partitions.map(({ topic, partition }) => ({ topic, partition, spec }));
  const listed = queries.length === 0 ? [] : await admin.listOffsets(queries, { isolationLevel });
  const offsets = new Map(listed.map((one) => [partitionKey(one), one.offset]));
  return (partition) => offsets.get(partitionKey(partition)) ?? 0n;
}
