import assert from 'node:assert';
import { SchemaError } from '@naru/schema-registry';
import { ParsedSchema, schemaTypes } from '../../../services/schema-registry/src/rules/parsed-schema.ts';
import { decoded, type FuzzTarget, textSeeds } from '../target.ts';

/** A schema that is sent to the registry. The first byte selects the format. The stored text is the same schema. */
export const target: FuzzTarget = {
  seeds: textSeeds(
    '0{"properties":{"a":{"$ref":"#/$defs/b"}},"$defs":{"b":{"anyOf":[{"enum":[1.0]},{"pattern":"a+"}]}}}',
    '1syntax = "proto3"; package p; message M { map<string, M> a = 1; oneof o { bytes b = 2; } }',
    '1Ig4KAU0SCQoBYRgBIAEoBQ==',
    '2{"type":"record","name":"p.R","fields":[{"name":"a","type":["long","R"],"default":1}]}',
  ),
  check: (input) => {
    const schemaType = schemaTypes[(input[0] ?? 0) % schemaTypes.length];
    const store = (schema: string): string => new ParsedSchema({ schemaType, schema }, new Map()).text(false);
    const stored = decoded(() => store(input.toString('utf8', 1)), SchemaError);
    if (stored !== undefined) assert.strictEqual(store(stored), stored);
    return stored !== undefined;
  },
};
