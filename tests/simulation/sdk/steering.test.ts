// Every call that steers a consumer takes effect at once, in every way to read and with every kind of membership.
import { IllegalStateError } from '@naru/client';
import { beforeAll, describe, expect, test } from 'vitest';
import { testSeeds } from '../../harness/test-seeds.ts';
import {
  follow,
  type Handler,
  type Membership,
  memberships,
  type Options,
  type Reader,
  range,
  type Scene,
  SharedStage,
} from './ways-to-read.ts';

const count = 20;
/** The handler of this record steers the consumer. It is the last record of a poll or a batch of four. */
const turn = 7;

interface Way {
  readonly options?: Options;
  /** Records of different keys overtake each other. */
  readonly isByKey?: boolean;
  readonly isTransactional?: boolean;
  readonly read: (consumer: Reader, handle: Handler, scene: Scene) => Promise<void>;
}

const inTransactions = (options: { concurrency?: number; orderBy?: 'key' }): Way => ({
  options: { enableAutoCommit: false },
  isByKey: options.orderBy === 'key',
  isTransactional: true,
  read: (consumer, handle, scene) =>
    consumer.run({ ...options, exactlyOnce: scene.transactionalProducer() }, (record, { transaction }) => {
      void transaction.send({ topic: `${scene.name}-out`, value: `${record.offset}` });
      return handle(record);
    }),
});

const forAwait: Way['read'] = async (consumer, handle) => {
  for await (const record of consumer) await handle(record);
};

const ways: Record<string, Way> = {
  poll: {
    options: { maxPollRecords: 4 },
    read: async (consumer, handle) => {
      for (;;) for (const record of await consumer.poll(1_000)) await handle(record);
    },
  },
  'for await': { read: forAwait },
  'for await with an asynchronous deserializer': {
    options: { value: { deserialize: async (bytes) => bytes.toString() } },
    read: forAwait,
  },
  batches: {
    read: async (consumer, handle) => {
      for await (const { records } of consumer.batches({ maxRecords: 4 })) for (const one of records) await handle(one);
    },
  },
  run: { read: (consumer, handle) => consumer.run({}, handle) },
  'run by key': { isByKey: true, read: (consumer, handle) => consumer.run({ concurrency: 3, orderBy: 'key' }, handle) },
  'run with exactlyOnce': inTransactions({}),
  'run with exactlyOnce by key': inTransactions({ concurrency: 3, orderBy: 'key' }),
};

/** A consumer that reads a topic of 20 records, and calls `steer` once from the handler of one of them. */
class Reading {
  readonly consumer: Reader;
  /** The offsets whose handlers started before and after the call. */
  readonly before: number[] = [];
  readonly after: number[] = [];
  readonly otherTopic: number[] = [];
  /** Resolves with the error that ended the reading, if any. */
  ended: Promise<unknown> = Promise.resolve();
  readonly scene: Scene;
  readonly way: Way;
  readonly membership: Membership;
  #isSteered = false;

  constructor(scene: Scene, way: Way, membership: Membership) {
    this.scene = scene;
    this.way = way;
    this.membership = membership;
    this.consumer = scene.consumer(membership, { autoCommitIntervalMs: 200, ...way.options });
  }

  /** Resolves when the consumer has had ample time to deliver whatever it would deliver after the call. */
  async start(steer: (consumer: Reader) => unknown): Promise<void> {
    const { scene, consumer } = this;
    follow(consumer, this.membership, scene.name);
    const steered = Promise.withResolvers<void>();
    const handle: Handler = async ({ topic, offset, key }) => {
      (topic !== scene.name ? this.otherTopic : this.#isSteered ? this.after : this.before).push(Number(offset));
      if (Number(offset) === turn && !this.#isSteered) {
        this.#isSteered = true;
        await steer(consumer);
        steered.resolve();
      }
      await scene.sleep(key === 'k0' ? 4 : 1);
    };
    this.ended = this.way.read(consumer, handle, scene).catch((error: unknown) => error);
    await steered.promise;
    await scene.sleep(1_500);
  }

  /** Checks the committed offset of a consumer that has stopped. The record that stopped it may still be open. */
  async expectStopped(least: number): Promise<void> {
    expect(this.after).toEqual([]);
    const committed = (await this.scene.committed()) ?? 0;
    const firstUnhandled = range(0, count).find((offset) => !this.before.includes(offset)) as number;
    expect(committed).toBeLessThanOrEqual(firstUnhandled);
    if (this.way.isTransactional) expect(await this.output()).toEqual(range(0, committed));
    else expect(committed).toBeGreaterThanOrEqual(this.way.isByKey ? Math.min(least, firstUnhandled) : least);
  }

  /** The results that transactions have committed for records of the first topic. */
  async output(): Promise<number[]> {
    await using reader = this.scene.consumer('assign', { groupId: '' });
    follow(reader, 'assign', `${this.scene.name}-out`);
    const values: number[] = [];
    for (let records = await reader.poll(300); records.length > 0; records = await reader.poll(300)) {
      values.push(...records.map(({ value }) => Number(value)));
    }
    return sorted(values.slice(0, values.length - this.otherTopic.length));
  }

  /** Checks that the reading continued at `from`, and delivered and committed each record from there once. */
  async expectContinuedAt(from: number, end = count): Promise<void> {
    expect(this.way.isByKey ? sorted(this.after) : this.after).toEqual(range(from, end));
    expect(await this.scene.committed()).toBe(end);
  }
}

const sorted = (numbers: readonly number[]): number[] => numbers.toSorted((a, b) => a - b);

/** A poll or a batch counts as processed only as a whole, and a record of a loop when the next one is requested. */
const surelyProcessed = ({ way }: Reading): number => (way === ways.poll || way === ways.batches ? 4 : turn);

const calls: Record<string, (reading: Reading) => Promise<void>> = {
  'pause and resume': async (reading) => {
    const { scene, consumer, way } = reading;
    await reading.start(() => consumer.pause([scene.place]));
    await reading.expectStopped(turn + 1);
    expect(await consumer.position(scene.place)).toBe(BigInt((await scene.committed()) ?? 0));
    consumer.resume([scene.place]);
    await scene.sleep(1_500);
    const handled = way.isTransactional ? await reading.output() : [...reading.before, ...reading.after];
    expect(way.isByKey ? sorted(handled) : handled).toEqual(range(0, count));
    expect(await scene.committed()).toBe(count);
  },
  'pause and seek, then resume': async (reading) => {
    const { scene, consumer } = reading;
    await reading.start(() => {
      consumer.pause();
      consumer.seek(scene.place, 5);
    });
    expect([reading.after, await scene.committed()]).toEqual([[], 5]);
    consumer.resume();
    await scene.sleep(1_500);
    await reading.expectContinuedAt(5);
  },
  'seek forwards': async (reading) => {
    await reading.start((consumer) => consumer.seek(reading.scene.place, 17));
    await reading.expectContinuedAt(17);
  },
  seekToBeginning: async (reading) => {
    await reading.start((consumer) => consumer.seekToBeginning());
    await reading.expectContinuedAt(0);
  },
  seekToEnd: async (reading) => {
    await reading.start((consumer) => consumer.seekToEnd());
    await reading.expectContinuedAt(count);
    await reading.scene.write(reading.scene.name, 2);
    await reading.scene.sleep(1_000);
    await reading.expectContinuedAt(count, count + 2);
  },
  'a change to another topic': async (reading) => {
    const other = `${reading.scene.name}-other`;
    await reading.scene.createTopic(other);
    await reading.scene.write(other, 2);
    await reading.start((consumer) => follow(consumer, reading.membership, other));
    expect(sorted(reading.otherTopic)).toEqual([0, 1]);
    await reading.expectStopped(reading.way.isByKey ? 0 : surelyProcessed(reading));
  },
  unsubscribe: async (reading) => {
    await reading.start((consumer) => consumer.unsubscribe());
    expect(reading.consumer.assignment()).toEqual([]);
    await reading.expectStopped(reading.way.isByKey ? 0 : surelyProcessed(reading));
  },
  'unsubscribe without waiting, then the same topic again': async (reading) => {
    const { scene, way } = reading;
    await reading.start((consumer) => {
      void consumer.unsubscribe();
      follow(consumer, reading.membership, scene.name);
    });
    const first = Math.min(...reading.after);
    await reading.expectContinuedAt(first);
    expect(reading.before).toEqual(expect.arrayContaining(range(0, first)));
    if (way.isTransactional) expect(await reading.output()).toEqual(range(0, count));
  },
  close: async (reading) => {
    await reading.start((consumer) => void consumer.close());
    expect(await reading.ended).toEqual(reading.way === ways.poll ? expect.any(IllegalStateError) : undefined);
    await reading.expectStopped(surelyProcessed(reading));
  },
};

/** Reads with a slow handler, and fails if a handler starts while the consumer is not a member with the partition. */
function member({ scene, way, membership }: Reading, handled: string[], work: () => Promise<void>): Reader {
  const consumer = scene.consumer(membership, { ...way.options });
  const owned = new Set<number>();
  consumer.subscribe([scene.name], {
    onPartitionsAssigned: (partitions) => void partitions.map(({ partition }) => owned.add(partition)),
    onPartitionsRevoked: (partitions) => void partitions.map(({ partition }) => owned.delete(partition)),
  });
  const handle: Handler = ({ partition, offset }) => {
    const isOwner = owned.has(partition) && consumer.health().status !== 'lost';
    handled.push(isOwner ? `${partition}/${offset}` : 'a record of another member');
    return work();
  };
  void way.read(consumer, handle, scene).catch(() => {});
  return consumer;
}

const everyRecord = [0, 1].flatMap((partition) => range(0, count).map((offset) => `${partition}/${offset}`)).sort();

const groupEvents: Record<string, (reading: Reading) => Promise<void>> = {
  revocation: async (reading) => {
    const { scene, way } = reading;
    const handled: string[] = [];
    const members = [member(reading, handled, () => scene.sleep(150))];
    while (handled.length < 5) await scene.sleep(50);
    members.push(member(reading, handled, () => scene.sleep(150)));
    await scene.sleep(7_000);
    expect(members.map((one) => one.assignment().length)).toEqual([1, 1]);
    expect((way.isByKey ? [...new Set(handled)] : handled).sort()).toEqual(everyRecord);
    if (way.isTransactional) expect(await reading.output()).toEqual(range(0, count).flatMap((one) => [one, one]));
  },
  loss: async (reading) => {
    const { scene, way } = reading;
    const { network } = scene.cluster.sim;
    const handled: string[] = [];
    let outage: Promise<void> | undefined;
    member(reading, handled, async () => {
      if (handled.length === turn + 1) {
        network.cut(scene.cluster.client.name, 'b1');
        outage = scene.sleep(7_000).then(() => network.healAll());
      }
      await outage;
    });
    for (let i = 0; i < 60 && new Set(handled).size < 2 * count; i++) await scene.sleep(500);
    expect([...new Set(handled)].sort()).toEqual(everyRecord);
    await scene.sleep(1_000);
    if (way.isTransactional) expect(await reading.output()).toEqual(range(0, count).flatMap((one) => [one, one]));
  },
};

const events = { ...calls, ...groupEvents };
const rounds = testSeeds([0], 'NARU_ROUNDS');

/** A round has each pair of event, way and membership. Three consecutive rounds have all their combinations. */
function casesOf(membership: Membership, round: number): (readonly [event: string, way: string])[] {
  return Object.keys(events).flatMap((event, row) => {
    const possible = memberships.filter((each) => each !== 'assign' || event in calls);
    return Object.keys(ways)
      .filter((_, column) => possible[(row + column + round) % possible.length] === membership)
      .map((way) => [event, way] as const);
  });
}

describe.each(memberships)('with %s', (membership) => {
  let stage: SharedStage;
  beforeAll(async () => {
    stage = await SharedStage.start();
  });
  const cases = rounds.flatMap((round) => casesOf(membership, round));

  test.each(cases)('%s in %s', (event, name) =>
    stage.play(async (scene) => {
      const way = ways[name] as Way;
      const partitions = event in groupEvents ? 2 : 1;
      await scene.createTopic(scene.name, partitions);
      if (way.isTransactional) await scene.createTopic(`${scene.name}-out`);
      for (const partition of range(0, partitions)) await scene.write(scene.name, count, partition);
      await events[event]?.(new Reading(scene, way, membership));
    }),
  );
});
