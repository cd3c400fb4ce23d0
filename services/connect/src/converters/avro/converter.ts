import { converter } from '../../api/converter.ts';
import { registryConverter, registrySettings, unsupportedByAll } from '../registry/converter.ts';
import type { Mapping } from '../registry/mapping.ts';
import { anythingText } from './anything.ts';
import { bindAvro } from './binding.ts';
import { type AvroOptions, avroSchemaText, avroSettings } from './schema.ts';

/** Confluent's `AvroConverter`. */
export const AvroConverter = converter({
  config: { ...registrySettings, ...avroSettings },
  unsupported: {
    ...unsupportedByAll,
    'allow.optional.map.keys': 'a map with optional keys is always an array of entries; remove it',
    'flatten.singleton.unions': 'a union with one branch is always read as that branch; remove it',
  },
  create: (config, part, _, log) => registryConverter(avroMapping(config), config, part, log),
});

export function avroMapping(options: AvroOptions): Mapping<'AVRO'> {
  return {
    type: 'AVRO',
    options: { wrapUnions: true },
    schemaText: (schema) => (schema === undefined ? anythingText : avroSchemaText(schema, options)),
    bind: (format) => bindAvro(format, options),
  };
}
