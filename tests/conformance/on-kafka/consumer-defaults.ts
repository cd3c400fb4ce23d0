// Scenarios in which a consumer with default settings could skip a record, or commit an unfinished one.
import assert from 'node:assert/strict';
import type { Consumer, ConsumerOptions, ConsumerRecord } from '@naru/client';
import { createTopic, eventually, numbers, type Scenario, type Stage, text } from './stage.ts';

/** Writes the values to these partitions in turn. */
async function write({ client }: Stage, topic: string, values: string[], partitions = [0]): Promise<void> {
  await using producer = client.producer();
  await producer.sendMany(values.map((value, i) => ({ topic, value, partition: partitions[i % partitions.length] })));
}

function member(stage: Stage, name: string, options: ConsumerOptions<string, string> = {}): Consumer<string, string> {
  const consumer = stage.client.consumer({ ...text, groupId: name, metadataMaxAgeMs: 1_000, ...options });
  if (options.groupId === '') consumer.assign([{ topic: name, partition: 0 }]);
  else consumer.subscribe([name]);
  return consumer;
}

/** Runs the consumer, and returns a function that waits until it has handled exactly these values. */
function reading(stage: Stage, consumer: Consumer<string, string>): (values: string[]) => Promise<void> {
  const handled = new Set<string | null>();
  void consumer.run({}, ({ value }) => void handled.add(value));
  return (values) => eventually(stage, () => assert.deepEqual(handled, new Set(values)));
}

async function committed({ client }: Stage, name: string): Promise<number> {
  await using admin = client.admin();
  return (await admin.listGroupOffsets(name)).reduce((sum, { offset }) => sum + Number(offset ?? 0), 0);
}

export const consumerDefaultScenarios: Record<string, Scenario> = {
  'a group reads the records that follow deleted ones': async (stage, name) => {
    const [partition = assert.fail()] = await createTopic(stage, name, 1);
    await stage.client.admin().alterGroupOffsets(name, [{ ...partition, offset: 0n }]);
    await write(stage, name, numbers(1_000));
    await stage.client.admin().deleteRecords([{ ...partition, beforeOffset: 10n }]);
    await reading(stage, member(stage, name))(numbers(990, 10));
  },

  'a group reads a topic that is created later, and its new partitions': async (stage, name) => {
    const handles = reading(stage, member(stage, name));
    await stage.pause(1_000);
    await createTopic(stage, name, 2);
    await write(stage, name, numbers(100), [0, 1]);
    await handles(numbers(100));
    await stage.client.admin().createPartitions([{ topic: name, count: 4 }]);
    await write(stage, name, numbers(400, 100), [0, 1, 2, 3]);
    await handles(numbers(500));
  },

  'a consumer without a group starts at the end, and skips no retained record from there': async (stage, name) => {
    const early = member(stage, name, { groupId: '' });
    assert.deepEqual(await early.poll(1_000), []);
    const [partition = assert.fail()] = await createTopic(stage, name, 1);
    await write(stage, name, numbers(10));
    await reading(stage, early)(numbers(10));
    const late = member(stage, name, { groupId: '' });
    late.pause();
    assert.equal(await late.position(partition), 10n);
    await write(stage, name, numbers(20, 10));
    await stage.client.admin().deleteRecords([{ ...partition, beforeOffset: 15n }]);
    late.resume();
    await reading(stage, late)(numbers(15, 15));
    const beyond = member(stage, name, { groupId: '' });
    beyond.seek(partition, 1_000);
    const handles = reading(stage, beyond);
    await eventually(stage, async () => assert.equal(await beyond.position(partition), 30n));
    await write(stage, name, numbers(5, 30));
    await handles(numbers(5, 30));
  },

  'loops that are restarted after errors handle every record': async (stage, name) => {
    await createTopic(stage, name, 2);
    await write(stage, name, numbers(1_000), [0, 1]);
    const [consumer, handled, failed] = [member(stage, name), new Set<unknown>(), new Set<unknown>()];
    const handle = ({ value }: ConsumerRecord<string, string>): void => {
      if (Number(value) % 100 === 7 && failed.size < failed.add(value).size) throw new Error('failed');
      if (handled.add(value).size === 1_000) void consumer.close();
    };
    for (let round = 0; !consumer.isClosing; round++) {
      try {
        if (round % 2 === 0) for await (const record of consumer) handle(record);
        else for await (const { records } of consumer.batches({ maxRecords: 30 })) records.forEach(handle);
      } catch (error) {
        assert.equal((error as Error).message, 'failed');
      }
    }
    assert.equal(failed.size, 10);
  },

  'a stuck partition does not hold up the others in run': async (stage, name) => {
    await createTopic(stage, name, 4);
    await write(stage, name, numbers(500, 1_000));
    const consumer = member(stage, name);
    let handled = 0;
    void consumer.run({ concurrency: 8, retry: { attempts: Number.POSITIVE_INFINITY } }, ({ partition }) =>
      partition === 0 ? assert.fail('refused') : handled++,
    );
    await eventually(stage, () => assert.match(`${consumer.health().reason}`, /refused/));
    await write(stage, name, numbers(600), [1, 2, 3]);
    await eventually(stage, () => assert.equal(handled, 600));
    await consumer.close();
    assert.equal(await committed(stage, name), 600);
  },
};

export const acknowledgedInListener =
  (groupProtocol: 'classic' | 'consumer'): Scenario =>
  async (stage, name) => {
    await createTopic(stage, name, 2);
    await write(stage, name, numbers(60), [0, 1]);
    const [buffer, stored]: [ConsumerRecord<string, string>[], unknown[]] = [[], []];
    const join = (): Consumer<string, string> => {
      const consumer = member(stage, name, { groupProtocol, acknowledgementMode: 'explicit' });
      const own: typeof buffer = buffer.length === 0 ? buffer : [];
      const onPartitionsRevoked = (): void => {
        stored.push(...own.map(({ value }) => value));
        consumer.acknowledge(own.splice(0));
      };
      consumer.subscribe([name], { onPartitionsRevoked });
      void consumer.run({}, (record) => own.push(record));
      return consumer;
    };
    const first = join();
    await eventually(stage, () => assert.equal(buffer.length, 60));
    const second = join();
    await eventually(stage, () => assert.equal(second.assignment().length, 1));
    await stage.pause(1_000);
    await Promise.all([first.close(), second.close()]);
    assert.deepEqual([stored.length, await committed(stage, name)], [60, 60]);
  };
