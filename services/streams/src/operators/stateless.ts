// The operators of streams that look at one record at a time.
import { type StreamRecord, withValue } from '../record.ts';
import { type Awaitable, isPromise, type ProcessorSupplier } from '../topology/processor.ts';
import { resultOf } from './result.ts';

/** A key with its value. */
export interface KeyValue<K, V> {
  readonly key: K;
  readonly value: V;
}

/** Whether a record belongs to what an operator selects. */
export type Predicate<K, V> = (record: StreamRecord<K, V>) => boolean;

/** Makes something new from a value. The rest of the record is there, too. */
export type ValueMapper<K, V, R> = (value: V, record: StreamRecord<K, V>) => R;

/** An operator that calls a function with each record, and goes on with its result as soon as that is there. */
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

/** `wanted`: the answer of the predicate for the records that pass. */
export function filter<K, V>(
  predicate: (record: StreamRecord<K, V>) => Awaitable<boolean>,
  wanted = true,
): ProcessorSupplier<K, V, K, V> {
  return calling(predicate, (holds, record, forward) => {
    if (Boolean(resultOf(holds)) === wanted) forward(record);
  });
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
    for (const pair of resultOf(pairs)) forward(withPair(record, pair));
  });
}

export function mapValues<K, V, R>(mapper: ValueMapper<K, V, Awaitable<R>>): ProcessorSupplier<K, V, K, R> {
  return calling<K, V, R, K, R>(
    (record) => mapper(record.value, record),
    (value, record, forward) => forward(withValue(record, resultOf(value))),
  );
}

export function flatMapValues<K, V, R>(
  mapper: ValueMapper<K, V, Awaitable<Iterable<R>>>,
): ProcessorSupplier<K, V, K, R> {
  return calling<K, V, Iterable<R>, K, R>(
    (record) => mapper(record.value, record),
    (values, record, forward) => {
      for (const value of resultOf(values)) forward(withValue(record, resultOf(value)));
    },
  );
}

/** Calls the action for each record, and passes the record on. */
export function peek<K, V>(action: (record: StreamRecord<K, V>) => unknown): ProcessorSupplier<K, V, K, V> {
  return calling(action, (_, record, forward) => forward(record));
}

function withPair<K, V>(
  { timestamp, headers }: StreamRecord<unknown, unknown>,
  { key, value }: KeyValue<K, V>,
): StreamRecord<K, V> {
  return { key: resultOf(key), value: resultOf(value), timestamp, headers };
}

/** Passes each record to the first child whose predicate holds; to `otherwise` if none does. */
export function branch<K, V>(
  branches: readonly { readonly child: string; readonly predicate: Predicate<K, V> }[],
  otherwise: string | undefined,
): ProcessorSupplier<K, V, K, V> {
  return (context) => ({
    process: (record) => {
      const child = branches.find(({ predicate }) => resultOf(predicate(record)))?.child ?? otherwise;
      if (child === undefined) context.drop();
      else context.forward(record, child);
    },
  });
}

/** Passes on what it gets: the node where streams come together. */
export const passThrough: ProcessorSupplier<unknown, unknown, unknown, unknown> = ({ forward }) => ({
  process: (record) => forward(record),
});
