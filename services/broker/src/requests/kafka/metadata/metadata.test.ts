import { apis, errorCodes, type RequestOf, type ResponseOf, zeroUuid } from '@naru/kafka-protocol';
import { silentLogger } from '@naru/observability';
import { TurnScheduler } from '@naru/runtime';
import { createSimulation } from '@naru/runtime/simulated';
import { expect, test } from 'vitest';
import { MetadataPublisher } from '../../../metadata/metadata-publisher.ts';
import { ClusterModel } from '../../../metadata/testing/cluster-model.ts';
import { everythingAllowed } from '../../../security/authorizer.ts';
import type { KafkaApi } from '../kafka-api.ts';
import type { KafkaDependencies } from '../kafka-dependencies.ts';
import { kafkaRegistry } from '../registry.ts';

type Request = RequestOf<typeof apis.metadata>;
type Response = ResponseOf<typeof apis.metadata>;

/** Returns the error of a partition whose leader, broker 1, lacks the listener that received the request. */
async function errorOf(version: number): Promise<number | undefined> {
  const cluster = await ClusterModel.create([1]);
  await cluster.start(2, {
    endpoints: [{ listener: 'OTHER', protocol: 'PLAINTEXT', address: { host: 'host-2', port: 9094 } }],
  });
  await cluster.createTopic('t', [[1]]);
  const isr = [{ brokerId: 1, brokerEpoch: cluster.epoch(1) }];
  await cluster.setState('t', 0, { leader: 1, leaderEpoch: 0, isr, elr: [], controllerEpoch: 1 });
  const { clock, timers } = createSimulation({ seed: 1 }).addNode('b1').runtime;
  const publisher = new MetadataPublisher({ timers, logger: silentLogger });
  publisher.attach(cluster.admin);
  const deps = {
    authorizer: everythingAllowed,
    admin: { publisher },
    currency: { check: () => 'current' },
    memory: { noteClient: (_) => {} },
    scheduler: new TurnScheduler({ clock, timers }),
    logger: silentLogger,
  } as KafkaDependencies;
  const api = kafkaRegistry(deps).get(apis.metadata.key) as KafkaApi;
  const request: Partial<Request> = { topics: [{ name: 't', topicId: zeroUuid }], allowAutoTopicCreation: false };
  const response = await new Promise<Response>((resolve) => {
    const respond = (answered: { response: Response }): void => resolve(answered.response);
    api.serve({ request, version, caller: { listener: 'OTHER' }, respond } as never);
  });
  return response.topics[0]?.partitions[0]?.errorCode;
}

test('before version 6, a leader without the listener is LEADER_NOT_AVAILABLE, which such clients retry', async () => {
  expect(await errorOf(5)).toBe(errorCodes.LEADER_NOT_AVAILABLE);
  expect(await errorOf(6)).toBe(errorCodes.LISTENER_NOT_FOUND);
});
