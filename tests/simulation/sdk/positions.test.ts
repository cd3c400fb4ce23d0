// Tests where a consumer resumes when its offsets are no longer valid or belong to an undecided transaction.
import { CommitFailedError, type Consumer, type ConsumerOptions, NoOffsetForPartitionError } from '@naru/client';
import { errorCodes } from '@naru/kafka-protocol';
import { describe, expect, test } from 'vitest';
import { createTopic, numbers, type Stage, text } from '../../conformance/on-kafka/stage.ts';
import { sdkProtocols, stageOf, withSdk } from './sdk-stage.ts';

type Reader = Consumer<string, string>;
type Options = ConsumerOptions<string, string>;

const place = { topic: 't', partition: 0 };
const named = (prefix: string, count: number): string[] => numbers(count).map((i) => prefix + i);

async function write({ client }: Stage, values: readonly string[]): Promise<void> {
  await using producer = client.producer();
  await producer.sendMany(values.map((value) => ({ ...place, value })));
}

async function recreate(stage: Stage, count: number): Promise<void> {
  await stage.client.admin().deleteTopics(['t']).orThrow();
  await createTopic(stage, 't', 1);
  await write(stage, named('new', count));
}

/** Polls until `count` records have arrived or 15 s have passed. */
async function read(consumer: Reader, count: number): Promise<string[]> {
  const values: string[] = [];
  for (let empty = 0; values.length < count && empty < 15; ) {
    const records = await consumer.poll(1_000);
    if (records.length === 0) empty++;
    values.push(...records.map(({ value }) => String(value)));
  }
  return values;
}

/** A consumer of a topic with ten records. Without `groupProtocol`, it uses `assign`. */
async function consumerOfOldTopic(stage: Stage, options: Options): Promise<Reader> {
  await createTopic(stage, 't', 1);
  await write(stage, named('old', 10));
  const consumer = stage.client.consumer({ ...text, autoOffsetReset: 'earliest', ...options });
  if (options.groupProtocol === undefined) consumer.assign([place]);
  else consumer.subscribe(['t']);
  return consumer;
}

const readers: Record<string, Options> = {
  assign: {},
  'a classic group': { groupId: 'g', groupProtocol: 'classic' },
  'a consumer group': { groupId: 'g', groupProtocol: 'consumer' },
};

describe.each(sdkProtocols)('%s: after a topic was deleted and created again', (protocol) => {
  const cases = Object.keys(readers).flatMap((reader) => [5, 15].map((count) => [reader, count] as const));
  test.each(cases)('%s reads all of its %i records', (reader, count) =>
    withSdk(protocol, async (stage) => {
      const consumer = await consumerOfOldTopic(stage, readers[reader] as Options);
      await read(consumer, 10);
      consumer.pause();
      await recreate(stage, count);
      consumer.resume();
      expect(await read(consumer, count + 1)).toEqual(named('new', count));
    }),
  );

  test('buffered records of the old topic are dropped, also those that an iteration holds', () =>
    withSdk(protocol, async (stage) => {
      const consumer = await consumerOfOldTopic(stage, { maxPollRecords: 4 });
      const values: unknown[] = [];
      for await (const { value } of consumer) {
        if (values.push(value) === 3) break;
        if (value === 'old0') await recreate(stage, 2).then(() => stage.pause(2_000));
      }
      expect(values).toEqual(['old0', 'new0', 'new1']);
    }));

  test('run aborts the handler of an old record, and commits the offsets of the new topic', () =>
    withSdk(protocol, async (stage) => {
      const consumer = await consumerOfOldTopic(stage, { groupId: 'g', groupProtocol: 'classic' });
      const stop = new AbortController();
      const values: unknown[] = [];
      await consumer.run({ signal: stop.signal }, async ({ value }, { signal }) => {
        if (value === 'old5') await recreate(stage, 2).then(() => stage.pause(2_000));
        if (!signal.aborted) values.push(value);
        if (value === 'new1') stop.abort();
      });
      expect(values).toEqual([...named('old', 5), 'new0', 'new1']);
      expect(await consumer.committed([place])).toMatchObject([{ offset: 2n }]);
    }));

  test('auto.offset.reset=none fails until the application seeks', () =>
    withSdk(protocol, async (stage) => {
      const consumer = await consumerOfOldTopic(stage, { autoOffsetReset: 'none' });
      consumer.seek(place, 0);
      await read(consumer, 10);
      await recreate(stage, 15);
      await expect(read(consumer, 1)).rejects.toThrow('t was deleted and created again');
      await expect(read(consumer, 1)).rejects.toThrow(NoOffsetForPartitionError);
      consumer.seek(place, 13);
      expect(await read(consumer, 2)).toEqual(['new13', 'new14']);
    }));

  test('a seek before the consumer has noticed the new topic applies to the new topic', () =>
    withSdk(protocol, async (stage) => {
      const consumer = await consumerOfOldTopic(stage, {
        autoOffsetReset: 'latest',
        maxPartitionFetchBytes: 1,
        maxPollRecords: 1,
      });
      consumer.seek(place, 0);
      await consumer.poll(5_000);
      consumer.pause();
      await recreate(stage, 3);
      consumer.seek(place, 1);
      consumer.resume();
      expect(await read(consumer, 2)).toEqual(['new1', 'new2']);
    }));

  test('an offset of the old topic is not committed, and one of the new topic is', () =>
    withSdk(protocol, async (stage) => {
      const consumer = await consumerOfOldTopic(stage, { groupId: 'g', enableAutoCommit: false });
      await read(consumer, 10);
      await recreate(stage, 15);
      await stage.pause(2_000);
      await expect(consumer.commitSync([{ ...place, offset: 10 }])).rejects.toThrow(CommitFailedError);
      expect(await consumer.committed([place])).toMatchObject([{ offset: undefined }]);
      await read(consumer, 15);
      await consumer.commitSync([{ ...place, offset: 10 }]);
      expect(await consumer.committed([place])).toMatchObject([{ offset: 10n }]);
    }));

  test('the broker rejects an offset of the old topic if the consumer has not noticed the new topic', () =>
    withSdk(protocol, async (stage, cluster) => {
      const consumer = await consumerOfOldTopic(stage, { groupId: 'g', enableAutoCommit: false });
      await read(consumer, 10);
      await consumer.commitSync([{ ...place, offset: 5 }]);
      // A fetch, or an admin call of the same client, would refresh the consumer's metadata.
      consumer.pause([place]);
      await stage.pause(2_000);
      await recreate(stageOf(protocol, cluster), 15);
      await expect(consumer.commitSync([{ ...place, offset: 10 }])).rejects.toMatchObject({
        code: errorCodes.UNKNOWN_TOPIC_ID,
      });
      expect(await consumer.committed([place])).toMatchObject([{ offset: undefined }]);
    }));

  test('closing does not commit the positions in the old topic', () =>
    withSdk(protocol, async (stage) => {
      const consumer = await consumerOfOldTopic(stage, { groupId: 'g', autoCommitIntervalMs: 600_000 });
      await read(consumer, 11);
      await recreate(stage, 15);
      await stage.pause(2_000);
      await consumer.close();
      const next = stage.client.consumer({ ...text, groupId: 'g', autoOffsetReset: 'earliest' });
      next.assign([place]);
      expect(await read(next, 15)).toEqual(named('new', 15));
    }));

  test('a committed offset from which nothing was fetched yet is requested again', () =>
    withSdk(protocol, async (stage) => {
      const consumer = await consumerOfOldTopic(stage, { groupId: 'g', enableAutoCommit: false });
      consumer.pause();
      await consumer.commitSync([{ ...place, offset: 10 }]);
      expect(await consumer.position(place)).toBe(10n);
      await recreate(stage, 15);
      consumer.resume();
      expect(await read(consumer, 15)).toEqual(named('new', 15));
    }));
});

test.each(sdkProtocols)('%s: with read_uncommitted, a consumer waits for offsets in an open transaction', (protocol) =>
  withSdk(protocol, async (stage) => {
    const consumer = await consumerOfOldTopic(stage, { groupId: 'g', isolationLevel: 'read_uncommitted' });
    const transaction = await stage.client.producer({ transactionalId: 'shop' }).transaction();
    await transaction.sendOffsets([{ ...place, offset: 8 }], { groupId: 'g' });
    expect(await consumer.poll(3_000)).toEqual([]);
    await transaction.commit();
    expect(await read(consumer, 2)).toEqual(['old8', 'old9']);
  }),
);
