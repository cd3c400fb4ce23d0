import { apis } from '@naru/kafka-protocol';
import { brokerMethods } from '@naru/rpc';
import { beforeAll, expect, test } from 'vitest';
import { AccessWorld } from './access-world.ts';
import { names } from './samples.ts';

const hidden = `${names.topic}-hidden`;
const acl = { resourceType: 'topic', resourceName: hidden, patternType: 'literal', principal: 'User:ANONYMOUS' };
const denial = { ...acl, host: '*', operation: 'describe', permission: 'deny' };
const timeoutMs = 10_000;
const joinEpoch = 0;

let world: AccessWorld;

beforeAll(async () => {
  world = await AccessWorld.start();
  await world.cluster.createTopic(hidden, 1, 1);
  await world.cluster.untilLed(hidden, 0);
  await deny();
  await world.ask(apis.findCoordinator, { keyType: 0, coordinatorKeys: ['pattern'] });
  await world.cluster.sim.runFor(3_000);
});

async function deny(): Promise<void> {
  const { results } = await world.cluster.sim.complete(
    world.channel.call(brokerMethods.createAcls, { acls: [denial], timeoutMs }),
  );
  expect(results).toMatchObject([{ errorCode: 0 }]);
}

async function allow(): Promise<void> {
  const filters = [{ resourceName: hidden }];
  await world.cluster.sim.complete(world.channel.call(brokerMethods.deleteAcls, { filters, timeoutMs }));
}

test('a pattern assigns only topics that the member may describe, even when permissions change', async () => {
  const { image } = world.cluster.broker(1).publisher;
  const nameOf = (id: string): string | undefined => image.topicNames.get(id);
  let epoch = joinEpoch;
  let owned: readonly { readonly topicId: string; readonly partitions: readonly number[] }[] = [];
  /** The topics that are assigned to the member after some heartbeats. */
  const assigned = async (): Promise<readonly (string | undefined)[]> => {
    for (let beat = 0; beat < 4; beat++) {
      const answer = await world.ask(apis.consumerGroupHeartbeat, {
        groupId: 'pattern',
        memberId: 'm',
        memberEpoch: epoch,
        rebalanceTimeoutMs: 10_000,
        subscribedTopicRegex: `${names.topic}.*`,
        topicPartitions: owned.map(({ topicId, partitions }) => ({ topicId, partitions: [...partitions] })),
      });
      if (answer?.errorCode !== 0) throw new Error(`heartbeat: ${answer?.errorCode}`);
      epoch = answer.memberEpoch;
      owned = answer.assignment?.topicPartitions ?? owned;
    }
    return owned.map(({ topicId }) => nameOf(topicId)).sort();
  };
  expect(await assigned()).toEqual([names.topic]);
  await allow();
  expect(await assigned()).toEqual([names.topic, hidden]);
  await deny();
  expect(await assigned()).toEqual([names.topic]);
});
