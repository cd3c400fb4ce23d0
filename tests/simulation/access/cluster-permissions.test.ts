import { apis, kafkaError } from '@naru/kafka-protocol';
import { brokerMethods } from '@naru/rpc';
import { describe, expect, test } from 'vitest';
import { AccessWorld } from './access-world.ts';
import { everything, type Rule } from './acls.ts';
import { names } from './samples.ts';

const timeoutMs = 5_000;
const allowsEveryone = { 'allow.everyone.if.no.acl.found': true };
const onCluster: Rule = { permission: 'allow', operation: 'all', type: 'cluster' };
const readable: Rule = { permission: 'allow', operation: 'read', type: 'topic' };
const denied: Rule = { permission: 'deny', operation: 'delete', type: 'topic' };

type Deletion = (world: AccessWorld) => Promise<{ topics: readonly { errorCode: number }[] } | undefined>;

describe.each<[string, Deletion]>([
  ['by name', (world) => world.ask(apis.deleteTopics, { topicNames: [names.topic], timeoutMs }, 5)],
  ['by id', (world) => world.ask(apis.deleteTopics, { topics: [{ topicId: world.topicId }], timeoutMs })],
  [
    "with Naru's protocol",
    ({ cluster, channel }) =>
      cluster.sim.complete(channel.call(brokerMethods.deleteTopics, { names: [names.topic], timeoutMs })),
  ],
])('a deletion %s', (_, remove) => {
  test.each<[string, boolean, readonly Rule[], Record<string, string | boolean>]>([
    ['a Deny on the topic and All on everything', false, [...everything, denied], {}],
    ['a Deny on the topic and an open cluster', false, [denied], allowsEveryone],
    ['another ACL on the topic and an open cluster', false, [readable], allowsEveryone],
    ['another ACL on the topic and All on the cluster', true, [readable, onCluster], allowsEveryone],
    ['no ACLs and an open cluster', true, [], allowsEveryone],
    ['All on the topic and a Deny on the cluster', true, [...everything, { ...denied, type: 'cluster' }], {}],
    ['a Deny for a super user', true, [denied], { 'super.users': 'User:ANONYMOUS' }],
  ])('with %s succeeds: %s', async (_, isDeleted, rules, settings) => {
    const world = await AccessWorld.start(settings);
    await world.acls.set(rules);
    const errors = (await remove(world))?.topics.map(({ errorCode }) => kafkaError(errorCode).name);
    expect(errors).toEqual([isDeleted ? 'NONE' : 'TOPIC_AUTHORIZATION_FAILED']);
    expect(world.topicId === '').toBe(isDeleted);
  });
});

const setting = 'allow.cluster.create.if.topic.denied';
const permissions = ['allow', 'deny', undefined] as const;
const newTopic = { topicId: '', numPartitions: 1, replicationFactor: 1, assignments: [] };

type Result = { readonly errorCode: number; readonly errorMessage?: string | null };
type Creation = (world: AccessWorld, name: string) => Promise<{ topics: readonly Result[] } | undefined>;

const creations: Readonly<Record<string, Creation>> = {
  kafka: (world, name) => world.ask(apis.createTopics, { topics: [{ ...newTopic, name }], timeoutMs }),
  naru: ({ cluster, channel }, name) => {
    const topics = [{ ...newTopic, name, configs: {} }];
    return cluster.sim.complete(channel.call(brokerMethods.createTopics, { topics, timeoutMs, validateOnly: false }));
  },
  automatic: (world, name) => world.ask(apis.metadata, { topics: [{ name }], allowAutoTopicCreation: true }),
};

describe.each([false, true])('in a cluster that is open: %s', (isOpen) => {
  test.each([false, true])(`a creation follows ${setting}=%s, which is named only if it helps`, async (isSet) => {
    const settings = { ...(isOpen && allowsEveryone), ...(isSet && { [setting]: true }) };
    const world = await AccessWorld.start({ 'auto.create.topics.enable': true, ...settings });
    const rulesOf = (type: Rule['type'], permission?: Rule['permission']): Rule[] =>
      permission === undefined ? [] : [{ permission, operation: 'create', type }];
    for (const [cluster, topic] of permissions.flatMap((first) => permissions.map((second) => [first, second]))) {
      await world.acls.set([readable, ...rulesOf('cluster', cluster), ...rulesOf('topic', topic)]);
      const kafkaCreates = cluster === 'allow' || (isOpen && cluster === undefined) || topic === 'allow';
      const isCreated = kafkaCreates && (isSet || topic !== 'deny');
      for (const [way, create] of Object.entries(creations)) {
        const name = `${way}-${cluster}-${topic}`;
        const [result] = (await create(world, name))?.topics ?? [];
        await world.cluster.sim.runFor(1_000);
        const log = Buffer.from(world.cluster.node('b1').disk.contentOf('/data/audit.log')).toString();
        expect(kafkaError(result!.errorCode).name, name).toBe(isCreated ? 'NONE' : 'TOPIC_AUTHORIZATION_FAILED');
        expect(world.cluster.broker(1).publisher.image.topics.has(name), name).toBe(isCreated);
        const refusal = new RegExp(`Create on Topic '${name}'.*${setting}=true`);
        for (const text of way === 'automatic' ? [log] : [log, result!.errorMessage ?? ''])
          expect(refusal.test(text), name).toBe(kafkaCreates && !isCreated);
      }
    }
  });
});

test.each([false, true])(`a refused deletion does not depend on ${setting}=%s`, async (isSet) => {
  const world = await AccessWorld.start({ [setting]: isSet });
  await world.acls.set([...everything, denied]);
  const response = await world.ask(apis.deleteTopics, { topicNames: [names.topic], timeoutMs }, 5);
  expect(response?.topics).toMatchObject([{ errorMessage: `User:ANONYMOUS needs Delete on Topic '${names.topic}'.` }]);
});
