import { expect, test } from 'vitest';
import { Decimal } from './decimal.ts';
import { keyValues } from './key-values.ts';
import { logicalSchemas, type Schema } from './schema.ts';
import { schemaOf } from './types.ts';

const day = '86400000000000';

test.each<[string, unknown, Schema?]>([
  ['1', true],
  ['10', 10n],
  ['10', Decimal.parse('10.00'), logicalSchemas.decimal(2)],
  ['1.5', { scale: 1, value: Buffer.of(15) }, schemaOf('variableDecimal')],
  ['1.5', '1.50'],
  ['é', Buffer.from('é')],
  [day, 1, schemaOf('days')],
  [day, 86_400_000_000, schemaOf('microTimestamp')],
  [day, '1970-01-02T00:00:00.000Z', schemaOf('zonedTimestamp')],
  [day, new Date(86_400_000), logicalSchemas.timestamp],
  ['a', { id: 'a' }],
  ['a\0b\0', { tenant: 'a', id: 'b' }],
])('the partitions of existing topics depend on the bytes %j for the key %o', (text, key, schema = undefined) => {
  expect(Buffer.from(keyValues(key, schema)).toString()).toBe(text);
});
