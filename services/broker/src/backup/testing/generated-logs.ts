import { encodeBatch, encodeMarker, readBatchHeader, setBaseOffset, setPartitionLeaderEpoch } from '@naru/record';
import fc from 'fast-check';
import { wholeCopy } from '../../backup-core/extension.ts';
import type { Manifest } from '../../backup-core/manifest.ts';
import { ManifestBuilder, type SealedObject } from '../../backup-core/manifest-builder.ts';

/** One offset of a log. Producer 0 writes without transactions. */
export interface Entry {
  readonly offset: number;
  readonly epoch: number;
  readonly producerId: number;
  readonly kind: 'value' | 'tombstone' | 'commit' | 'abort';
  readonly key: number;
}

const step = fc.record({
  producerId: fc.nat(2),
  kind: fc.constantFrom('value', 'value', 'value', 'tombstone', 'commit', 'abort'),
  key: fc.nat(7),
});

export const logs: fc.Arbitrary<Entry[]> = fc
  .array(step, { minLength: 1, maxLength: 40, size: 'max' })
  .map((steps) => steps.map((each, offset) => ({ ...each, offset, epoch: Math.floor(offset / 7) })));

export function isMarker(kind: Entry['kind']): kind is 'commit' | 'abort' {
  return kind === 'commit' || kind === 'abort';
}

export function outcomeOf(log: readonly Entry[], { producerId, offset }: Entry): Entry['kind'] | 'open' {
  if (producerId === 0) return 'commit';
  return (
    log.find((each) => each.offset > offset && each.producerId === producerId && isMarker(each.kind))?.kind ?? 'open'
  );
}

export function batchOf({ offset, epoch, producerId, kind, key }: Entry): Uint8Array {
  const producer = { producerId, producerEpoch: 0 };
  const record = {
    key: Uint8Array.of(key),
    value: kind === 'value' ? Uint8Array.of(offset) : null,
    timestampMs: offset,
  };
  const batch = isMarker(kind)
    ? encodeMarker({ ...producer, outcome: kind, coordinatorEpoch: 0 }, offset)
    : encodeBatch({ ...producer, isTransactional: producerId > 0, capacityBytes: 0, records: [record] });
  setBaseOffset(batch, 0, offset);
  setPartitionLeaderEpoch(batch, 0, epoch);
  return batch;
}

/** Saves a log as one object with several blocks. */
export function saved(log: readonly Entry[]): SealedObject & { readonly manifest: Manifest; readonly batches: Buffer } {
  const { base } = wholeCopy({ topicId: 'topic', partition: 0, startOffset: 0, endOffset: 0 });
  const builder = new ManifestBuilder(base, { round: 1, timeMs: 1, objectBytes: 400 });
  const batches = log.map(batchOf);
  for (const batch of batches) builder.add(readBatchHeader(batch), batch);
  return { ...builder.seal(), manifest: builder.manifest, batches: Buffer.concat(batches) };
}
