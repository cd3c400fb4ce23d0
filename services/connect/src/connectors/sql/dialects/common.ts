import { DataError } from '../../../api/errors.ts';
import type { TableColumn } from '../database.ts';

/** How a session is used. */
export interface Use {
  readonly signal: AbortSignal;
  /** The longest silence of a server that is not working on the statement, or 0. */
  readonly timeoutMs: number;
  readonly isReader: boolean;
}

export function quoted(name: string, mark: string, isTooLong = false): string {
  if (name !== '' && !isTooLong && !/[\0\p{Surrogate}]/u.test(name))
    return mark + name.replaceAll(mark, mark + mark) + mark;
  const problem = isTooLong ? 'too long for the database' : 'not valid in SQL';
  throw new DataError(`the name ${JSON.stringify(name.slice(0, 100))} is ${problem}: rename it with a transform`);
}

export function onConflict(keys: readonly TableColumn[], columns: readonly TableColumn[]): string {
  const names = (list: readonly TableColumn[]): string[] => list.map(({ name }) => quoted(name, '"'));
  const changes = names(columns).map((name) => `${name} = excluded.${name}`);
  return `ON CONFLICT (${names(keys)}) DO ${changes.length === 0 ? 'NOTHING' : `UPDATE SET ${changes}`}`;
}

export function timeText(ms: number): string {
  return new Date(ms).toISOString().replace('T', ' ').slice(0, -1);
}

export async function* batchesOf<T>(items: Iterable<T> | AsyncIterable<T>, size: number): AsyncGenerator<T[]> {
  const batch: T[] = [];
  for await (const item of items) if (batch.push(item) === size) yield batch.splice(0);
  if (batch.length > 0) yield batch;
}
