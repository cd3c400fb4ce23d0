import type { Deadlines } from '@naru/runtime';
import { describe, expect, test } from 'vitest';
import type { Partition } from '../replication/partition.ts';
import { WriteQueue } from './write-queue.ts';

const deadlines = { set: () => 0, clear: () => undefined } as unknown as Deadlines;

/** Creates a queue for a log with the given `max.message.bytes`, and counts its batches. */
function make(bytesMax: number) {
  let batches = 0;
  const append = () => ({ kind: 'appended', endOffset: ++batches });
  const partition = { append, log: { config: { 'max.message.bytes': bytesMax } } } as unknown as Partition;
  const queue = new WriteQueue<string>({
    partition,
    deadlines,
    timeoutMs: 5_000,
    wallMs: () => 0,
    encode: (key) => ({ key: Buffer.from(key), value: null }),
    apply: () => undefined,
    applyMarker: () => undefined,
  });
  return { queue, batches: () => batches };
}

const records = Array.from({ length: 20 }, (_, i) => `a record with some key ${i}`);

describe('writing records', () => {
  test('records that do not fit into one batch are written as several', () => {
    const { queue, batches } = make(400);
    queue.write(records, () => undefined);
    expect(batches()).toBeGreaterThan(1);
  });

  test('an atomic write that does not fit into one batch is rejected, and nothing is written', () => {
    const { queue, batches } = make(400);
    const outcomes: string[] = [];
    queue.write(records, (outcome) => outcomes.push(outcome), undefined, true);
    expect([outcomes, batches()]).toEqual([['too-large'], 0]);
    make(4_000).queue.write(
      records,
      (outcome) => outcomes.push(outcome),
      () => outcomes.push('appended'),
      true,
    );
    expect(outcomes).toEqual(['too-large', 'appended']);
  });
});
