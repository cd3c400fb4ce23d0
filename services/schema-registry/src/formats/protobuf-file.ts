import protobuf from 'protobufjs';
import descriptorJson from 'protobufjs/google/protobuf/descriptor.json' with { type: 'json' };
import { SchemaError } from '../errors.ts';
import type { Dependencies } from '../schema.ts';
import { schemaText } from './json-text.ts';

/** A parsed .proto file whose types are resolved. */
export interface ProtobufFile {
  /** Contains the imported types too. */
  readonly root: protobuf.Root;
  readonly package: string | undefined;
  readonly imports: readonly string[];
  /** The top-level messages, enums and services of this file, in the order of their declaration. */
  readonly declared: readonly protobuf.ReflectionObject[];
}

const proto3 = (name: string, body: string): string => `syntax = "proto3"; package ${name}; ${body}`;
const googleType = (body: string): string => proto3('google.type', `message ${body}`);

/** The files that clients import without a reference, besides those that protobufjs provides. */
const builtInFiles: Dependencies = new Map([
  ['google/type/date.proto', googleType('Date { int32 year = 1; int32 month = 2; int32 day = 3; }')],
  [
    'google/type/timeofday.proto',
    googleType('TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = 3; int32 nanos = 4; }'),
  ],
  ['google/type/decimal.proto', googleType('Decimal { string value = 1; }')],
  ['google/type/latlng.proto', googleType('LatLng { double latitude = 1; double longitude = 2; }')],
  ['google/type/money.proto', googleType('Money { string currency_code = 1; int64 units = 2; int32 nanos = 3; }')],
  [
    'confluent/type/decimal.proto',
    proto3('confluent.type', 'message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = 3; }'),
  ],
  // It declares only options, which the parser accepts without a declaration.
  ['confluent/meta.proto', proto3('confluent', '')],
]);

/** Parses the text of a .proto file. Imports are taken from `dependencies`, and never from a disk or the network. */
export function parseProtobuf(text: string, dependencies: Dependencies): ProtobufFile {
  const root = new protobuf.Root();
  const loaded = new Set<string>();
  const load = (name: string): void => {
    if (loaded.has(name)) return;
    loaded.add(name);
    const source = dependencies.get(name) ?? builtInFiles.get(name);
    const json = name === 'google/protobuf/descriptor.proto' ? descriptorJson : protobuf.common.get(name);
    if (source !== undefined) importsOf(parseInto(root, source)).forEach(load);
    else if (json) root.define('google.protobuf', (json as WellKnown).nested.google.nested.protobuf.nested);
    else throw new SchemaError(`it imports "${name}": register that file, and add a reference with this name`);
  };
  const parsed = parseInto(root, text);
  const declared = [...(parsed.package === undefined ? root : root.define(parsed.package)).nestedArray];
  const imports = importsOf(parsed);
  imports.forEach(load);
  root.resolveAll();
  return { root, package: parsed.package, imports, declared };
}

type WellKnown = { nested: { google: { nested: { protobuf: { nested: object } } } } };

function importsOf({ imports = [], weakImports = [] }: protobuf.IParserResult): string[] {
  return [...imports, ...weakImports];
}

function parseInto(root: protobuf.Root, text: string): protobuf.IParserResult {
  // The parser would omit a field with this name without an error.
  if (/\b__proto__\b/.test(text)) throw new SchemaError('the name __proto__ is not supported');
  const parsed = protobuf.parse(schemaText(text), root, { keepCase: true });
  const scope = parsed.package === undefined ? root : root.define(parsed.package);
  allMessages(scope.nestedArray).forEach(restoreMaps);
  return parsed;
}

/** Returns the messages among the objects, without their nested messages. */
export function messagesOf(objects: readonly protobuf.ReflectionObject[]): protobuf.Type[] {
  return objects.filter((object) => object instanceof protobuf.Type);
}

/** Returns the messages among the objects, each followed by its nested messages. */
export function allMessages(objects: readonly protobuf.ReflectionObject[]): protobuf.Type[] {
  return messagesOf(objects).flatMap((message) => [message, ...allMessages(message.nestedArray)]);
}

/** A file that was printed from a descriptor may spell a map as a repeated message with the option `map_entry`. */
function restoreMaps(message: protobuf.Type): void {
  for (const field of [...message.fieldsArray]) {
    const entry = field.repeated ? message.get(field.type.split('.').at(-1)!) : null;
    if (!(entry instanceof protobuf.Type) || entry.options?.map_entry !== true) continue;
    const { key, value } = entry.fields;
    if (key === undefined || value === undefined) throw new SchemaError(`${entry.name} must have a key and a value`);
    message.remove(field).add(new protobuf.MapField(field.name, field.id, key.type, value.type, field.options));
  }
}
