// The representation of unions: a value stands for itself if its JavaScript type identifies the branch.
import type { AvroType } from '../formats/avro-schema.ts';
import type { FormatOptions } from './format.ts';

const shapes: Readonly<Record<string, string>> = {
  int: 'number',
  long: 'number',
  float: 'number',
  double: 'number',
  enum: 'string',
  fixed: 'bytes',
  map: 'object',
  record: 'object',
};

const shapeOf = ({ kind }: AvroType): string => shapes[kind] ?? kind;

/** Whether the values of the type, apart from null, are `{ branch: value }`. */
export function isWrapped(type: AvroType, { wrapUnions }: FormatOptions): boolean {
  return type.kind === 'union' && (wrapUnions || new Set(type.branches.map(shapeOf)).size < type.branches.length);
}

/** Returns a function that finds the index of a value's branch. */
export function branchFinder(branches: readonly AvroType[], wraps: boolean): (value: unknown) => number | undefined {
  const indexes = new Map(branches.map((branch, index) => [wraps ? branch.name : shapeOf(branch), index]));
  return (value) => {
    if (value === null) return indexes.get('null');
    if (typeof value !== 'object')
      return wraps ? undefined : indexes.get(typeof value === 'bigint' ? 'number' : typeof value);
    if (!wraps) return indexes.get(Array.isArray(value) ? 'array' : value instanceof Uint8Array ? 'bytes' : 'object');
    const keys = Object.keys(value);
    return keys.length === 1 ? indexes.get(keys[0]!) : undefined;
  };
}
