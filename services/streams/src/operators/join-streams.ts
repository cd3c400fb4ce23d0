import { deepCopy } from '../deep-copy.ts';
import { type StreamRecord, withValue } from '../record.ts';
import type { JoinWindowStore, OuterJoinStore, Side } from '../stores/join-stores.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import type { ProcessorSupplier } from '../topology/processor.ts';
import { resultOf } from '../topology/result.ts';
import { CommittedTime, clockOf } from './committed-time.ts';
import { because } from './drop-reasons.ts';
import type { Joiner } from './joins.ts';
import { joinLifetimeOf, lastClosedEnd } from './window-lifetime.ts';
import type { JoinWindows } from './windows.ts';

/** Forwards each record, and then stores it for later records of the other side. */
export function storeInJoinWindow<K, V>(
  store: StoreDefinition<string, JoinWindowStore<K, V>>,
): ProcessorSupplier<K | null, V | null, K | null, V | null> {
  return (context) => {
    const ownStore = context.store(store);
    return {
      process: (record) => {
        context.forward(record);
        if (record.key !== null) ownStore.put(record.key, record.value, record.timestamp);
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
  readonly otherStore: StoreDefinition<string, JoinWindowStore<K, L | R>>;
  /** The unmatched records of both sides. Undefined in an inner join. */
  readonly unmatched: StoreDefinition<string, OuterJoinStore<K, L, R>> | undefined;
  /** True if an unmatched record of this side is joined with null. */
  readonly isOuter: boolean;
}

/** Joins the records of one side with the records of the other side. */
export function joinStreams<K, L, R, Result>(
  join: StreamJoin<K, L, R, Result>,
): ProcessorSupplier<K | null, L | R | null, K | null, Result> {
  const { side, windows, isOuter } = join;
  const [before, after] = side === 'left' ? [windows.before, windows.after] : [windows.after, windows.before];
  const lifetime = joinLifetimeOf(windows);
  const combine = (own: L | R, other: L | R | null, key: K | null, from: Side): Result => {
    // The record may have further matches, and is stored afterwards.
    const [left, right] = from === 'left' ? [deepCopy(own), other] : [other, deepCopy(own)];
    return resultOf(join.joiner(left as L | null, right as R | null, key as K));
  };
  return (context) => {
    const otherStore = context.store(join.otherStore);
    const unmatched = join.unmatched && context.store(join.unmatched);
    const streamTime = join.unmatched && new CommittedTime(context, clockOf(join.unmatched.name));
    const emitAlone = (record: StreamRecord<K | null, unknown>, value: L | R, from: Side): void =>
      context.forward(withValue(record, combine(value, null, record.key, from)));
    return {
      process: (record) => {
        const { key, value, timestamp, headers } = record;
        const closedEnd = lastClosedEnd(lifetime, streamTime?.advance(timestamp) ?? timestamp);
        if (unmatched !== undefined)
          for (const found of unmatched.takeUntil({
            left: closedEnd - windows.after,
            right: closedEnd - windows.before,
          }))
            for (const one of found.values) {
              const earlier = { key: found.key, value: one, timestamp: found.time, headers };
              context.forBuffered?.(earlier, () => emitAlone(earlier, one, found.side));
            }
        if (value === null) return context.drop(because.nullValue);
        if (key === null) return isOuter ? emitAlone(record, value, side) : context.drop(because.nullKey);
        const span = { from: Math.max(0, timestamp - before), to: timestamp + after };
        let isUnmatched = true;
        for (const match of otherStore.fetch(key, span)) {
          isUnmatched = false;
          unmatched?.remove({ side: side === 'left' ? 'right' : 'left', key, time: match.timestamp });
          const joined = combine(value, match.value, key, side);
          context.forward({ key, value: joined, timestamp: Math.max(timestamp, match.timestamp), headers });
        }
        if (!isUnmatched || !isOuter) return;
        if (unmatched === undefined || span.to <= closedEnd) return emitAlone(record, value, side);
        unmatched.add({ side, key, time: timestamp }, value);
      },
    };
  };
}
