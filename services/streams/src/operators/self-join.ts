import { deepCopy } from '../deep-copy.ts';
import type { JoinWindowStore } from '../stores/join-stores.ts';
import type { StoreDefinition } from '../stores/store-definition.ts';
import type { ProcessorSupplier } from '../topology/processor.ts';
import { resultOf } from '../topology/result.ts';
import { nullPart } from './drop-reasons.ts';
import type { Joiner } from './joins.ts';
import type { JoinWindows } from './windows.ts';

/**
 * An inner join of a stream with itself. Both sides share one store, which receives each record after this processor.
 */
export function joinWithItself<K, V, Result>(
  store: StoreDefinition<string, JoinWindowStore<K, V>>,
  { before, after }: JoinWindows,
  joiner: Joiner<K, V, V, Result>,
): ProcessorSupplier<K | null, V | null, K, Result> {
  return (context) => {
    const records = context.store(store);
    return {
      process: ({ key, value, timestamp, headers }) => {
        if (key === null || value === null) return context.drop(nullPart({ key }));
        const emit = (left: V, right: V, time: number): void =>
          context.forward({
            key,
            value: resultOf(joiner(deepCopy(left), deepCopy(right), key)),
            timestamp: Math.max(timestamp, time),
            headers,
          });
        for (const right of records.fetch(key, { from: Math.max(0, timestamp - before), to: timestamp + after }))
          emit(value, right.value, right.timestamp);
        const lefts = [...records.fetch(key, { from: Math.max(0, timestamp - after), to: timestamp + before })];
        // The record is joined with itself, unless it is too old for the store.
        if (!records.hasExpired(timestamp)) lefts.push({ value, timestamp });
        for (const left of lefts.sort((a, b) => a.timestamp - b.timestamp)) emit(left.value, value, left.timestamp);
      },
    };
  };
}
