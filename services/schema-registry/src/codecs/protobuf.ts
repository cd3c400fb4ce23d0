import protobuf from 'protobufjs';
import protojson from 'protobufjs/ext/protojson.js';
import { isObject, type JsonObject } from '../formats/json-text.ts';
import { allMessages, messagesOf, type ProtobufFile, parseProtobuf } from '../formats/protobuf-file.ts';
import { type Format, type FormatOptions, isInteger, kindOf, longOf, type Source } from './format.ts';

/**
 * One message of a .proto file. Values are plain objects with the field names of the file, and enums are names. A field
 * that is not set is absent if Protobuf tracks its presence, and has its default value otherwise.
 */
export interface ProtobufFormat extends Format {
  readonly type: protobuf.Type;
  readonly indexes: readonly number[];
  /** The largest number of indexes that a message of the file has. */
  readonly depth: number;
}

export function compile({ text, dependencies, message = [0] }: Source, options: FormatOptions): ProtobufFormat {
  const file = parseProtobuf(text, dependencies);
  const type = typeof message === 'string' ? messageNamed(file, message) : messageAt(file, message);
  const messageOf = (value: unknown): protobuf.Message => {
    checkMessage(type, value, 0);
    return type.fromObject(value as JsonObject);
  };
  return {
    type,
    name: type.fullName.slice(1),
    indexes: indexesOf(file, type),
    depth: depthOf(file.declared),
    encode: (value) => type.encode(messageOf(value)).finish(),
    decode(payload) {
      if (options.valuesMax !== undefined) countFields(type, protobuf.Reader.create(payload), options.valuesMax);
      return plainMessage(type, type.decode(payload), options);
    },
    toJson: (value) => protojson.toJsonString(type, messageOf(value)),
  };
}

/** An empty message has two bytes, but decodes to all fields of its type. Returns the remainder of `valuesLeft`. */
function countFields(
  type: protobuf.Type,
  reader: protobuf.Reader,
  valuesLeft: number,
  mapValue?: protobuf.Type,
): number {
  const [delimited, groupStart, groupEnd] = [2, 3, 4];
  let left = valuesLeft - (mapValue ?? type).fieldsArray.length - 1;
  if (left < 0) throw new Error('it has too many fields and items');
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    const [id, wireType] = [tag >>> 3, tag & 7];
    if (wireType === groupEnd) break;
    const field = mapValue ? undefined : type.fieldsById[id];
    const inner = mapValue && id === 2 ? mapValue : field?.resolvedType;
    if (inner instanceof protobuf.Type && (wireType === delimited || wireType === groupStart)) {
      const content = wireType === delimited ? protobuf.Reader.create(reader.bytes()) : reader;
      left = countFields(inner, content, left, field?.map ? inner : undefined);
    } else reader.skipType(wireType);
  }
  return left;
}

function messageNamed(file: ProtobufFile, name: string): protobuf.Type {
  const messages = allMessages(file.declared);
  const found = messages.find((one) => one.fullName === `.${name}`) ?? messages.find((one) => one.name === name);
  if (found !== undefined) return found;
  throw new Error(`it has no message ${name}, only ${messages.map((one) => one.fullName.slice(1)).join(', ')}`);
}

function messageAt(file: ProtobufFile, indexes: readonly number[]): protobuf.Type {
  let found: protobuf.Type | undefined;
  for (const index of indexes) {
    found = messagesOf(found?.nestedArray ?? file.declared)[index];
    if (found === undefined) throw new Error(`it has no message with the indexes [${indexes.join(', ')}]`);
  }
  return found!;
}

function depthOf(objects: readonly protobuf.ReflectionObject[]): number {
  return messagesOf(objects).reduce((depth, message) => Math.max(depth, 1 + depthOf(message.nestedArray)), 0);
}

function indexesOf(file: ProtobufFile, type: protobuf.Type): number[] {
  if (!(type.parent instanceof protobuf.Type)) return [messagesOf(file.declared).indexOf(type)];
  return [...indexesOf(file, type.parent), messagesOf(type.parent.nestedArray).indexOf(type)];
}

function plainMessage(type: protobuf.Type, message: object, options: FormatOptions): JsonObject {
  const result: Record<string, unknown> = {};
  for (const field of type.fieldsArray) {
    const { name } = field;
    const value = (message as JsonObject)[name];
    if (field.map) {
      const isLong = (field as unknown as protobuf.MapField).keyType.endsWith('64');
      const entries = Object.entries(value ?? {});
      result[name] = Object.fromEntries(
        entries.map(([key, part]) => [isLong ? longKey(field, key) : key, plainValue(field, part, options)]),
      );
    } else if (field.repeated) {
      result[name] = ((value ?? []) as unknown[]).map((item) => plainValue(field, item, options));
    } else if (Object.hasOwn(message, name) || !(field.hasPresence || field.resolvedType instanceof protobuf.Type)) {
      result[name] = plainValue(field, value ?? field.defaultValue, options);
    }
  }
  return result;
}

/** protobufjs represents a 64-bit key of a map by its eight bytes. */
function longKey(field: protobuf.Field, key: string): string {
  const isUnsigned = /^[uf]/.test((field as unknown as protobuf.MapField).keyType);
  return String(protobuf.util.longFromKey(key, isUnsigned));
}

function plainValue({ resolvedType, type }: protobuf.Field, value: unknown, options: FormatOptions): unknown {
  if (resolvedType instanceof protobuf.Type) return plainMessage(resolvedType, value as object, options);
  if (resolvedType) return resolvedType.valuesById[value as number] ?? value;
  if (type === 'bytes') return Buffer.isBuffer(value) ? value : Buffer.from(value as Uint8Array);
  return type.endsWith('64') ? longOf(BigInt(String(value)), options) : value;
}

/** protobufjs would coerce values of the wrong type, and would drop unknown fields and unknown names of enums. */
function checkMessage(type: protobuf.Type, value: unknown, depth: number): void {
  const fail: (problem: string) => never = (problem) => {
    throw new Error(`${type.fullName.slice(1)} ${problem}`);
  };
  if (!isObject(value)) fail(`is ${kindOf(value)}, but it must be an object`);
  if (depth > protobuf.util.recursionLimit) fail('is circular or nested too deeply');
  for (const name of Object.keys(value)) if (!Object.hasOwn(type.fields, name)) fail(`has no field '${name}'`);
  const isSet = (name: string): boolean => Object.hasOwn(value, name) && value[name] != null;
  for (const { name, oneof } of type.oneofsArray) {
    if (oneof.length > 1 && oneof.filter(isSet).length > 1) fail(`may have only one field of the oneof '${name}'`);
  }
  for (const field of type.fieldsArray) {
    const part = value[field.name];
    if (!isSet(field.name)) {
      if (field.required) fail(`requires the field '${field.name}'`);
    } else if (!field.map && !field.repeated) checkValue(field, part, depth);
    else if (field.map ? isObject(part) && !(part instanceof Map) : Array.isArray(part)) {
      for (const item of Object.values(part as object)) checkValue(field, item, depth);
      if (
        field instanceof protobuf.MapField &&
        !Object.keys(part as object).every((key) => isKey(field.keyType, key))
      ) {
        fail(`requires keys of the type ${field.keyType} in the field '${field.name}'`);
      }
    } else fail(`requires ${field.map ? 'a plain object' : 'an array'} in the field '${field.name}'`);
  }
}

function checkValue(field: protobuf.Field, value: unknown, depth: number): void {
  const { resolvedType, type } = field;
  if (resolvedType instanceof protobuf.Type) checkMessage(resolvedType, value, depth + 1);
  else if (resolvedType ? !isEnumValue(resolvedType, value) : !isScalar(type, value)) {
    throw new Error(`the field '${field.fullName.slice(1)}' is ${kindOf(value)}, but it must be a valid ${type}`);
  }
}

function isEnumValue({ values }: protobuf.Enum, value: unknown): boolean {
  return typeof value === 'string' ? Object.hasOwn(values, value) : isInteger(value, 32, true);
}

function isKey(type: string, key: string): boolean {
  if (type === 'bool') return key === 'true' || key === 'false';
  return type === 'string' || (/^-?\d+$/.test(key) && isScalar(type, longOf(BigInt(key), {})));
}

function isScalar(type: string, value: unknown): boolean {
  switch (type) {
    case 'string':
      return typeof value === 'string';
    case 'bool':
      return typeof value === 'boolean';
    case 'bytes':
      return value instanceof Uint8Array;
    case 'float':
    case 'double':
      return typeof value === 'number';
    default:
      return isInteger(value, type.endsWith('64') ? 64 : 32, type[0] !== 'u' && type[0] !== 'f');
  }
}
