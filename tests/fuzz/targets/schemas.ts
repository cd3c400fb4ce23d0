import assert from 'node:assert';
import { SchemaError } from '@naru/schema-registry';
import { compileFormat } from '@naru/schema-registry/codecs';
import { ParsedSchema, schemaTypes } from '../../../services/schema-registry/src/rules/parsed-schema.ts';
import { decoded, type FuzzTarget, textSeeds } from '../target.ts';

/**
 * A schema that is sent to the registry. The first byte selects the format. The stored text is the same schema, and
 * the serdes can use it.
 */
export const target: FuzzTarget = {
  seeds: textSeeds(
    '0{"properties":{"a":{"$ref":"#/$defs/b"}},"$defs":{"b":{"anyOf":[{"enum":[1.0]},{"pattern":"a+"}]}}}',
    '0{"pattern":"(?i)^(?>a|[b-d&&[^c]])++\\\\p{L}$","items":[{"multipleOf":0.1}],"allOf":[],"nullable":true}',
    '2/* a */ ["p.E",{"type":"map","values":{"type":"enum","name":"E","namespace":"p","symbols":["A"]}}]',
    '1syntax = "proto3"; package p; message M { map<string, M> a = 1; oneof o { bytes b = 2; } }',
    '1Ig4KAU0SCQoBYRgBIAEoBQ==',
    '2{"type":"record","name":"p.R","fields":[{"name":"a","type":["long","R"],"default":1}]}',
  ),
  check: async (input) => {
    const schemaType = schemaTypes[(input[0] ?? 0) % schemaTypes.length]!;
    const store = (schema: string): string => new ParsedSchema({ schemaType, schema }, new Map()).checked().text(false);
    const stored = decoded(() => store(input.toString('utf8', 1)), SchemaError);
    if (stored === undefined) return false;
    assert.strictEqual(store(stored), stored);
    // A .proto file need not have a message. Generating the validator of a long schema exceeds the time for an input.
    if (schemaType !== 'PROTOBUF' && stored.length < 1_000)
      await compileFormat(schemaType, { text: stored, dependencies: new Map() });
    return true;
  },
};
