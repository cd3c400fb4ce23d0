// Builds the messages of protobufjs. Its own `fromObject` would coerce values of the wrong type, read inherited
// properties, and drop unknown fields and unknown values of enums.
import protobuf from 'protobufjs';
import type { JsonObject } from '../formats/json-text.ts';
import type { CodecOptions } from './format.ts';
import { givenValue, nameInFile } from './protobuf-names.ts';
import { isFloat, isInteger, isRecord, isText, kindOf, longOf } from './values.ts';

function fail({ fullName }: protobuf.ReflectionObject, problem: string): never {
  throw new Error(`${fullName.slice(1)} ${problem}`);
}

/** Throws if the message cannot hold the value exactly. */
export function messageOf(type: protobuf.Type, given: unknown, options: CodecOptions, depth = 0): protobuf.Message {
  const value =
    given instanceof Date && type.fullName === '.google.protobuf.Timestamp' ? timestampOf(type, given) : given;
  const fields = type.fieldsArray;
  if (!isRecord(value, fields)) fail(type, `is ${kindOf(value)}, but it must be an object with its fields`);
  if (depth > protobuf.util.recursionLimit) fail(type, 'is circular or nested too deeply');
  for (const name of Object.keys(value)) {
    if (Object.hasOwn(type.fields, name)) continue;
    if (!fields.some((one) => nameInFile(one) === name)) fail(type, `has no field '${name}'`);
  }
  const message = type.create() as protobuf.Message & Record<string, unknown>;
  for (const field of fields) {
    const { name } = field;
    const part = givenValue(value, field, options);
    if (part == null) {
      if (field.required) fail(type, `requires the field '${name}'`);
    } else if (field.map) message[name] = mapOf(field, part, options, depth);
    else if (!field.repeated) message[name] = elementOf(field, part, options, depth);
    else if (Array.isArray(part))
      for (const item of part) (message[name] as unknown[]).push(elementOf(field, item, options, depth));
    else fail(type, `requires an array in the field '${name}'`);
  }
  for (const { name, oneof } of type.oneofsArray) {
    if (oneof.length > 1 && oneof.filter((member) => Object.hasOwn(message, member)).length > 1) {
      fail(type, `may have only one field of the oneof '${name}'`);
    }
  }
  return message;
}

function timestampOf(type: protobuf.Type, date: Date): JsonObject {
  const year = date.getUTCFullYear();
  if (!(year >= 1 && year <= 9999)) fail(type, 'requires a valid Date in the years 1 to 9999');
  const seconds = Math.floor(date.getTime() / 1_000);
  return { seconds, nanos: (date.getTime() - seconds * 1_000) * 1_000_000 };
}

function mapOf(field: protobuf.Field, value: unknown, options: CodecOptions, depth: number): JsonObject {
  const { keyType } = field as unknown as protobuf.MapField;
  if (!isRecord(value)) fail(field, `is ${kindOf(value)}, but it must be a plain object`);
  const map: Record<string, unknown> = Object.create(null);
  for (const given of Object.keys(value)) {
    const key = keyOf(keyType, given);
    if (key === undefined || key in map) fail(field, `requires distinct keys of the type ${keyType}`);
    map[key] = elementOf(field, value[given], options, depth);
  }
  return map;
}

function keyOf(type: string, key: string): string | undefined {
  if (type === 'string') return isText(key) ? key : undefined;
  if (type === 'bool') return key === 'true' || key === 'false' ? key : undefined;
  return /^-?\d+$/.test(key) && isScalar(type, longOf(BigInt(key), {})) ? String(BigInt(key)) : undefined;
}

const Long = protobuf.util.Long as unknown as { fromValue(value: unknown, isUnsigned: boolean): unknown };

function elementOf(field: protobuf.Field, value: unknown, options: CodecOptions, depth: number): unknown {
  const { resolvedType, type } = field;
  if (resolvedType instanceof protobuf.Type) return messageOf(resolvedType, value, options, depth + 1);
  if (!resolvedType) {
    if (isScalar(type, value)) return field.long ? Long.fromValue(value, isUnsigned(type)) : value;
  } else if (typeof value === 'string') {
    if (Object.hasOwn(resolvedType.values, value)) return resolvedType.values[value];
  } else if (isInteger(value, 32, true) && (isOpen(resolvedType) || (value as number) in resolvedType.valuesById))
    return value;
  throw new Error(`the field '${field.fullName.slice(1)}' is ${kindOf(value)}, but it must be a valid ${type}`);
}

/** The reader of a closed enum, as proto2 has them, discards a number that it does not know. */
function isOpen(type: protobuf.Enum): boolean {
  return (type as unknown as { _features: JsonObject })._features.enum_type !== 'CLOSED';
}

export function isUnsigned(type: string): boolean {
  return type[0] === 'u' || type[0] === 'f';
}

function isScalar(type: string, value: unknown): boolean {
  switch (type) {
    case 'string':
      return isText(value);
    case 'bool':
      return typeof value === 'boolean';
    case 'bytes':
      return value instanceof Uint8Array;
    case 'float':
      return isFloat(value);
    case 'double':
      return typeof value === 'number';
    default:
      return isInteger(value, type.endsWith('64') ? 64 : 32, !isUnsigned(type));
  }
}
