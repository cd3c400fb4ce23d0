import type { JsonFormat } from '@naru/schema-registry/codecs';
import { converter } from '../../api/converter.ts';
import { DataError } from '../../api/errors.ts';
import { jsonText, parseJson } from '../../data/json.ts';
import { logicalTypes } from '../../data/schema.ts';
import { byIdentity, problemOf } from '../../data/values.ts';
import { textOf } from '../json/converter.ts';
import { registryConverter, registrySettings, unsupportedByAll } from '../registry/converter.ts';
import type { Mapping } from '../registry/mapping.ts';
import { bindJsonSchema } from './binding.ts';
import { type JsonSchemaOptions, jsonSchemaSettings, jsonSchemaText } from './schema.ts';

/** Confluent's `JsonSchemaConverter`. */
export const JsonSchemaConverter = converter({
  config: { ...registrySettings, ...jsonSchemaSettings },
  unsupported: {
    ...unsupportedByAll,
    'flatten.singleton.unions': 'a union with one branch is always read as that branch; remove it',
    'preserve.additional.properties': 'set additionalProperties to true in the schema to keep undeclared properties',
  },
  create: (config, part, _, log) => registryConverter(jsonSchemaMapping(config), config, part, log),
});

/** The magic byte and the schema id. */
const frame = '\0'.repeat(5);

const hasDecimals = byIdentity(({ json, dependencies }: JsonFormat) =>
  JSON.stringify([json, ...dependencies.values()]).includes(logicalTypes.decimal),
);

/** The codec only validates, because it would round decimals. */
export function jsonSchemaMapping(options: JsonSchemaOptions): Mapping<'JSON'> {
  const validate = options['json.fail.invalid.schema'];
  const check = (format: JsonFormat, bytes: Buffer): void => {
    const problem = validate && problemOf(() => format.decode(bytes.subarray(frame.length)));
    if (problem) throw new DataError(`the JSON does not match its schema: ${problem}`);
  };
  return {
    type: 'JSON',
    options: { validate },
    schemaText: (schema) => jsonSchemaText(schema, options),
    bind: (format, onLoss) => bindJsonSchema(format, { ...options, onLoss }),
    read({ format }, bytes) {
      const json = parseJson(textOf(bytes.subarray(frame.length)), hasDecimals(format));
      check(format, bytes);
      return json;
    },
    write({ id, format }, json) {
      const bytes = Buffer.from(frame + jsonText(json));
      bytes.writeInt32BE(id, 1);
      check(format, bytes);
      return bytes;
    },
  };
}
