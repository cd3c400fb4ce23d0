import { expect, test } from 'vitest';
import { DiskGrowth } from './disk-growth.ts';

/** The condition of a disk of 100 GB with an archive of 40 GB, and two partitions of `clicks`. */
function troubleAfter(minutes: number, clicksBytesAt: (minute: number) => number): string | undefined {
  const growth = new DiskGrowth();
  const disksAt = (minute: number) => {
    const half = { topic: 'clicks', sizeBytes: clicksBytesAt(minute) / 2 };
    const logs = () => [half, { topic: 'archive', sizeBytes: 40e9 }, half];
    return [{ directory: '/data', totalBytes: 100e9, freeBytes: 60e9 - clicksBytesAt(minute), logs }];
  };
  for (let minute = 0; minute <= minutes; minute++) growth.sample(disksAt(minute), minute * 60_000);
  return growth.trouble(disksAt(minutes), minutes * 60_000);
}

test('steady growth is reported hours in advance, with the topic that grows', () => {
  expect(troubleAfter(40, (minute) => minute * 0.3e9)).toBe(
    'a disk will be full in about 160 min: /data has 48 % free; growth in the last 30 min: clicks (9.0 GB); largest topics: archive (40.0 GB), clicks (12.0 GB)',
  );
});

test('a nearly full disk is reported at once', () => {
  expect(troubleAfter(0, () => 50e9)).toBe(
    'a disk is nearly full: /data has 10 % free; largest topics: clicks (50.0 GB), archive (40.0 GB)',
  );
});

test('a short burst, slow growth and growth that retention offsets are not reported', () => {
  expect(troubleAfter(5, (minute) => minute * 1e9)).toBeUndefined();
  expect(troubleAfter(60, (minute) => minute * 0.1e9)).toBeUndefined();
  expect(troubleAfter(64, (minute) => (minute % 5) * 1e9)).toBeUndefined();
});
