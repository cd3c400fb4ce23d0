import { isUtf8 } from 'node:buffer';
import protobuf from 'protobufjs';
import { isObject, type JsonObject } from './json-text.ts';
import { isMapEntry, messagesOf, type ProtobufFile, parseProtobuf } from './protobuf-file.ts';

const descriptorFile = 'google/protobuf/descriptor.proto';
export const descriptorType: protobuf.Type = parseProtobuf(`import "${descriptorFile}";`, new Map()).root.lookupType(
  'FileDescriptorProto',
);

/** Returns the `FileDescriptorProto` in base64. It has the standard options, but no custom options. */
export function serialize(file: ProtobufFile): string {
  const descriptor = describeFile(file, { normalize: false, regroup: false, options: standardOptions });
  return Buffer.from(descriptorType.encode(descriptorType.fromObject(descriptor)).finish()).toString('base64');
}

/** Ignores layout, comments and the qualification of names. */
export function identityOf(file: ProtobufFile, order: Omit<Style, 'options'>): string {
  const text = JSON.stringify(describeFile(file, { ...order, options: (list) => assignmentsOf(list, '') }));
  // The parser makes a character of each escaped byte, although "\303\251" means "é".
  return text.replace(/[\x80-\xff]+/g, (run) => {
    const bytes = Buffer.from(run, 'latin1');
    return isUtf8(bytes) ? bytes.toString() : run;
  });
}

interface Style {
  /** Whether fields and imports are sorted. */
  readonly normalize: boolean;
  /**
   * Whether declarations are in the order in which Confluent's registry prints them: oneofs follow the other fields,
   * and public imports the other imports. With `normalize`, it also sorts reservations and the values of enums.
   */
  readonly regroup: boolean;
  options(statements: readonly JsonObject[]): unknown;
}

/** Flattens options, because `(a).(b).c = 1` means `(a) = { [b] { c: 1 } }`, and a repeated option means a list. */
function assignmentsOf(parts: readonly JsonObject[], path: string): string[] {
  const values = new Map<string, unknown[]>();
  for (const [key, value] of parts.flatMap(Object.entries)) values.set(key, [values.get(key) ?? [], value].flat());
  const assignments = [...values].flatMap(([key, items]) =>
    items.flatMap((item, index) => {
      const place = `${path}.${key.replace(/[[(]\.?/g, '(').replaceAll(']', ')')}${index > 0 ? `#${index}` : ''}`;
      if (isObject(item) && Object.keys(item).length > 0) return assignmentsOf([item], place);
      return `${place}=${typeof item === 'number' ? item : JSON.stringify(item)}`;
    }),
  );
  return assignments.sort();
}

function standardOptions(statements: readonly JsonObject[]): JsonObject | undefined {
  const entries = statements.flatMap(Object.entries).filter(([name]) => !name.startsWith('(') && name !== 'targets');
  if (entries.length === 0) return undefined;
  return Object.fromEntries(
    entries.map(([name, value]) => [protobuf.util.camelCase(name), isObject(value) ? standardOptions([value]) : value]),
  );
}

// `toDescriptor` of protobufjs cannot be used: other libraries reject its map entries and its relative names.
function describeFile(file: ProtobufFile, style: Style): JsonObject {
  const { declared, edition, publicImports } = file;
  const dependency = style.normalize ? file.imports.toSorted() : [...file.imports];
  if (style.regroup) dependency.sort((a, b) => Number(publicImports.includes(a)) - Number(publicImports.includes(b)));
  const services = declared.filter((object) => object instanceof protobuf.Service);
  return {
    name: 'default',
    package: file.package,
    ...(edition.startsWith('proto') ? { syntax: edition } : { syntax: 'editions', edition: `EDITION_${edition}` }),
    dependency,
    publicDependency: dependency.flatMap((name, index) => (publicImports.includes(name) ? [index] : [])),
    options: style.options(file.options),
    messageType: messagesOf(declared).map((message) => describeMessage(message, style)),
    ...describeScope(declared, style),
    service: services.map((service) => ({
      ...describeObject(service, style),
      method: service.methodsArray.map((method) => ({
        ...describeObject(method, style),
        inputType: method.resolvedRequestType?.fullName,
        outputType: method.resolvedResponseType?.fullName,
        clientStreaming: method.requestStream,
        serverStreaming: method.responseStream,
      })),
    })),
  };
}

function describeObject({ name, parsedOptions }: protobuf.ReflectionObject, style: Style): JsonObject {
  return { name, options: style.options((parsedOptions ?? []).filter((option) => !('json_name' in option))) };
}

function describeScope(objects: readonly protobuf.ReflectionObject[], style: Style): JsonObject {
  const enums = objects.filter((object) => object instanceof protobuf.Enum);
  const extensions = objects.filter((object) => object instanceof protobuf.Field);
  return {
    extension: extensions.map((field) => describeField(field, style)),
    enumType: enums.map((type) => ({
      ...describeObject(type, style),
      ...describeReserved(type.reserved, 0, style),
      value: valuesOf(type, style).map(([name, number]) => {
        const options = type.valuesOptions?.[name];
        return { name, number, options: style.options(options ? [options] : []) };
      }),
    })),
  };
}

function valuesOf(type: protobuf.Enum, style: Style): [string, number][] {
  const values = Object.entries(type.values);
  return style.normalize && style.regroup ? values.sort(([, a], [, b]) => a - b) : values;
}

function describeMessage(message: protobuf.Type, style: Style): JsonObject {
  const fields = message.fieldsArray.filter((field) => !field.declaringField);
  if (style.normalize) fields.sort((a, b) => a.id - b.id);
  const rank = ({ partOf }: protobuf.Field): number => (partOf && !partOf.isProto3Optional ? 1 : 0);
  if (style.regroup) fields.sort((a, b) => rank(a) - rank(b));
  // The synthetic oneofs of optional fields must come last.
  const oneofs = [...new Set(fields.flatMap((field) => field.partOf ?? []))];
  oneofs.sort((a, b) => Number(a.isProto3Optional) - Number(b.isProto3Optional));
  const nested = messagesOf(message.nestedArray).filter((type) => !(style.normalize && isMapEntry(type)));
  const maps = fields.filter((field) => field.map && !nested.some(({ name }) => name === entryName(field)));
  return {
    ...describeObject(message, style),
    ...describeScope(message.nestedArray, style),
    ...describeReserved(message.reserved, 1, style),
    field: fields.map((field) => ({
      ...describeField(field, style),
      oneofIndex: field.partOf ? oneofs.indexOf(field.partOf) : undefined,
    })),
    // The entries of maps come last, so that they do not change the indexes of the nested messages.
    nestedType: [...nested.map((type) => describeMessage(type, style)), ...maps.map(describeEntry)],
    oneofDecl: oneofs.map((oneof) => describeObject(oneof, style)),
    extensionRange: describeReserved(message.extensions, 1, style).reservedRange,
  };
}

/** The end of a range is exclusive in a message, and inclusive in an enum. */
function describeReserved(
  written: readonly (number[] | string)[] | undefined,
  beyond: 0 | 1,
  style: Style,
): JsonObject {
  const reserved = style.normalize && style.regroup ? written?.toSorted() : written;
  const ranges = reserved?.filter((range) => typeof range !== 'string');
  return {
    reservedName: reserved?.filter((name) => typeof name === 'string'),
    reservedRange: ranges?.map(([start, end]) => ({ start, end: end! + beyond })),
  };
}

function describeField(field: protobuf.Field, style: Style): JsonObject {
  const { json_name: jsonName = protobuf.util.jsonName(field.name), proto3_optional: proto3Optional } =
    field.options ?? {};
  const { rule = 'optional' } = field as { rule?: string };
  const entry = {
    label: 'LABEL_REPEATED',
    type: 'TYPE_MESSAGE',
    typeName: `${field.parent?.fullName}.${entryName(field)}`,
  };
  return {
    ...describeObject(field, style),
    ...(field.map ? entry : { label: `LABEL_${rule.toUpperCase()}`, ...describeType(field) }),
    number: field.id,
    extendee: field.extensionField?.parent?.fullName,
    defaultValue: defaultOf(field),
    jsonName,
    proto3Optional,
  };
}

function defaultOf({ options, type }: protobuf.Field): string | undefined {
  const value: unknown = options?.default;
  if (typeof value !== 'number') return value?.toString();
  if (!type.endsWith('64')) return String(value).replace('Infinity', 'inf').toLowerCase();
  // The parser rounds the largest integers up to a power of two.
  return String(BigInt(value) - (value === 2 ** 63 || value === 2 ** 64 ? 1n : 0n));
}

function describeType({ type, resolvedType }: protobuf.Field): JsonObject {
  if (!resolvedType) return { type: `TYPE_${type.toUpperCase()}` };
  const kind = (resolvedType as { group?: boolean }).group ? 'TYPE_GROUP' : 'TYPE_MESSAGE';
  return { type: resolvedType instanceof protobuf.Enum ? 'TYPE_ENUM' : kind, typeName: resolvedType.fullName };
}

function describeEntry(map: protobuf.Field): JsonObject {
  const { keyType } = map as unknown as protobuf.MapField;
  const field = [
    { name: 'key', number: 1, label: 'LABEL_OPTIONAL', type: `TYPE_${keyType.toUpperCase()}` },
    { name: 'value', number: 2, label: 'LABEL_OPTIONAL', ...describeType(map) },
  ];
  return { name: entryName(map), field, options: { mapEntry: true } };
}

function entryName({ name }: protobuf.Field): string {
  return `${protobuf.util.ucFirst(protobuf.util.jsonName(name))}Entry`;
}
