import protobuf from 'protobufjs';
import { SchemaError } from '../errors.ts';
import type { Dependencies } from '../schema.ts';
import { type JsonObject, schemaText } from './json-text.ts';
import { builtInFiles, wellKnownTypes } from './protobuf-built-in.ts';

/** A parsed .proto file whose types are resolved. */
export interface ProtobufFile {
  readonly text: string;
  /** `proto2`, `proto3` or the year of an edition. */
  readonly edition: string;
  readonly options: readonly JsonObject[];
  /** Contains the imported types too. */
  readonly root: protobuf.Root;
  readonly package: string | undefined;
  readonly imports: readonly string[];
  readonly publicImports: readonly string[];
  /** The top-level messages, enums and services of this file, in the order of their declaration. */
  readonly declared: readonly protobuf.ReflectionObject[];
}

/** Parses the text of a .proto file. Imports are taken from `dependencies`, and never from a disk or the network. */
export function parseProtobuf(text: string, dependencies: Dependencies): ProtobufFile {
  const root = new protobuf.Root();
  const loaded = new Set<string>();
  const load = (name: string): void => {
    if (loaded.has(name)) return;
    loaded.add(name);
    const source = dependencies.get(name) ?? builtInFiles.get(name);
    const types = wellKnownTypes(name);
    if (types !== undefined) root.define('google.protobuf', types);
    else if (source !== undefined) importsOf(parseInto(root, source)).forEach(load);
    else throw new SchemaError(`it imports "${name}": register that file, and add a reference with this name`);
  };
  const parsed = parseInto(root, text);
  const scope = parsed.package === undefined ? root : root.define(parsed.package);
  const declared = [...scope.nestedArray];
  const options = [...new Set([root, scope])].flatMap(({ parsedOptions }) => structuredClone(parsedOptions) ?? []);
  const imports = importsOf(parsed);
  imports.forEach(load);
  root.resolveAll();
  // The result of the parser has neither of these.
  const publicImports = [...text.matchAll(/\bimport\s+public\s*["']([^"']*)/g)].map(([, name]) => name!);
  const edition = (declared[0] as { _edition?: string } | undefined)?._edition ?? 'proto3';
  return { text: schemaText(text), edition, options, root, package: parsed.package, imports, publicImports, declared };
}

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

export function isMapEntry(message: protobuf.Type): boolean {
  return message.options?.map_entry === true;
}

/** A file that was printed from a descriptor may spell a map as a repeated message with the option `map_entry`. */
function restoreMaps(message: protobuf.Type): void {
  for (const field of [...message.fieldsArray]) {
    const entry = field.repeated ? message.get(field.type.split('.').at(-1)!) : null;
    if (!(entry instanceof protobuf.Type) || !isMapEntry(entry)) continue;
    const { key, value } = entry.fields;
    if (key === undefined || value === undefined) throw new SchemaError(`${entry.name} must have a key and a value`);
    message.remove(field).add(new protobuf.MapField(field.name, field.id, key.type, value.type, field.options));
  }
}
