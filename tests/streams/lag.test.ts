// An application's committed offsets pass transaction markers and aborted records, so that its lag reaches 0.

import { Streams, StreamsBuilder } from '@naru/streams';
import { expect, test } from 'vitest';
import { silentLogger } from '../../services/client/src/logger.ts';
import { SharedStage } from '../simulation/sdk/ways-to-read.ts';
import { text } from './simulated-world.ts';

test.each(['at_least_once', 'exactly_once_v2'] as const)('%s', async (processingGuarantee) => {
  const stage = await SharedStage.start();
  await stage.play(async (scene) => {
    await scene.createTopic(scene.name);
    const builder = new StreamsBuilder();
    await scene.createTopic('out');
    builder.stream(scene.name, text).to('out', text);
    const { runtime } = scene.cluster.client;
    const connection = { bootstrapServers: 'b1:9092', runtime, logger: silentLogger };
    const options = { applicationId: scene.name, processingGuarantee, commitInterval: 200 };
    const app = new Streams(builder.build(), { ...connection, ...options });
    await app.start();
    const producer = scene.transactionalProducer();
    const committed: unknown[] = [];
    for (const outcome of ['commit', 'abort'] as const) {
      const transaction = await producer.transaction();
      await transaction.send({ ...scene.place, key: 'k', value: outcome });
      await transaction[outcome]();
      await scene.sleep(3_000);
      committed.push(await scene.committed());
    }
    await app.close();
    expect(committed).toEqual([2, 4]);
  });
});
