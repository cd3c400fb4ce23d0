import { expect, test } from 'vitest';
import { diffImages } from '../../metadata/metadata-delta.ts';
import { type BrokerImage, emptyImage, type MetadataImage, type TopicImage } from '../../metadata/metadata-image.ts';
import { SharedMap } from '../../metadata/shared-map.ts';
import { Timeline } from './timeline.ts';

interface Cluster {
  /** Broker id → epoch. */
  readonly brokers: Readonly<Record<number, number>>;
  readonly stopping?: number;
  readonly controller?: number;
  /** Topic → leader and ISR of its only partition, with replicas on brokers 1, 2 and 3. */
  readonly topics?: Readonly<Record<string, readonly [leader: number, ...isr: readonly number[]]>>;
}

let zxid = 0;

function imageOf({ brokers, stopping, controller = 1, topics = {} }: Cluster): MetadataImage {
  zxid++;
  const registered = Object.entries(brokers).map(([id, epoch]): [number, BrokerImage] => {
    const broker = { id: Number(id), epoch, version: 0, stopping: Number(id) === stopping };
    return [broker.id, broker as BrokerImage];
  });
  const entries = Object.entries(topics).map(([name, [leader, ...isr]]): [string, TopicImage] => {
    const state = { leader, isr: isr.map((brokerId) => ({ brokerId, brokerEpoch: 1 })) };
    const partition = { replicas: [1, 2, 3], adding: [], removing: [], stateZxid: zxid, stateVersion: zxid, state };
    return [name, { name, id: name, config: new Map(), partitions: [partition] } as unknown as TopicImage];
  });
  return {
    ...emptyImage,
    zxid,
    controllerId: controller,
    controllerEpoch: controller,
    brokers: new Map(registered),
    topics: SharedMap.empty<TopicImage>().with(new Map(entries)),
    deletedTopicIds: new Map([['gone', { zxid: 1 } as never]]),
  };
}

/** Returns the entries after these states, one second apart, the newest first. */
function entriesAfter(
  ...states: readonly Cluster[]
): readonly (readonly [title: string, ...steps: readonly string[]])[] {
  let nowMs = 0;
  let image = imageOf(states[0] as Cluster);
  const timeline = new Timeline(3, image, () => nowMs);
  for (const state of states.slice(1)) {
    nowMs += 1_000;
    const next = imageOf(state);
    timeline.observe(next, diffImages(image, next));
    image = next;
  }
  return timeline.entries(nowMs).map(({ title, steps }) => [title, ...steps.map(({ text }) => text)]);
}

const all = { 1: 1, 2: 1, 3: 1 };
const names = Array.from({ length: 100 }, (_, i) => `t${i}`);
const each = (state: readonly [number, ...number[]]): NonNullable<Cluster['topics']> =>
  Object.fromEntries(names.map((name) => [name, state]));

test('the restart of a broker with a hundred partitions is one entry', () => {
  const entries = entriesAfter(
    { brokers: all, topics: each([1, 1, 2, 3]) },
    { brokers: all, topics: each([1, 1, 2, 3]), stopping: 1 },
    { brokers: all, topics: each([2, 2, 3]), stopping: 1 },
    { brokers: { 2: 1, 3: 1 }, topics: each([2, 2, 3]), controller: -1 },
    { brokers: { 2: 1, 3: 1 }, topics: each([2, 2, 3]), controller: 2 },
    { brokers: { ...all, 1: 9 }, topics: each([2, 2, 3]), controller: 2 },
    { brokers: { ...all, 1: 9 }, topics: each([2, 2, 3, 1]), controller: 2 },
    { brokers: { ...all, 1: 9 }, topics: each([1, 2, 3, 1]), controller: 2 },
  );
  expect(entries).toEqual([
    [
      'Broker 1 restarted, offline for 2.0 s',
      'it began to stop',
      'it left the ISR of 100 partitions',
      'other brokers lead 100 partitions',
      'it left the cluster',
      'broker 2 became the controller',
      'it registered again',
      'it is in sync with all partitions again',
      'it leads 100 partitions',
    ],
    ['Broker 3 started'],
  ]);
});

test('a broker that falls behind, a partition without a leader, a broker that stays away', () => {
  const isr = { a: [1, 1, 2, 3] } as const;
  expect(
    entriesAfter(
      { brokers: all, topics: isr },
      { brokers: all, topics: { a: [1, 1, 3] } },
      { brokers: all, topics: isr },
    )[0],
  ).toEqual([
    'Broker 2 fell behind, for 1.0 s',
    'it left the ISR of one partition (a-0)',
    'it is in sync with all partitions again',
  ]);
  const away = entriesAfter(
    { brokers: all, topics: { a: [1, 1] } },
    { brokers: { 2: 1, 3: 1 }, topics: { a: [-1, 1] }, controller: 2 },
  );
  expect(away[0]).toEqual([
    'Broker 1 has been offline for 0.0 s',
    'it left the cluster without being stopped',
    'no broker could lead one partition (a-0)',
    'broker 2 became the controller',
  ]);
});

test('topics, moves of leaders and new brokers', () => {
  const entries = entriesAfter(
    { brokers: { 1: 1, 3: 1 }, topics: { gone: [1, 1, 3] } },
    { brokers: { 1: 1, 3: 1 }, topics: { a: [1, 1, 3], b: [1, 1, 3] } },
    { brokers: all, topics: { a: [1, 1, 3], b: [1, 1, 3], c: [1, 1, 3] } },
    { brokers: all, topics: { a: [3, 1, 3], b: [1, 1, 3], c: [1, 1, 3] }, controller: 2 },
  );
  expect(entries.map(([title]) => title)).toEqual([
    'Broker 2 became the controller (epoch 2)',
    'Broker 2 joined the cluster',
    'Topic gone was deleted',
    '3 topics were created: a, b, c',
    'Broker 3 started',
  ]);
});
