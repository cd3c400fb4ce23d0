import { Streams, StreamsBuilder } from '@naru/streams';
import { expect, test } from 'vitest';
import { silentLogger } from '../../services/client/src/logger.ts';
import { LossStage, place } from '../simulation/conditions/loss-stage.ts';
import { text } from './simulated-world.ts';

test.for([
  ['classic', 'at_least_once'],
  ['streams', 'exactly_once_v2'],
] as const)(
  'a %s group with %s loses deleted input, but nothing to its own purges',
  async ([groupProtocol, processingGuarantee]) => {
    const stage = await LossStage.start();
    const { cluster, admin } = stage;
    await cluster.createTopic('out', 1, 1);
    const builder = new StreamsBuilder();
    builder.stream(place.topic, text).repartition(text).to('out', text);
    const connection = { bootstrapServers: 'b1:9092', runtime: cluster.client.runtime, logger: silentLogger };
    const options = { applicationId: 'app', groupProtocol, processingGuarantee, commitInterval: 1_000 };
    const app = new Streams(builder.build(), { ...connection, ...options });
    await stage.run(app.start());
    for (let i = 0; i < 4; i++) {
      await stage.produce(5);
      await cluster.sim.runFor(12_000);
    }
    await stage.run(app.close());
    const repartition = (await stage.run(admin.listGroupOffsets('app'))).find(({ topic }) => topic !== place.topic);
    expect(cluster.logOf(1, repartition?.topic ?? '')?.logStartOffset).toBeGreaterThan(0);
    expect(await stage.lost('app')).toEqual([0]);
    await stage.produce(7);
    await stage.deleteBefore(27);
    expect(await stage.lost('app')).toEqual([7]);
  },
);
