import { type Decoded, schema } from '@naru/kafka-protocol';
import type { LossKey } from './record-key.ts';
import { valueCodec } from './value-codec.ts';

const { int64 } = schema;

/** What a group has lost in one partition since its losses were last cleared. */
export const lossValue = valueCodec({
  lost: int64(),
  /** The time at which the count last rose. */
  lostMs: int64(),
  discarded: int64(),
  discardedMs: int64(),
  /** For a group that commits offsets: the deleted offsets below this one have been counted. */
  countedBelow: int64(),
  /** For a share group: the fields of its head that have been counted. */
  headEpoch: int64(),
  headLost: int64(),
  headDiscarded: int64(),
});

export type LossValue = Decoded<typeof lossValue.fields>;

/** A null value is a tombstone. */
export type LossRecord = LossKey & { readonly value: LossValue | null };
