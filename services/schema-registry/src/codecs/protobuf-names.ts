// Some fields of the well-known types have two names: `string_value` in their file, and `stringValue` in protobufjs.
// A decoded message has one of them as a property, and the other as an alias that is not enumerable. If both were
// enumerable, the JSON of a `Struct` would double with each level, and a changed copy would contradict itself.
import type protobuf from 'protobufjs';
import type { JsonObject } from '../formats/json-text.ts';
import type { CodecOptions } from './format.ts';
import { fieldOf } from './values.ts';

/** The aliases that each decoded message has received, so that the deletion of one is noticed. */
const aliased = new WeakMap<object, Set<string>>();

export function nameInFile({ name, protoName, declaringField }: protobuf.Field): string {
  return declaringField ? name : (protoName ?? name);
}

/** Returns the enumerable name of a field. */
export function propertyOf(field: protobuf.Field, { wellKnownNames }: CodecOptions): string {
  return wellKnownNames === 'camelCase' ? field.name : nameInFile(field);
}

function aliasOf(field: protobuf.Field, { wellKnownNames }: CodecOptions): string {
  return wellKnownNames === 'camelCase' ? nameInFile(field) : field.name;
}

/** Makes a field of a decoded message accessible under its other name, if it has one. */
export function addAlias(message: Record<string, unknown>, field: protobuf.Field, options: CodecOptions): void {
  const name = propertyOf(field, options);
  const alias = aliasOf(field, options);
  if (name === alias || !(name in message)) return;
  Object.defineProperty(message, alias, {
    configurable: true,
    get: () => message[name],
    set: (value) => Reflect.set(message, name, value),
  });
  aliased.set(message, (aliased.get(message) ?? new Set<string>()).add(alias));
}

/**
 * Returns the value to write for a field. A copy of a decoded message has no alias, so a value under that name comes
 * from the program. It replaces the decoded value of the field, or of another field of the same oneof.
 */
export function givenValue(message: JsonObject, field: protobuf.Field, options: CodecOptions): unknown {
  if (nameInFile(field) === field.name) return fieldOf(message, field.name);
  const underAlias = (one: protobuf.Field): unknown => fieldOf(message, aliasOf(one, options));
  const assigned = underAlias(field);
  if (assigned != null) return assigned;
  const alias = aliasOf(field, options);
  const isDeleted = aliased.get(message)?.has(alias) && !Object.hasOwn(message, alias);
  const isReplaced = !aliased.has(message) && field.partOf?.fieldsArray.some((one) => underAlias(one) != null);
  return isDeleted || isReplaced ? undefined : fieldOf(message, propertyOf(field, options));
}
