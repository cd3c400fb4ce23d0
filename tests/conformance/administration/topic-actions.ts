import { apis, zeroUuid } from '@naru/kafka-protocol';
import type { Action, Choices } from './choices.ts';
import { resourceTypes, settingOf } from './config-actions.ts';

const timeoutMs = 30_000;

function replicas(choose: Choices): number[] {
  return choose.mostly([1], [], [1, 1], [9], [-1]);
}

/** Different topics, each with different partitions. */
export function partitionsByTopic(choose: Choices): { name: string; topicId: string; partitionIndexes: number[] }[] {
  return Array.from(new Set(choose.list(() => choose.topic())), (name) => {
    const partitionIndexes = [...new Set([choose.partition(), choose.partition()])];
    return { name, topicId: choose.topicId(name), partitionIndexes };
  });
}

/** Like `partitionsByTopic`, with further fields for each partition. */
export function partitionsWith<T>(
  choose: Choices,
  fields: () => T,
): { name: string; topicId: string; partitions: (T & { partitionIndex: number })[] }[] {
  return partitionsByTopic(choose).map(({ partitionIndexes, ...topic }) => {
    return { ...topic, partitions: partitionIndexes.map((partitionIndex) => ({ partitionIndex, ...fields() })) };
  });
}

const createTopics: Action = (choose) => {
  const topics = choose.list(() => {
    const isAssigned = choose.chance(0.25);
    const indexes = isAssigned ? choose.mostly([0, 1], [1], [1, 0]) : [];
    return {
      name: choose.mostly(
        choose.session.name(choose.pick(['new.one', 'other', 'third', 'orders'])),
        choose.topic(),
        '',
        '..',
      ),
      numPartitions: choose.mostly(isAssigned ? -1 : 2, -1, 0, -2, 1),
      replicationFactor: choose.mostly(isAssigned ? -1 : 1, -1, 0, -2, 2),
      assignments: indexes.map((partitionIndex) => ({ partitionIndex, brokerIds: replicas(choose) })),
      configs: choose.flag() ? [] : [settingOf(choose, resourceTypes.topic)],
    };
  });
  return choose.send(apis.createTopics, { topics, timeoutMs, validateOnly: choose.chance(0.4) });
};

export const deleteTopics: Action = (choose) => {
  const topicNames = choose.list(() => choose.topic());
  const topics = topicNames.map((name) => {
    const usual = choose.pick([
      { name, topicId: zeroUuid },
      { name: null, topicId: choose.topicId(name) },
    ]);
    return choose.mostly(usual, { name, topicId: choose.topicId() }, { name: null, topicId: zeroUuid });
  });
  return choose.send(apis.deleteTopics, { topics, topicNames, timeoutMs });
};

export const createPartitions: Action = (choose) => {
  const topics = choose.list(() => ({
    name: choose.topic(),
    count: choose.mostly(2 + choose.nextInt(3), 0, -1, 1),
    assignments: choose.chance(0.3) ? choose.list(() => ({ brokerIds: replicas(choose) })) : null,
  }));
  return choose.send(apis.createPartitions, { topics, timeoutMs, validateOnly: choose.chance(0.3) });
};

const concurrentChanges: Action = (choose) => {
  const name = choose.topic();
  return choose.pick([
    () => choose.race(apis.createTopics, { topics: [{ name, numPartitions: 1, replicationFactor: 1 }], timeoutMs }),
    () => choose.race(apis.createPartitions, { topics: [{ name, count: 3 }], timeoutMs, validateOnly: false }),
  ])();
};

const metadata: Action = (choose) => {
  const sender = choose.sender(apis.metadata);
  const isById = sender.version >= 12 && choose.flag();
  const topics = choose.list(() => (isById ? { name: null, topicId: choose.topicId() } : { name: choose.topic() }));
  const include = {
    includeClusterAuthorizedOperations: choose.flag(),
    includeTopicAuthorizedOperations: choose.flag(),
  };
  return choose.send(
    apis.metadata,
    { topics: sender.version === 0 ? topics : choose.mostly(topics, null), ...include },
    sender,
  );
};

function selection(choose: Choices): { topic: string; partitions: number[] }[] | null {
  const named = partitionsByTopic(choose).map(({ name, partitionIndexes }) => ({
    topic: name,
    partitions: partitionIndexes,
  }));
  return choose.mostly(named, null);
}

export const topicActions: readonly Action[] = [
  createTopics,
  createTopics,
  createTopics,
  deleteTopics,
  createPartitions,
  concurrentChanges,
  metadata,
  (choose) =>
    choose.send(apis.describeTopicPartitions, {
      topics: choose.list(() => ({ name: choose.topic() })),
      responsePartitionLimit: choose.pick([2_000, 2_000, 1, 2, 3]),
      cursor: choose.chance(0.3) ? { topicName: choose.topic(), partitionIndex: choose.partition() } : null,
    }),
  (choose) =>
    choose.send(apis.deleteRecords, {
      topics: partitionsWith(choose, () => ({ offset: choose.pick([0, 1, 3, 9, -1, -2]) })),
      timeoutMs,
    }),
  (choose) =>
    choose.send(apis.listOffsets, {
      isolationLevel: choose.nextInt(2),
      topics: partitionsWith(choose, () => ({ timestamp: choose.pick([-1, -2, 0, 1_002, 5_000]) })),
    }),
  (choose) => choose.send(apis.electLeaders, { electionType: choose.nextInt(2), topicPartitions: selection(choose) }),
  (choose) =>
    choose.send(apis.alterPartitionReassignments, {
      topics: partitionsWith(choose, () => ({ replicas: choose.mostly(replicas(choose), null) })),
    }),
  (choose) => choose.send(apis.listPartitionReassignments, { topics: choose.mostly(partitionsByTopic(choose), null) }),
  (choose) => choose.send(apis.describeProducers, { topics: partitionsByTopic(choose) }),
  (choose) => choose.send(apis.describeLogDirs, { topics: selection(choose) ?? [] }),
];
