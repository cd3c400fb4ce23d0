import { apis } from '@naru/kafka-protocol';
import { BatchBuilder } from '@naru/record';
import { type Action, Choices } from './choices.ts';
import type { Scenario } from './clusters.ts';
import { configActions, resourceTypes, settingNames } from './config-actions.ts';
import { brokerSettings, type Target } from './connection.ts';
import { beginTransaction, examples } from './examples.ts';
import { groupActions } from './group-actions.ts';
import { securityActions, validAcl } from './security-actions.ts';
import { anyAcl, type Exchange, Session, type Transcripts } from './session.ts';
import { createPartitions, deleteTopics, topicActions } from './topic-actions.ts';

const actionsPerSequence = 40;

/** A sequence that keeps to one subject reaches deeper states. */
const subjects: readonly (readonly Action[])[] = [
  topicActions,
  configActions,
  securityActions,
  groupActions,
  [...groupActions, createPartitions, deleteTopics],
  [...topicActions, ...configActions, ...securityActions, ...groupActions],
];

/** The names of all examples, and `count` seeds. */
export function sequenceIds(firstSeed: number, count: number): string[] {
  return [...Object.keys(examples), ...Array.from({ length: count }, (_, i) => String(firstSeed + i))];
}

export function onOneBroker(ids: readonly string[]): Scenario {
  return { nodes: 1, settings: brokerSettings, run: (cluster) => runSequences(cluster, ids) };
}

/** Runs the sequences on a new cluster. */
export async function runSequences(target: Target, ids: readonly string[]): Promise<Transcripts> {
  const first = new Session(target, 'start');
  const offsetsTopic = {
    name: '__consumer_offsets',
    numPartitions: 1,
    replicationFactor: 1,
    configs: [{ name: 'cleanup.policy', value: 'compact' }],
  };
  for (let i = 0; i < 2; i++) await first.send(apis.createTopics, { topics: [offsetsTopic] }, { version: 4 });
  await first.send(apis.createTopics, {
    topics: [{ ...offsetsTopic, name: '__transaction_state' }],
    validateOnly: true,
  });
  await first.awaitCoordinators();
  await first.close();
  const transcripts: Record<string, readonly Exchange[]> = { start: first.exchanges };
  for (const id of ids) {
    const session = new Session(target, id);
    const choose = new Choices(session, id);
    await createTopics(session);
    await (examples[id]?.(choose) ?? generate(choose, subjects[Number(id) % subjects.length] ?? []));
    await session.close();
    transcripts[id] = session.exchanges;
  }
  return transcripts;
}

async function createTopics(session: Session): Promise<void> {
  const topics = ['orders', 'secret'].map((name) => ({
    name: session.name(name),
    numPartitions: 2,
    replicationFactor: 1,
  }));
  await session.send(apis.createTopics, { topics }, { version: 4 });
  const builder = new BatchBuilder();
  for (const timeMs of [1_000, 1_001, 1_002]) builder.append(Buffer.from('key'), Buffer.from('value'), timeMs);
  const records = { name: session.name('orders'), partitions: [{ index: 0, records: builder.close() }] };
  await session.send(apis.produce, { acks: -1, timeoutMs: 30_000, topics: [records] }, { version: 9 });
}

async function generate(choose: Choices, actions: readonly Action[]): Promise<void> {
  const { session } = choose;
  await session.send(apis.createAcls, { creations: Array.from({ length: 20 }, () => validAcl(choose)) });
  if (actions === securityActions) await beginTransaction(session);
  for (let i = 0; i < actionsPerSequence; i++) await choose.pick(actions)(choose);
  await describeState(session);
}

async function describeState(session: Session): Promise<void> {
  const named = (...names: string[]): string[] => names.map((name) => session.name(name));
  const groupIds = named('classic', 'consumer', 'manual', 'unknown');
  const configured = [
    [resourceTypes.topic, named('orders', 'secret', 'new.one', 'other', 'third')],
    [resourceTypes.broker, ['', '1']],
    [resourceTypes.group, groupIds],
    [resourceTypes.clientMetrics, named('metrics')],
  ] as const;
  const resources = configured.flatMap(([resourceType, names]) =>
    names.map((resourceName) => ({ resourceType, resourceName, configurationKeys: settingNames(resourceType) })),
  );
  await session.send(apis.metadata, { topics: null });
  await session.send(apis.describeConfigs, { resources });
  await session.send(apis.describeAcls, anyAcl);
  await session.send(apis.describeClientQuotas, { components: [], strict: false });
  await session.send(apis.describeUserScramCredentials, { users: null });
  await session.send(apis.describeGroups, { groups: groupIds });
  await session.send(apis.consumerGroupDescribe, { groupIds, includeAuthorizedOperations: false });
  await session.send(apis.offsetFetch, { groups: groupIds.map((groupId) => ({ groupId, topics: null })) });
}
