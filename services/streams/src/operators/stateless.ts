// The stream operators that process one record at a time.

import { type StreamRecord, withValue } from '../record.ts';
import { withoutFunction } from '../topology/forks.ts';
import { previewable, transparent } from '../topology/preview.ts';
import { type Awaitable, isPromise, type ProcessorSupplier } from '../topology/processor.ts';
import { effectsOf, resultOf, resultsOf } from '../topology/result.ts';
import { because } from './drop-reasons.ts';

/** A key with its value. */
export interface KeyValue<K, V> {
  readonly key: K;
  readonly value: V;
}

/** Returns whether an operator selects a record. */
export type Predicate<K, V> = (record: StreamRecord<K, V>) => boolean;

/** Transforms a value. The whole record is passed as the second argument. */
export type ValueMapper<K, V, R> = (value: V, record: StreamRecord<K, V>) => R;

/** Creates an operator that calls a function for each record, and continues as soon as the result is available. */
function calling<K, V, R, K2, V2>(
  call: (record: StreamRecord<K, V>) => Awaitable<R>,
  goOn: (result: R, record: StreamRecord<K, V>, forward: (record: StreamRecord<K2, V2>) => void) => void,
): ProcessorSupplier<K, V, K2, V2> {
  return ({ forward }) => ({
    process: (record) => {
      const result = call(record);
      if (!isPromise(result)) return goOn(result, record, forward);
      return Promise.resolve(result).then((resolved) => goOn(resolved, record, forward));
    },
  });
}

/** Forwards the records for which the predicate returns `wanted`. */
export function filter<K, V>(
  predicate: (record: StreamRecord<K, V>) => Awaitable<boolean>,
  wanted = true,
): ProcessorSupplier<K, V, K, V> {
  const supplier = calling<K, V, boolean, K, V>(predicate, (holds, record, forward) => {
    if (Boolean(resultOf(holds)) === wanted) forward(record);
  });
  return previewable(true, predicate, supplier);
}

export function map<K, V, K2, V2>(
  mapper: (record: StreamRecord<K, V>) => Awaitable<KeyValue<K2, V2>>,
): ProcessorSupplier<K, V, K2, V2> {
  return calling(mapper, (pair, record, forward) => forward(withPair(record, resultOf(pair))));
}

export function flatMap<K, V, K2, V2>(
  mapper: (record: StreamRecord<K, V>) => Awaitable<Iterable<KeyValue<K2, V2>>>,
): ProcessorSupplier<K, V, K2, V2> {
  return calling(mapper, (pairs, record, forward) => {
    for (const pair of resultsOf(pairs)) forward(withPair(record, pair));
  });
}

export function mapValues<K, V, R>(mapper: ValueMapper<K, V, Awaitable<R>>): ProcessorSupplier<K, V, K, R> {
  const supplier = calling<K, V, R, K, R>(
    (record) => mapper(record.value, record),
    (value, record, forward) => forward(withValue(record, resultOf(value))),
  );
  return previewable(false, mapper, supplier);
}

export function flatMapValues<K, V, R>(
  mapper: ValueMapper<K, V, Awaitable<Iterable<R>>>,
): ProcessorSupplier<K, V, K, R> {
  return calling<K, V, Iterable<R>, K, R>(
    (record) => mapper(record.value, record),
    (values, record, forward) => {
      for (const value of resultsOf(values)) forward(withValue(record, resultOf(value)));
    },
  );
}

/** Calls the action for each record, and forwards the record. */
export function peek<K, V>(action: (record: StreamRecord<K, V>) => unknown): ProcessorSupplier<K, V, K, V> {
  return (context) =>
    calling<K, V, unknown, K, V>(
      (record) => effectsOf(action(record), 'the function', context.signal),
      (_, record, forward) => forward(record),
    )(context);
}

function withPair<K, V>(
  { timestamp, headers }: StreamRecord<unknown, unknown>,
  { key, value }: KeyValue<K, V>,
): StreamRecord<K, V> {
  return { key: resultOf(key), value: resultOf(value), timestamp, headers };
}

/** Forwards each record to the first child whose predicate matches, or to `otherwise` if none matches. */
export function branch<K, V>(
  branches: readonly { readonly child: string; readonly predicate: Predicate<K, V> }[],
  otherwise: string | undefined,
): ProcessorSupplier<K, V, K, V> {
  return (context) => ({
    process: (record) => {
      const child = branches.find(({ predicate }) => resultOf(predicate(record)))?.child ?? otherwise;
      if (child === undefined) context.drop(because.noBranch);
      else context.forward(record, child);
    },
  });
}

/** Drops the records without a key, which have no partition in a repartition topic. */
export const withKeys = withoutFunction<ProcessorSupplier<unknown, unknown, unknown, unknown>>((context) => ({
  process: (record) => (record.key === null ? context.drop(because.nullKey) : context.forward(record)),
}));

/** Forwards every record unchanged. Used as the node at which streams are merged. */
export const passThrough: ProcessorSupplier<unknown, unknown, unknown, unknown> = withoutFunction(
  transparent(({ forward }) => ({ process: (record) => forward(record) })),
);
