// A repeated field can neither be null nor contain null. With `wrapper.for.arrays`, an array is therefore a message
// with the items that are not null, and with the positions of the others.
import { DataError } from '../../api/errors.ts';
import type { Schema } from '../../data/schema.ts';
import { logicalIdOf } from '../../data/types.ts';
import { arrayAt, placeOf } from '../../data/values.ts';
import type { Binding } from '../registry/binding.ts';

/** The value of the parameter `connect.type` that marks a field with such a message. */
export const wrappedArray = 'array';

/** Returns the struct that stands for an array. Its name does not depend on the field, which may be renamed. */
export function arrayWrapper({ items, parameters }: Schema): Schema {
  const type = logicalIdOf(items!) ?? items!.type;
  return {
    type: 'struct',
    name: `${type[0]!.toUpperCase()}${type.slice(1)}Array`,
    parameters: { ...parameters, 'connect.type': wrappedArray },
    fields: [
      { name: 'items', schema: { type: 'array', items: { ...items!, optional: false } } },
      { name: 'nulls', schema: { type: 'array', items: { type: 'int32' } } },
    ],
  };
}

/** Binds the array that a message stands for. A message with other fields remains a struct. */
export function bindWrappedArray(message: Binding, path: string): Binding {
  const { fields = [] } = message.schema;
  if (fields.map(({ name, schema }) => schema.items && name).join() !== 'items,nulls') return message;
  return {
    schema: { type: 'array', items: { ...fields[0]!.schema.items!, optional: true } },
    read(native) {
      const { items, nulls } = message.read(native) as Record<'items' | 'nulls', unknown[]>;
      const positions = new Set(nulls);
      let next = 0;
      const all = Array.from({ length: items.length + nulls.length }, (_, at) =>
        positions.has(at) ? null : items[next++],
      );
      if (next === items.length) return all;
      throw new DataError(`${placeOf(path)} has invalid positions of nulls`);
    },
    write(value) {
      const all = arrayAt(path, value);
      const nulls = all.flatMap((item, at) => (item === null ? at : []));
      return message.write({ items: all.filter((item) => item !== null), nulls });
    },
  };
}
