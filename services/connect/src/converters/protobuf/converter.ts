import { converter } from '../../api/converter.ts';
import { type Mapping, registryConverter, registrySettings, unsupportedByAll } from '../registry/converter.ts';
import { bindProtobuf } from './binding.ts';
import { type ProtobufOptions, protobufSettings, protobufText } from './schema.ts';

/** Confluent's `ProtobufConverter`. */
export const ProtobufConverter = converter({
  config: { ...registrySettings, ...protobufSettings },
  unsupported: {
    ...unsupportedByAll,
    'generate.struct.for.nulls': 'a message that is not set is always read as null; remove it',
    'optional.for.proto2': 'an optional field that is not set is always read as null; remove it',
  },
  create: (config, part) => registryConverter(protobufMapping(config), config, part),
});

export function protobufMapping(options: ProtobufOptions): Mapping<'PROTOBUF'> {
  return {
    type: 'PROTOBUF',
    schemaText: (schema) => protobufText(schema, options),
    bind: (format) => bindProtobuf(format, options),
  };
}
