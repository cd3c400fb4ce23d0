// Row 50 (KIP-848): the next coordinator may lack an unreplicated member epoch and assign that epoch again.
import { apis, errorCodes } from '@naru/kafka-protocol';
import { expect, test } from 'vitest';
import { KafkaPeer } from '../../../services/broker/src/listeners/testing/kafka-peer.ts';
import { offsets, TransactionStage, topic } from '../transactions/transaction-stage.ts';

test('a member does not receive an epoch whose record is not replicated in time', async () => {
  const stage = await TransactionStage.start();
  const { cluster, one, controller } = stage;
  await stage.move(offsets, [one, controller]);
  const member = await cluster.sim.complete(KafkaPeer.connect(cluster.client.runtime.network, cluster.addressOf(one)));
  stage.stallReplication();

  const joining = { memberEpoch: 0, rebalanceTimeoutMs: 10_000, topicPartitions: [], subscribedTopicNames: [topic] };
  const id = member.send(apis.consumerGroupHeartbeat, 1, { groupId: 'readers', memberId: 'a', ...joining });
  await cluster.sim.runUntil(() => member.answered.includes(id));
  expect(member.response(apis.consumerGroupHeartbeat, 1, id)?.errorCode).toBe(errorCodes.COORDINATOR_NOT_AVAILABLE);
});
