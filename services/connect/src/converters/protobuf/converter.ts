import type { ClientLogger } from '@naru/client';
import { converter } from '../../api/converter.ts';
import { lossHandler } from '../../data/loss.ts';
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
  create: (config, part, _, log) => registryConverter(protobufMapping(config, log), config, part),
});

export function protobufMapping(options: ProtobufOptions, log?: ClientLogger): Mapping<'PROTOBUF'> {
  const onLoss = lossHandler(options['lossy.conversions'], log);
  return {
    type: 'PROTOBUF',
    schemaText: (schema) => protobufText(schema, options),
    plainText: (schema) => protobufText(schema, options, true),
    bind: (format) => bindProtobuf(format, options, onLoss),
  };
}
