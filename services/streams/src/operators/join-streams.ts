import { type StreamRecord, withValue } from '../record.ts';
import type { LonelyStore, PartnerStore, Side } from '../stores/join-stores.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import type { ProcessorSupplier } from '../topology/processor.ts';
import type { Joiner } from './joins.ts';
import { resultOf } from './result.ts';
import { WaitingRecords } from './waiting-records.ts';
import type { JoinWindows } from './windows.ts';

/** Forwards each record, and then stores it for later records of the other side. */
export function keepForPartners<K, V>(
  store: StoreDefinition<string, PartnerStore<K, V>>,
): ProcessorSupplier<K | null, V | null, K | null, V | null> {
  return (context) => {
    const partners = context.store(store);
    return {
      process: (record) => {
        context.forward(record);
        if (record.key !== null) partners.put(record.key, record.value, record.timestamp);
      },
    };
  };
}

/** One side of a stream-stream join. */
export interface StreamJoin<K, L, R, Result> {
  readonly side: Side;
  readonly windows: JoinWindows;
  readonly joiner: Joiner<K, L | null, R | null, Result>;
  /** The records of the other side. */
  readonly partners: StoreDefinition<string, PartnerStore<K, L | R>>;
  /** The unmatched records of both sides. Undefined in an inner join. */
  readonly lonely: StoreDefinition<string, LonelyStore<K, L, R>> | undefined;
  /** True if an unmatched record of this side is joined with null. */
  readonly isOuter: boolean;
}

/** Joins the records of one side with the records of the other side. */
export function joinStreams<K, L, R, Result>(
  join: StreamJoin<K, L, R, Result>,
): ProcessorSupplier<K | null, L | R | null, K | null, Result> {
  const { side, windows, isOuter } = join;
  const [before, after] = side === 'left' ? [windows.before, windows.after] : [windows.after, windows.before];
  const combine = (own: L | R, other: L | R | null, key: K | null, from: Side): Result => {
    const [left, right] = from === 'left' ? [own, other] : [other, own];
    return resultOf(join.joiner(left as L | null, right as R | null, key as K));
  };
  return (context) => {
    const partners = context.store(join.partners);
    const lonely = join.lonely === undefined ? undefined : new WaitingRecords(context, join.lonely, windows);
    const emitAlone = (record: StreamRecord<K | null, unknown>, value: L | R, from: Side): void =>
      context.forward(withValue(record, combine(value, null, record.key, from)));
    return {
      process: (record) => {
        const { key, value, timestamp, headers } = record;
        const streamTime = lonely?.advance(timestamp) ?? timestamp;
        if (value === null) return context.drop();
        if (key === null) return isOuter ? emitAlone(record, value, side) : context.drop();
        if (lonely !== undefined && streamTime === timestamp && lonely.earliest + after + windows.grace < timestamp)
          for (const found of lonely.takeClosed(streamTime))
            for (const one of found.values)
              emitAlone({ ...record, key: found.key, timestamp: found.time }, one, found.side);
        const span = { from: Math.max(0, timestamp - before), to: timestamp + after };
        let isLonely = true;
        for (const partner of partners.fetch(key, span)) {
          isLonely = false;
          lonely?.remove({ side: side === 'left' ? 'right' : 'left', key, time: partner.timestamp });
          const joined = combine(value, partner.value, key, side);
          context.forward({ key, value: joined, timestamp: Math.max(timestamp, partner.timestamp), headers });
        }
        if (!isLonely || !isOuter) return;
        if (lonely === undefined || span.to < streamTime) return emitAlone(record, value, side);
        lonely.add({ side, key, time: timestamp }, value);
      },
    };
  };
}
