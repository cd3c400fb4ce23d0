import type { ClientLogger } from '@naru/client';
import { converter } from '../../api/converter.ts';
import { registryConverter, registrySettings, unsupportedByAll } from '../registry/converter.ts';
import type { Mapping } from '../registry/mapping.ts';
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
  create: (config, part, _, log) => registryConverter(protobufMapping(config, part, log), config, part, log),
});

export function protobufMapping(
  config: ProtobufOptions & { readonly 'auto.register.schemas': boolean },
  part = 'value',
  log?: ClientLogger,
): Mapping<'PROTOBUF'> {
  // Another schema would move a key to another partition, and would not be found among those of the user.
  const options = { ...config, mayEvolve: part === 'value' && config['auto.register.schemas'] };
  const onRenumbered = (field: string): void =>
    log?.warn({ field }, `the field ${field} has a new type and a new number: update the consumers that read it`);
  return {
    type: 'PROTOBUF',
    schemaText: (schema) => protobufText(schema, options),
    plainText: (schema) => protobufText(schema, options, { isPlain: true }),
    nextText(schema, earlier) {
      // Records are repeated after a crash, also those from before a change.
      const same = earlier.find(
        ({ text, format }) => text === protobufText(schema, options, { versions: [format.type] }),
      );
      const versions = earlier.map(({ format }) => format.type);
      return same?.text ?? protobufText(schema, options, { versions, onRenumbered });
    },
    bind: (format, onLoss) => bindProtobuf(format, options, onLoss),
    bindFiner: (format, onLoss) => bindProtobuf(format, options, onLoss, true),
  };
}
