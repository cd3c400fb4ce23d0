import type { StreamRecord } from '../record.ts';
import type { Awaitable } from '../topology/processor.ts';

/** Any type except a promise. Functions that run while state is read or written must be synchronous. */
export type Sync<T> = T extends PromiseLike<unknown> ? never : T;

/** A function that receives a record and may be asynchronous. */
export type RecordMapper<K, V, R> = (record: StreamRecord<K, V>) => Awaitable<R>;
