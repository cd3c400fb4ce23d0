import type { ConverterPlugin } from '../api/converter.ts';
import type { BuiltIn } from '../api/plugin.ts';

const kafka = 'org.apache.kafka.connect';
const confluent = 'io.confluent.connect';

function builtIn<Name extends string>(
  javaPackage: string,
  name: Name,
  module: () => Promise<Record<NoInfer<Name>, unknown>>,
): BuiltIn<ConverterPlugin> {
  return { name, aliases: [`${javaPackage}.${name}`], load: async () => (await module())[name] as ConverterPlugin };
}

const simple = () => import('./simple.ts');

export const builtInConverters: readonly BuiltIn<ConverterPlugin>[] = [
  builtIn(`${kafka}.json`, 'JsonConverter', () => import('./json/converter.ts')),
  builtIn(`${kafka}.storage`, 'StringConverter', simple),
  builtIn(`${kafka}.storage`, 'SimpleHeaderConverter', () => import('./header.ts')),
  builtIn(`${confluent}.avro`, 'AvroConverter', () => import('./avro/converter.ts')),
  builtIn(`${confluent}.protobuf`, 'ProtobufConverter', () => import('./protobuf/converter.ts')),
  builtIn(`${confluent}.json`, 'JsonSchemaConverter', () => import('./json-schema/converter.ts')),
  ...(['ByteArray', 'Boolean', 'Short', 'Integer', 'Long', 'Float', 'Double'] as const).map((type) =>
    builtIn(`${kafka}.converters`, `${type}Converter`, simple),
  ),
];
