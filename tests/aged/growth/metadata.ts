// The growth of topics, ACLs, users, quotas and settings.
import { apis } from '@naru/kafka-protocol';
import { brokerMethods } from '@naru/rpc';
import { clientQuotasMax } from '../../../services/broker/src/controller/core/client-quota-change.ts';
import { resourceConfigsMax } from '../../../services/broker/src/controller/core/resource-config-change.ts';
import { inParallel, retry } from '../../harness/aged/wire.ts';
import { range } from '../../harness/expensive-requests.ts';
import { type Growth, nameOf, type Stage, topic } from './stage.ts';

const ofPartitions = { kinds: ['partitions'], steps: 150, width: 1 } as const;
const namesOf = (i: number, count: number, length = 0): string[] =>
  range(count).map((j) => nameOf(`${i}-${j}`, length));

function create(
  stage: Stage,
  names: readonly string[],
  numPartitions: number,
  configs: { name: string; value: string }[] = [],
) {
  const topics = names.map((name) => ({ name, numPartitions, replicationFactor: 1, configs }));
  return stage.kafka(apis.createTopics, 7, { topics, timeoutMs: 60_000 });
}

export const topics: Growth = { ...ofPartitions, name: 'topics', step: (stage, i) => create(stage, [nameOf(i)], 50) };

export const automaticTopics: Growth = {
  ...ofPartitions,
  name: 'automatic topics with long names',
  step: (stage, i) =>
    stage.kafka(apis.metadata, 9, {
      topics: namesOf(i, 50, 200).map((name) => ({ name })),
      allowAutoTopicCreation: true,
    }),
};

export const partitions: Growth = {
  ...ofPartitions,
  name: 'partitions in small steps',
  step: (stage, i) =>
    stage.kafka(apis.createPartitions, 3, {
      topics: [{ name: topic, count: 100 + 50 * i }],
      timeoutMs: 60_000,
      validateOnly: false,
    }),
};

const throttles = (count: number): Record<string, string> => {
  const replicas = range(count)
    .map((partition) => `${1e6 + partition}:1`)
    .join();
  return { 'leader.replication.throttled.replicas': replicas, 'follower.replication.throttled.replicas': replicas };
};

export const configuredTopics: Growth = {
  ...ofPartitions,
  name: 'topics with long settings',
  kinds: ['partitions', 'settings'],
  step: (stage, i) =>
    create(
      stage,
      namesOf(i, 10),
      1,
      Object.entries(throttles(3_000)).map(([name, value]) => ({ name, value })),
    ),
};

/** `alter` adds the entries of one step, or removes them. */
function entries(name: string, steps: number, alter: (stage: Stage, i: number, remove: boolean) => Promise<unknown>) {
  const remove = (stage: Stage, i: number): Promise<unknown> =>
    retry(() => alter(stage, i, true)).catch((error) => /RESOURCE_NOT_FOUND/.test(error) || Promise.reject(error));
  return {
    name,
    kinds: ['settings'],
    steps,
    width: 2,
    step: (stage, i) => alter(stage, i, false),
    cure: (stage, count) => inParallel(count, 2, (i) => remove(stage, i)),
  } satisfies Growth;
}

function acls(name: string, count: number, aclOf: (i: number, j: number) => [resource: string, user: string]): Growth {
  const rule = { resourceType: 'group', patternType: 'literal', host: '*', operation: 'read', permission: 'allow' };
  // The authorizer builds its index only for a client that is not a super user.
  const settings = { 'super.users': 'User:admin', 'allow.everyone.if.no.acl.found': 'true' };
  const growth = entries(name, 600, (stage, i, remove) => {
    const acls = range(count).map((j) => ({
      ...rule,
      resourceName: aclOf(i, j)[0],
      principal: `User:${aclOf(i, j)[1]}`,
    }));
    return remove
      ? stage.grpc(brokerMethods.deleteAcls, { filters: acls })
      : stage.grpc(brokerMethods.createAcls, { acls });
  });
  return { ...growth, settings };
}

export const newAcls = acls('ACLs', 500, (i, j) => [nameOf(`${i}-${j}`), 'reader']);
export const largeAcls = acls('ACLs with long names', 100, (i, j) => [nameOf(i), nameOf(`${i}-${j}`, 2_000)]);
export const growingAcls = acls('ACLs in small steps', 2_000, (i, j) => [nameOf(`${i >> 3}-${j >> 5}`), `${i}-${j}`]);

export const users = entries('users', 400, (stage, i, remove) => {
  const secret = { mechanism: 1, iterations: 4_096, salt: new Uint8Array(32), saltedPassword: new Uint8Array(32) };
  const alterations = namesOf(i, 250, 200).map((user) => ({ ...secret, user, remove }));
  return stage.grpc(brokerMethods.alterUserScramCredentials, { alterations });
});

// A cluster has at most 10,000 quotas, and as many groups with settings. That is too little to fill the heap.
const bounded = (growth: Growth): Growth => ({
  ...growth,
  kinds: [],
  step: (stage, i) => growth.step(stage, i % growth.steps),
});

export const quotas = bounded(
  entries('quotas', clientQuotasMax / 250, (stage, i, remove) => {
    const ops = [{ key: 'producer_byte_rate', value: 1e6, remove }];
    const entries = namesOf(i, 250, 200).map((entityName) => ({ entity: [{ entityType: 'user', entityName }], ops }));
    return stage.kafka(apis.alterClientQuotas, 1, { entries, validateOnly: false });
  }),
);

export function configure(stage: Stage, type: string, names: string[], set: Record<string, string>, remove = false) {
  const change = remove ? { set: {}, remove: Object.keys(set) } : { set, remove: [] };
  const resources = names.map((name) => ({ resource: { type, name }, ...change }));
  return stage.grpc(brokerMethods.alterConfigs, { resources });
}

export const groupSettings = bounded(
  entries('settings of groups', resourceConfigsMax / 250, (stage, i, remove) =>
    configure(stage, 'group', namesOf(i, 250, 200), { 'share.auto.offset.reset': 'earliest' }, remove),
  ),
);

export const metricSettings = entries('long subscriptions to metrics', 300, (stage, i, remove) =>
  configure(stage, 'client-metrics', namesOf(i, 10), { metrics: nameOf(i, 30_000) }, remove),
);

export const topicSettings: Growth = {
  ...entries('settings of topics in small steps', 60 * 8, (stage, i, remove) =>
    configure(stage, 'topic', namesOf(i % 60, 10), throttles(Math.min(3_200, 400 * Math.ceil((i + 1) / 60))), remove),
  ),
  prepare: (stage) => inParallel(60, 2, (i) => create(stage, namesOf(i, 10), 1)),
};
