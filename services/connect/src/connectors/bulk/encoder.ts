import type { Awaitable, TaskClock } from '../../api/connector.ts';

/** Writes the files of one format and one schema. */
export interface Encoder<Data = unknown> {
  readonly extension: string;
  /** Throws a `DataError` for every value that `file` could not write. The result shares no buffer with the value. */
  row(value: unknown): Data;
  /** Lets the thread's other work run meanwhile. */
  file(rows: readonly Data[], clock: Pick<TaskClock, 'yield'>): Awaitable<Uint8Array>;
}

/** Estimates the memory that a result of `row` occupies. */
export function sizeOf(data: unknown): number {
  if (typeof data === 'string') return 24 + data.length;
  if (data instanceof Uint8Array) return 100 + data.length;
  if (typeof data !== 'object' || data === null) return 16;
  return Object.values(data).reduce((sum: number, part) => sum + sizeOf(part), 32);
}
