// Every way to commit brings the group's lag to 0, although markers and aborted records never reach the application.
import { beforeAll, describe, expect, test } from 'vitest';
import {
  follow,
  type Handler,
  memberships,
  type Options,
  type Reader,
  type Scene,
  SharedStage,
} from './ways-to-read.ts';

interface Way {
  readonly options?: Options;
  readonly read: (consumer: Reader, handle: Handler, scene: Scene) => Promise<void>;
  /** The offsets are committed only when the consumer closes. */
  readonly needsClose?: boolean;
}

const manual = { enableAutoCommit: false };
const after = ({ topic, partition, offset }: Parameters<Handler>[0]) => [{ topic, partition, offset: offset + 1n }];

/** A loop that commits after each record. */
const eachRecord =
  (commit: (consumer: Reader, record: Parameters<Handler>[0]) => unknown): Way['read'] =>
  async (consumer, handle) => {
    for await (const record of consumer) {
      await handle(record);
      await commit(consumer, record);
    }
  };

/** A loop that commits after each poll that has returned records. */
const eachPoll =
  (commit: (consumer: Reader) => unknown): Way['read'] =>
  async (consumer, handle) => {
    for (;;) {
      const records = await consumer.poll(30_000);
      for (const record of records) await handle(record);
      if (records.length > 0) await commit(consumer);
    }
  };

const ways: Record<string, Way> = {
  'automatic commits in for await': { read: eachRecord(() => {}) },
  'automatic commits in poll': { read: eachPoll(() => {}) },
  close: { options: { autoCommitIntervalMs: 600_000 }, needsClose: true, read: eachRecord(() => {}) },
  commitSync: { options: { ...manual, maxPollRecords: 1 }, read: eachPoll((consumer) => consumer.commitSync()) },
  commitAsync: { options: manual, read: eachPoll((consumer) => consumer.commitAsync()) },
  'a commit of each record': { options: manual, read: eachRecord((one, record) => one.commitSync(after(record))) },
  'batch.commit': {
    options: manual,
    read: async (consumer, handle) => {
      for await (const batch of consumer.batches({ maxRecords: 2 })) {
        for (const record of batch.records) await handle(record);
        await batch.commit();
      }
    },
  },
  run: { read: (consumer, handle) => consumer.run({ concurrency: 2, orderBy: 'key' }, handle) },
  'run with exactlyOnce': {
    options: manual,
    read: (consumer, handle, scene) => consumer.run({ exactlyOnce: scene.transactionalProducer() }, handle),
  },
  sendOffsets: {
    options: manual,
    read: async (consumer, handle, scene) => {
      const producer = scene.transactionalProducer();
      for await (const batch of consumer.batches({ includeEmpty: true })) {
        await producer.transaction(async (transaction) => {
          for (const record of batch.records) await handle(record);
          await transaction.sendOffsets([batch.nextOffset()], consumer.groupMetadata());
        });
      }
    },
  },
};

async function transact(scene: Scene, outcome: 'commit' | 'abort', values: readonly string[]): Promise<void> {
  await using producer = scene.transactionalProducer();
  const transaction = await producer.transaction();
  await transaction.sendMany(values.map((value) => ({ ...scene.place, key: value, value })));
  await transaction[outcome]();
  await scene.sleep(100);
}

let stage: SharedStage;
beforeAll(async () => {
  stage = await SharedStage.start();
});

describe.each(memberships)('with %s', (membership) => {
  test.each(Object.keys(ways))('%s', (name) =>
    stage.play(async (scene) => {
      const way = ways[name] as Way;
      await scene.createTopic(scene.name);
      await transact(scene, 'commit', ['a', 'b']);
      const consumer = scene.consumer(membership, { autoCommitIntervalMs: 200, ...way.options });
      follow(consumer, membership, scene.name);
      const values: unknown[] = [];
      void way.read(consumer, async ({ value }) => void values.push(value), scene).catch(() => {});
      const committed: unknown[] = [];
      const observe = async (): Promise<void> => {
        await scene.sleep(1_500);
        committed.push(await scene.committed());
      };
      await observe();
      await transact(scene, 'abort', ['x', 'y', 'z']);
      await observe();
      await transact(scene, 'commit', ['c']);
      await transact(scene, 'abort', ['x']);
      await observe();
      await consumer.close();
      expect(values).toEqual(['a', 'b', 'c']);
      expect(committed).toEqual(way.needsClose ? [undefined, undefined, undefined] : [3, 7, 11]);
      expect(await scene.committed()).toBe(11);
    }),
  );
});

test.each(Object.keys(ways))('%s, after compaction has removed the records that follow the last one', (name) =>
  stage.play(async (scene) => {
    const way = ways[name] as Way;
    const eager = { 'segment.ms': '300', 'min.cleanable.dirty.ratio': '0.01', 'delete.retention.ms': '300' };
    await scene.createTopic(scene.name, 1, { 'cleanup.policy': 'compact', ...eager });
    const entries = Object.entries({ kept: 'a', deleted: null });
    await scene.client.producer().sendMany(entries.map(([key, value]) => ({ ...scene.place, key, value })));
    for (let i = 0; i < 3; i++) {
      await scene.sleep(1_000);
      await transact(scene, 'abort', ['x']);
    }
    await scene.sleep(1_500);
    const consumer = scene.consumer('consumer', { autoCommitIntervalMs: 200, ...way.options });
    consumer.subscribe([scene.name]);
    const values: unknown[] = [];
    void way.read(consumer, async ({ value }) => void values.push(value), scene).catch(() => {});
    await scene.sleep(1_500);
    if (way.needsClose) await consumer.close();
    expect([values, await scene.committed()]).toEqual([['a'], 8]);
  }),
);

describe('without automatic commits', () => {
  const pollFor = async (consumer: Reader, polls: number): Promise<void> => {
    for (let i = 0; i < polls; i++) await consumer.poll(500);
  };

  test('markers do not move the offset past a record that the application has not committed', () =>
    stage.play(async (scene) => {
      await scene.createTopic(scene.name);
      await transact(scene, 'commit', ['a', 'b']);
      const consumer = scene.consumer('classic', manual);
      consumer.subscribe([scene.name]);
      await pollFor(consumer, 4);
      expect(await scene.committed()).toBeUndefined();
      await consumer.commitSync([{ ...scene.place, offset: 1 }]);
      await transact(scene, 'abort', ['x']);
      await pollFor(consumer, 4);
      await consumer.close();
      expect(await scene.committed()).toBe(1);
    }));

  test('a restarted member moves its offset over aborted records, keeps the metadata, and does not commit a seek', () =>
    stage.play(async (scene) => {
      await scene.createTopic(scene.name);
      await scene.write(scene.name, 1);
      await scene.consumer('assign', manual).commitSync([{ ...scene.place, offset: 1, metadata: 'kept' }]);
      await transact(scene, 'abort', ['x']);
      const consumer = scene.consumer('classic', manual);
      consumer.subscribe([scene.name]);
      await pollFor(consumer, 4);
      expect(await consumer.committed([scene.place])).toMatchObject([{ offset: 3n, metadata: 'kept' }]);
      await transact(scene, 'commit', ['a']);
      consumer.seek(scene.place, 4);
      await pollFor(consumer, 4);
      expect([await consumer.position(scene.place), await scene.committed()]).toEqual([5n, 3]);
    }));

  test('batch.commit after a seek into the batch commits the new position', () =>
    stage.play(async (scene) => {
      await scene.createTopic(scene.name);
      await transact(scene, 'commit', ['a', 'b', 'c']);
      const consumer = scene.consumer('assign', manual);
      consumer.assign([scene.place]);
      for await (const batch of consumer.batches()) {
        expect(batch.nextOffset().offset).toBe(4n);
        consumer.seek(batch, 1);
        await batch.commit();
        break;
      }
      expect(await scene.committed()).toBe(1);
    }));
});
