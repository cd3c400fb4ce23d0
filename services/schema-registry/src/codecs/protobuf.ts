import protobuf from 'protobufjs';
import protojson from 'protobufjs/ext/protojson.js';
import type { JsonObject } from '../formats/json-text.ts';
import { allMessages, messagesOf, type ProtobufFile, parseProtobuf } from '../formats/protobuf-file.ts';
import type { CodecOptions, Format, Source } from './format.ts';
import { isUnsigned, messageOf } from './protobuf-message.ts';
import { addAlias, propertyOf } from './protobuf-names.ts';
import { longOf } from './values.ts';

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

export function compile({ text, dependencies, message = [0] }: Source, options: CodecOptions): ProtobufFormat {
  const file = parseProtobuf(text, dependencies);
  verifyText(file.root, options);
  const type = typeof message === 'string' ? messageNamed(file, message) : messageAt(file, message);
  return {
    type,
    name: type.fullName.slice(1),
    indexes: indexesOf(file, type),
    depth: depthOf(file.declared),
    encode: (value) => type.encode(messageOf(type, value, options)).finish(),
    decode(payload) {
      if (options.valuesMax !== undefined) countFields(type, protobuf.Reader.create(payload), options.valuesMax);
      return plainMessage(type, type.decode(payload), options);
    },
    toJson: (value) => protojson.toJsonString(type, messageOf(type, value, options)),
  };
}

/** Replacing invalid UTF-8 could make two values equal. In proto2, Java rejects it only in a map. */
function verifyText(scope: protobuf.NamespaceBase, options: CodecOptions): void {
  for (const field of scope instanceof protobuf.Type ? scope.fieldsArray : []) {
    if (field.map || !options.replacesInvalidText)
      Object.assign(field, { _features: { ...Object(field)._features, utf8_validation: 'VERIFY' } });
  }
  for (const inner of scope.nestedArray) if (inner instanceof protobuf.Namespace) verifyText(inner, options);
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

function plainMessage(type: protobuf.Type, message: object, options: CodecOptions): JsonObject {
  const result: Record<string, unknown> = {};
  for (const field of type.fieldsArray) {
    const name = propertyOf(field, options);
    const value = (message as JsonObject)[field.name];
    if (field.map) {
      const isLong = (field as unknown as protobuf.MapField).keyType.endsWith('64');
      const entries = Object.entries(value ?? {});
      result[name] = Object.fromEntries(
        entries.map(([key, part]) => [isLong ? longKey(field, key) : key, plainValue(field, part, options)]),
      );
    } else if (field.repeated) {
      result[name] = ((value ?? []) as unknown[]).map((item) => plainValue(field, item, options));
    } else if (
      Object.hasOwn(message, field.name) ||
      !(field.hasPresence || field.resolvedType instanceof protobuf.Type)
    ) {
      result[name] = plainValue(field, value ?? field.defaultValue, options);
    }
    addAlias(result, field, options);
  }
  return result;
}

/** protobufjs represents a 64-bit key of a map by its eight bytes, and an omitted key by '0'. */
function longKey(field: protobuf.Field, key: string): string {
  const { keyType } = field as unknown as protobuf.MapField;
  return key.length === 8 ? String(protobuf.util.longFromHash(key, isUnsigned(keyType))) : key;
}

function plainValue({ resolvedType, type }: protobuf.Field, value: unknown, options: CodecOptions): unknown {
  if (resolvedType instanceof protobuf.Type) return plainMessage(resolvedType, value as object, options);
  if (resolvedType) return resolvedType.valuesById[value as number] ?? value;
  if (type === 'bytes') return Buffer.isBuffer(value) ? value : Buffer.from(value as Uint8Array);
  return type.endsWith('64') ? longOf(BigInt(String(value)), options) : value;
}
