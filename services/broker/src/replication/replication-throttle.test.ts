import fc from 'fast-check';
import { expect, test } from 'vitest';
import { emptyImage, type MetadataImage, type TopicImage } from '../metadata/metadata-image.ts';
import { SharedMap } from '../metadata/shared-map.ts';
import { ReplicationThrottle } from './replication-throttle.ts';

const imageWith = (replicas: string, isr: readonly number[] = []): MetadataImage => {
  const state = { isr: isr.map((brokerId) => ({ brokerId, brokerEpoch: 1 })) };
  const config = new Map([['follower.replication.throttled.replicas', replicas]]);
  const topic = { config, partitions: [{ state }, { state }] } as unknown as TopicImage;
  return { ...emptyImage, topics: SharedMap.empty<TopicImage>().with(new Map([['t', topic]])) };
};

function setUp(image: MetadataImage) {
  const now = { rate: 1_000_000 as number | undefined, ms: 50_000 };
  const throttle = new ReplicationThrottle({
    brokerId: 3,
    image: () => image,
    rate: () => now.rate,
    clock: { monotonicMs: () => now.ms } as never,
  });
  return { now, pause: (partition: number, bytes: number) => throttle.pauseMs('t', partition, bytes) };
}

test('fetches are spread over the time that the rate requires', () => {
  const { now, pause } = setUp(imageWith('0:3, 1:3'));
  expect(pause(0, 200_000)).toBeCloseTo(200);
  expect(pause(1, 100_000)).toBeCloseTo(300);
  // Only 200 ms of the unused time count.
  now.ms += 1_000;
  expect(pause(0, 201_000)).toBe(0);
  expect(pause(0, 9_000)).toBeCloseTo(10);
});

/** Bytes per second over 1,000 seconds, when each replica fetches a million bytes after its pauses. */
function measuredRate(replicas: number): number {
  const { now, pause } = setUp(imageWith('*'));
  const startMs = now.ms;
  const nextMs = Array.from({ length: replicas }, () => startMs);
  let bytes = 0;
  for (;;) {
    now.ms = Math.min(...nextMs);
    if (now.ms >= startMs + 1_000_000) return bytes / 1_000;
    const replica = nextMs.indexOf(now.ms);
    const remainingMs = pause(replica, 0);
    if (remainingMs > 0) {
      nextMs[replica] = now.ms + remainingMs;
      continue;
    }
    nextMs[replica] = now.ms + Math.max(1, pause(replica, 1_000_000));
    bytes += 1_000_000;
  }
}

test.each([1, 5, 100])('%i replicas share the rate', (replicas) => {
  const rate = measuredRate(replicas);
  expect(rate).toBeGreaterThan(900_000);
  expect(rate).toBeLessThan(1_100_000);
});

test('other replicas, members of the ISR, and brokers without a rate are not throttled', () => {
  expect(setUp(imageWith('0:1,1:3')).pause(0, 1_000_000)).toBe(0);
  expect(setUp(imageWith('')).pause(0, 1_000_000)).toBe(0);
  expect(setUp(imageWith('*', [1, 3])).pause(0, 1_000_000)).toBe(0);
  expect(setUp(imageWith('*', [1])).pause(0, 1_000_000)).toBeCloseTo(1_000);
  const { now, pause } = setUp(imageWith('*'));
  now.rate = undefined;
  expect(pause(0, 1_000_000)).toBe(0);
});

test('the pause of a far too low rate ends soon after the rate was removed', () => {
  const { now, pause } = setUp(imageWith('*'));
  now.rate = 0;
  expect(pause(0, 1_000_000)).toBe(1_000);
  now.ms += 1_000;
  now.rate = 1_000_000;
  expect(pause(0, 100_000)).toBeCloseTo(100);
});

test('exactly the listed replicas are throttled, also in partitions that are added later', () => {
  const replicas = fc.array(fc.tuple(fc.nat(12), fc.constantFrom(1, 3, 13, 31)));
  fc.assert(
    fc.property(replicas, fc.constantFrom(',', ' , '), (listed, separator) => {
      const { pause } = setUp(imageWith(listed.map((each) => each.join(':')).join(separator)));
      for (let partition = 0; partition <= 12; partition++)
        expect(pause(partition, 1_000_000) > 0).toBe(listed.some(([index, id]) => index === partition && id === 3));
    }),
  );
});
