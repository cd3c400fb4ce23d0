import type { BuiltIn } from '../api/plugin.ts';
import type { PredicatePlugin, TransformPlugin } from '../api/transform.ts';
import type { Variants } from './parts.ts';

const kafka = 'org.apache.kafka.connect.transforms';
const confluent = 'io.confluent.connect.transforms';
const debezium = 'io.debezium.transforms';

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
  javaPackage = kafka,
): BuiltIn<TransformPlugin>[] {
  return (['Key', 'Value'] as const).map((part) => ({
    name: `${name}$${part}`,
    aliases: [`${javaPackage}.${name}$${part}`],
    load: async () => (await module())[name][part],
  }));
}

const confluents = () => import('./confluent.ts');
const fields = () => import('./fields.ts');
const headers = () => import('./headers.ts');
const nesting = () => import('./nesting.ts');
const routing = () => import('./routing.ts');

export const builtInTransforms: readonly BuiltIn<TransformPlugin>[] = [
  single('ByLogicalTableRouter', () => import('./table-router.ts'), debezium),
  ...keyAndValue('Cast', () => import('./cast.ts')),
  ...keyAndValue('Drop', confluents, confluent),
  single('DropHeaders', headers),
  single('EventRouter', () => import('./event-router.ts'), `${debezium}.outbox`),
  ...keyAndValue('ExtractField', nesting),
  {
    ...single('ExtractNewRecordState', () => import('./new-record-state.ts')),
    aliases: [`${debezium}.ExtractNewRecordState`, `${debezium}.UnwrapFromEnvelope`],
  },
  ...keyAndValue('ExtractTopic', confluents, confluent),
  single('ExtractTopic$Header', confluents, confluent),
  single('Filter', routing),
  ...keyAndValue('Filter', confluents, confluent),
  ...keyAndValue('Flatten', nesting),
  ...keyAndValue('HeaderFrom', headers),
  ...keyAndValue('HoistField', nesting),
  ...keyAndValue('InsertField', fields),
  single('InsertHeader', headers),
  ...keyAndValue('MaskField', fields),
  single('MessageTimestampRouter', confluents, confluent),
  single('RegexRouter', routing),
  ...keyAndValue('ReplaceField', fields),
  ...keyAndValue('SetSchemaMetadata', fields),
  ...keyAndValue('TimestampConverter', () => import('./timestamp-converter.ts')),
  single('TimestampRouter', routing),
  single('TombstoneHandler', confluents, confluent),
  single('ValueToKey', nesting),
];

export const builtInPredicates: readonly BuiltIn<PredicatePlugin>[] = (
  ['HasHeaderKey', 'RecordIsTombstone', 'TopicNameMatches'] as const
).map((name) => single(name, routing, `${kafka}.predicates`));
