import type { broker } from '@naru/rpc';
import { batchOf } from '../../tests/harness/aged/requests.ts';
import { inParallel } from '../../tests/harness/aged/wire.ts';
import type { Settings } from '../../tests/harness/node-process.ts';
import type { SweepClient } from './client.ts';
import { counts, type Entry, entriesMax } from './generator.ts';
import { type Call, sessionMs } from './recipes.ts';

export const brokerSettings: Settings = {
  // The client is no super user, so each of its items is looked up in the ACLs.
  'super.users': 'User:admin',
  'allow.everyone.if.no.acl.found': 'true',
  'audit.log.file': 'audit.log',
  'console.enable': 'true',
  'console.authentication.enable': 'false',
  'group.initial.rebalance.delay.ms': 500,
  'group.share.max.size': 2 * counts.member,
  // Members send no heartbeats.
  ...Object.fromEntries(
    ['consumer', 'streams', 'share'].flatMap((type) => [
      [`group.${type}.session.timeout.ms`, sessionMs],
      [`group.${type}.max.session.timeout.ms`, sessionMs],
    ]),
  ),
};

async function createTopics({ call, topicIds }: SweepClient): Promise<void> {
  const name = (entry: Entry): string => entry.name('topic');
  const numPartitions = ({ i }: Entry): number => (i === 0 ? counts.partition : 1);
  const values = { name, numPartitions, validateOnly: false };
  const { topics } = await call<broker.CreateTopicsResponse>('CreateTopics', values, { list: 'topics' });
  for (const topic of topics) topicIds.set(topic.name, topic.topicId);
  await call('Produce', {}, { list: 'partitions' });
  const records = ({ i }: Entry): Uint8Array => batchOf(['value'], Date.now(), 1_000_000 + i);
  await call('Produce', { partition: 0, records, acks: -1 }, { list: 'partitions' });
}

async function createSchedules(call: Call): Promise<void> {
  for (let from = 0; from < counts.schedule; from += 1_000) {
    const id = ({ i }: Entry): string => `schedule-${from + i}`;
    await call('AlterSchedules', { id }, { list: 'changes', lengthMax: 1_000 });
  }
}

async function createPermissions(call: Call): Promise<void> {
  const own = { principal: 'User:ANONYMOUS', operation: 'all' };
  await call('CreateAcls', { ...own, resourceType: 'cluster', resourceName: 'kafka-cluster' });
  for (const resourceType of ['topic', 'group', 'transactional-id']) {
    await call('CreateAcls', { ...own, resourceType, resourceName: '*' });
    await call('CreateAcls', {
      ...own,
      resourceType,
      resourceName: 'denied',
      patternType: 'prefixed',
      permission: 'deny',
    });
  }
  for (let from = 0; from < 2 * counts.resource; from += entriesMax) {
    const resourceName = ({ i }: Entry): string => `resource-${(from + i) >> 1}`;
    const principal = ({ i }: Entry): string => `User:user-${i % counts.user}`;
    await call('CreateAcls', { resourceName, principal }, { list: 'acls' });
  }
  for (let from = 0; from < counts.user; from += 200) {
    const name = ({ outer }: Entry): string => `user-${from + outer}`;
    for (const api of ['AlterUserScramCredentials', 'AlterClientQuotas'])
      await call(api, { name, user: name }, { list: 'alterations', lengthMax: 200 });
  }
}

async function createGroups(call: Call): Promise<void> {
  await call('OffsetCommit', {}, { list: 'offsets' });
  await inParallel(counts.group, 500, (i) => call('OffsetCommit', { groupId: `group-${i}` }));
  for (const [kind, api] of [
    ['consumers', 'ConsumerGroupHeartbeat'],
    ['streams', 'StreamsGroupHeartbeat'],
    ['queue', 'ShareGroupHeartbeat'],
  ] as const) {
    const join = (group: number, member: number): Promise<unknown> => {
      const topics = { subscribedTopics: [`topic-${group}`], sourceTopics: [`topic-${group}`] };
      return call(api, { groupId: `${kind}-${group}`, memberId: `member-${member}`, ...topics });
    };
    await inParallel(counts.member, 200, (i) => join(0, i));
    await inParallel(counts[kind] - 1, 200, (i) => join(i + 1, 0));
  }
}

/** Creates the items of `counts`, and 25,000 producers in the first partition. */
export async function createLargeState(client: SweepClient): Promise<void> {
  const { call } = client;
  for (const keyType of [0, 1]) await call('FindCoordinator', { keyType });
  await createTopics(client);
  await createSchedules(call);
  await createPermissions(call);
  await createGroups(call);
  await inParallel(counts.transactional, 500, (i) => call('InitProducerId', { transactionalId: `transactional-${i}` }));
}
