import assert from 'node:assert/strict';
import { join } from 'node:path';
import { Streams, StreamsBuilder, serdes } from '../../../services/streams/src/index.ts';
import type { ApacheKafka } from '../../harness/apache-kafka.ts';
import { createTopic, eventually, numbers, type Scenario, text } from './stage.ts';

type GroupProtocol = 'classic' | 'streams';

const words = numbers(12).map((number) => `word${number}`);
const linesPerStep = 100;

/** Two instances count words exactly once, while one of them restarts and the broker is killed. */
export function wordCount(broker: ApacheKafka, groupProtocol: GroupProtocol): Scenario {
  return async (stage, name) => {
    await createTopic(stage, `${name}-lines`, 4);
    await using producer = stage.client.producer({ deliveryTimeoutMs: 300_000 });
    await using reader = stage.client.consumer({
      key: text.key,
      value: serdes.long(),
      autoOffsetReset: 'earliest',
      maxPollRecords: 10_000,
    });
    reader.assign(await createTopic(stage, `${name}-counts`, 2));
    const counts = new Map<unknown, number>();
    const instances = new Map<string, Streams>();
    let failure: unknown;
    let linesCount = 0;
    const start = async (id: string): Promise<void> => {
      await instances.get(id)?.close();
      const app = instanceOf(broker, name, id, groupProtocol);
      instances.set(id, app);
      await app.start();
      app.ended().catch((error: unknown) => {
        failure = error;
      });
    };
    const write = async (): Promise<void> => {
      for (let i = 0; i < linesPerStep; i++, linesCount++) {
        await producer.send({ topic: `${name}-lines`, partition: i % 4, value: words.join(' ') });
        await stage.pause(20);
      }
    };
    const countDuring = async (event: () => Promise<void>): Promise<void> => {
      await Promise.all([write(), stage.pause(1_000).then(event)]);
      await eventually(stage, async () => {
        if (failure !== undefined) throw failure;
        for (const { key, value } of await reader.poll(50)) {
          const [before, count] = [counts.get(key) ?? 0, Number(value)];
          if (count <= before || count > linesCount)
            throw new Error(`${key}: ${count} after ${before} of ${linesCount}`);
          counts.set(key, count);
        }
        assert.deepEqual(counts, new Map(words.map((word) => [word, linesCount])));
      });
    };
    const untilShared = (): Promise<void> =>
      eventually(stage, () =>
        assert.deepEqual(
          [...instances.values()].map(({ tasks }) => tasks.active.length),
          [4, 4],
        ),
      );
    try {
      await countDuring(() => start('a'));
      await countDuring(() => start('b'));
      await untilShared();
      await countDuring(() => start('a'));
      await untilShared();
      await countDuring(() => broker.restart());
      await countDuring(async () => instances.get('a')?.close());
    } finally {
      await Promise.allSettled([...instances.values()].map((app) => app.close()));
    }
  };
}

function instanceOf(broker: ApacheKafka, name: string, id: string, groupProtocol: GroupProtocol): Streams {
  const builder = new StreamsBuilder();
  builder
    .stream(`${name}-lines`, text)
    .flatMapValues((line) => line.split(' '))
    .groupBy(({ value }) => value, text)
    .count()
    .toStream()
    .to(`${name}-counts`);
  return new Streams(builder.build(), {
    applicationId: name,
    bootstrapServers: broker.bootstrapServers,
    groupProtocol,
    stateDir: join(broker.directory, name, id),
    logger: false,
  });
}
