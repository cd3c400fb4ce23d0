import type { BuiltIn } from '../api/plugin.ts';
import type { PredicatePlugin, TransformPlugin } from '../api/transform.ts';
import type { Variants } from './parts.ts';

const kafka = 'org.apache.kafka.connect.transforms';

function single<Name extends string, Plugin>(
  name: Name,
  module: () => Promise<Record<NoInfer<Name>, unknown>>,
  javaPackage = kafka,
): BuiltIn<Plugin> {
  return { name, aliases: [`${javaPackage}.${name}`], load: async () => (await module())[name] as Plugin };
}

function keyAndValue<Name extends string>(
  name: Name,
  module: () => Promise<Record<NoInfer<Name>, Variants>>,
): BuiltIn<TransformPlugin>[] {
  return (['Key', 'Value'] as const).map((part) => ({
    name: `${name}$${part}`,
    aliases: [`${kafka}.${name}$${part}`],
    load: async () => (await module())[name][part],
  }));
}

const fields = () => import('./fields.ts');
const headers = () => import('./headers.ts');
const nesting = () => import('./nesting.ts');
const routing = () => import('./routing.ts');

export const builtInTransforms: readonly BuiltIn<TransformPlugin>[] = [
  ...keyAndValue('Cast', () => import('./cast.ts')),
  single('DropHeaders', headers),
  ...keyAndValue('ExtractField', nesting),
  single('ExtractNewRecordState', () => import('./new-record-state.ts'), 'io.debezium.transforms'),
  single('Filter', routing),
  ...keyAndValue('Flatten', nesting),
  ...keyAndValue('HeaderFrom', headers),
  ...keyAndValue('HoistField', nesting),
  ...keyAndValue('InsertField', fields),
  single('InsertHeader', headers),
  ...keyAndValue('MaskField', fields),
  single('RegexRouter', routing),
  ...keyAndValue('ReplaceField', fields),
  ...keyAndValue('SetSchemaMetadata', fields),
  ...keyAndValue('TimestampConverter', () => import('./timestamp-converter.ts')),
  single('TimestampRouter', routing),
  single('ValueToKey', nesting),
];

export const builtInPredicates: readonly BuiltIn<PredicatePlugin>[] = (
  ['HasHeaderKey', 'RecordIsTombstone', 'TopicNameMatches'] as const
).map((name) => single(name, routing, `${kafka}.predicates`));
