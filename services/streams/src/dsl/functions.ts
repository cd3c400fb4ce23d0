import type { StreamRecord } from '../record.ts';
import type { Awaitable } from '../topology/processor.ts';

/** Any result but a promise. Functions that run while state is read or written cannot wait. */
export type Sync<T> = T extends PromiseLike<unknown> ? never : T;

/** A function of a record that may be asynchronous. */
export type RecordMapper<K, V, R> = (record: StreamRecord<K, V>) => Awaitable<R>;
