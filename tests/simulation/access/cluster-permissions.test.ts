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

test('in an open cluster, only a Deny prevents the creation of a topic', async () => {
  const world = await AccessWorld.start(allowsEveryone);
  const topics = [{ name: 'new', numPartitions: 1, replicationFactor: 1 }];
  const create = async () => (await world.ask(apis.createTopics, { topics, timeoutMs }))?.topics;
  await world.acls.set([readable, { ...denied, operation: 'create' }]);
  await world.ask(apis.metadata, { topics, allowAutoTopicCreation: true });
  expect(await create()).toMatchObject([{ errorMessage: "User:ANONYMOUS needs Create on Topic 'new'." }]);
  await world.acls.set([readable]);
  expect(await create()).toMatchObject([{ errorCode: 0 }]);
});
