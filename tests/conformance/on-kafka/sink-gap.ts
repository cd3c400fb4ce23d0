import assert from 'node:assert/strict';
import { SinkRetention } from '../../../services/connect/src/tasks/sink-retention.ts';
import { createTopic, eventually, numbers, type Scenario } from './stage.ts';

/** Unlike Naru, Apache Kafka does not report the start of the log with OFFSET_OUT_OF_RANGE. */
export const sinkGap: Scenario = async (stage, name) => {
  const [partition = assert.fail()] = await createTopic(stage, name, 1);
  await stage.client.admin().alterGroupOffsets(name, [{ ...partition, offset: 3n }]);
  await stage.client.producer().sendMany(numbers(20).map((value) => ({ topic: name, value })));
  await stage.client.admin().deleteRecords([{ ...partition, beforeOffset: 10n }]);
  const consumer = stage.client.consumer({ groupId: name, enableAutoCommit: false });
  const places: string[] = [];
  const warnings = { reportGap: ({ place }: { place: string }) => places.push(place) };
  const scope = { plan: { clients: { consumer: {} } }, context: { warnings }, storeGaps: async () => {} };
  const retention = new SinkRetention(consumer, scope as never);
  consumer.subscribe([name]);
  await eventually(stage, async () => assert.equal((await consumer.poll(200))[0]?.offset, 10n));
  await retention.report();
  assert.deepEqual(places, [`offsets 3 to 9 of ${name}-0`]);
};
