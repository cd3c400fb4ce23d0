import { Decimal } from '../../data/decimal.ts';
import { logicalSchemas, type Schema } from '../../data/schema.ts';

export function struct(fields: Record<string, Schema>, more: Partial<Schema> = {}): Schema {
  return { type: 'struct', fields: Object.entries(fields).map(([name, schema]) => ({ name, schema })), ...more };
}

/** A value with the types for which the formats need annotations. */
export const order = {
  schema: struct(
    {
      id: { type: 'int64' },
      size: { type: 'int8', optional: true, default: 1 },
      price: logicalSchemas.decimal(2),
      at: { ...logicalSchemas.timestamp, optional: true },
      notes: { type: 'map', keys: { type: 'int32' }, values: { type: 'string' } },
      lines: { type: 'array', items: struct({ weight: { type: 'float' } }) },
    },
    { name: 'shop.Order' },
  ),
  value: {
    id: 2n ** 63n - 1n,
    size: -3,
    price: new Decimal(-1250n, 2),
    at: new Date(-1),
    notes: new Map([[7, 'é']]),
    lines: [{ weight: 0.1 }],
  },
};
