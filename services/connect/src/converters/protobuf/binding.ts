import type { ProtobufFormat } from '@naru/schema-registry/codecs';
import type { LossHandler } from '../../data/loss.ts';
import { pathOf } from '../../data/physical.ts';
import { type Fields, getField, int64, placeOf } from '../../data/values.ts';
import { enumParameters, precisionParameter } from '../registry/annotations.ts';
import {
  annotated,
  type Binding,
  bindArray,
  bindMap,
  bindOnce,
  bindSimple,
  bindStruct,
  type Member,
} from '../registry/binding.ts';
import { bindWrappedArray, wrappedArray } from './array-wrapper.ts';
import { type ProtobufOptions, protobufNames } from './schema.ts';
import { logicalMessages, parametersOf, scalars, wrappers } from './well-known.ts';

type Message = ProtobufFormat['type'];
type Field = Message['fieldsArray'][number];
type Enum = Exclude<NonNullable<Field['resolvedType']>, Message>;

interface Scope {
  readonly options: ProtobufOptions;
  readonly onLoss: LossHandler;
  /** Whether times are read with their digits below a millisecond. */
  readonly isFine: boolean;
  readonly messages: Map<Message, Binding>;
  /** The maps, by the messages of their entries. */
  readonly entries: Map<Message, Binding>;
}

export function bindProtobuf(
  { type }: ProtobufFormat,
  options: ProtobufOptions,
  onLoss: LossHandler,
  isFine = false,
): Binding {
  const unwrapped = options['wrapper.for.raw.primitives'] ? bindWrapper(type, onLoss, '') : undefined;
  return unwrapped ?? bindMessage(type, { options, onLoss, isFine, messages: new Map(), entries: new Map() }, '');
}

function nameOf({ name, fullName }: { name: string; fullName: string }, { options }: Scope): string {
  return options['enhanced.protobuf.schema.support'] ? fullName.slice(1) : name;
}

function bindMessage(type: Message, scope: Scope, path: string): Binding {
  return bindOnce(scope.messages, type, () => {
    const { options } = scope;
    const membersOf = (fields: readonly Field[]): Member[] => fields.map((field) => bindField(field, scope, path));
    const oneofs = options['flatten.unions'] ? [] : type.oneofsArray.filter((oneof) => !oneof.isProto3Optional);
    const unions = oneofs.map((oneof, index) => {
      const union = bindStruct(membersOf(oneof.fieldsArray), path);
      return {
        ...annotated(union, { name: protobufNames.union + nameOf(oneof, scope), optional: true }),
        name: options['generate.index.for.unions'] ? `${oneof.name}_${index}` : oneof.name,
        isSet: (message: Fields) => oneof.oneof.some((name) => getField(message, name) !== null),
      };
    });
    const others = membersOf(type.fieldsArray.filter(({ partOf }) => !oneofs.includes(partOf!)));
    const struct = annotated(checkingNulls(bindStruct([...unions, ...others], path), type, scope, path), {
      name: nameOf(type, scope),
    });
    if (unions.length === 0) return struct;
    return {
      schema: struct.schema,
      read(native) {
        const message = native as Fields;
        const grouped = unions.map(({ name, isSet }) => [name, isSet(message) ? message : null]);
        return struct.read({ ...message, ...Object.fromEntries(grouped) });
      },
      write(value) {
        const grouped = struct.write(value) as Fields;
        const message = Object.fromEntries(others.map(({ name }) => [name, grouped[name]]));
        return Object.assign(message, ...unions.map(({ name }) => grouped[name]));
      },
    };
  });
}

/** Reports a null for a field that readers cannot tell from zero or from an empty array. */
function checkingNulls(struct: Binding, type: Message, { options, onLoss }: Scope, path: string): Binding {
  const lossy = type.fieldsArray.flatMap(({ name, repeated, map, hasPresence, resolvedType }) => {
    const place = placeOf(pathOf(path, name));
    const isMap = !repeated || resolvedType?.name.endsWith('Entry');
    const fix = isMap ? 'use another converter' : 'set wrapper.for.arrays=true';
    if (repeated || map) return { name, problem: `${place} is null, which Protobuf writes as empty: ${fix}` };
    if (hasPresence || (resolvedType && 'fields' in resolvedType) || options['optional.for.nullables'] === false)
      return [];
    return { name, problem: `${place} is null, which Protobuf writes as zero or empty: give it the label optional` };
  });
  const write = (value: unknown): unknown => {
    const message = struct.write(value);
    for (const { name, problem } of lossy) if ((value as Fields)[name] === null) onLoss(problem);
    return message;
  };
  return { ...struct, write };
}

function bindField(field: Field, scope: Scope, parent: string): Member {
  const path = pathOf(parent, field.name);
  const keepsNull = scope.options['optional.for.nullables'] || scope.options['wrapper.for.nullables'];
  const mayBeAbsent = field.repeated || field.map || field.resolvedType || (field.hasPresence && !field.required);
  const binding = annotated(bindLabeled(field, scope, path), {
    optional: !keepsNull || mayBeAbsent ? true : undefined,
    parameters: { [protobufNames.tag]: String(field.id) },
  });
  return { ...binding, name: field.name };
}

function bindLabeled(field: Field, scope: Scope, path: string): Binding {
  if (field.map) {
    const keys = bindKey((field as unknown as { keyType: string }).keyType, scope, path);
    return annotated(bindMap(keys, bindElement(field, scope, path), 'object', path), { name: field.name });
  }
  if (!field.repeated) return bindElement(field, scope, path);
  const entry = field.resolvedType;
  // Confluent's converter writes a map as a repeated message, because Protobuf restricts the keys and values of maps.
  if (entry?.name.endsWith('Entry') && 'fields' in entry && Object.keys(entry.fields).join() === 'key,value') {
    return bindOnce(scope.entries, entry, () => {
      const [key, value] = entry.fieldsArray.map((part) => bindField(part, scope, path));
      return annotated(bindMap(key!, value!, 'entries', path), { name: entry.name.slice(0, -'Entry'.length) });
    });
  }
  return bindArray(bindElement(field, scope, path), path);
}

/** The codec represents the keys of all maps as text. */
function bindKey(type: string, scope: Scope, path: string): Binding {
  const { schema, read, write } = bindScalar(type, scope.onLoss, path);
  const parse = (key: unknown): unknown =>
    typeof key !== 'string' || type === 'string' ? key : /^-?\d+$/.test(key) ? BigInt(key) : (booleans.get(key) ?? key);
  return { schema, read: (key) => read(parse(key)), write: (key) => String(write(parse(key))) };
}

const booleans = new Map([true, false].map((value) => [String(value), value]));

function bindElement(field: Field, scope: Scope, path: string): Binding {
  const { 'connect.name': name, 'connect.type': _, ...parameters } = parametersOf(field);
  const binding = bindType(field, scope, path);
  // Connect's own logical types have messages, and their values are not their physical form.
  if (name === undefined || logicalMessages.some((one) => one.name === name)) return binding;
  return annotated(binding, { name, version: 1, parameters: parameters as Record<string, string> });
}

function bindType(field: Field, scope: Scope, path: string): Binding {
  const { resolvedType: type } = field;
  const { 'connect.type': narrow, scale = '0', precision } = parametersOf(field);
  if (!type) return bindScalar(field.type, scope.onLoss, path, narrow);
  if ('values' in type) return bindEnum(type, scope);
  if (narrow === wrappedArray) return bindWrappedArray(bindMessage(type, scope, path), path);
  const logical = logicalMessages
    .find(({ message }) => `.${message}` === type.fullName)
    ?.bind(path, Number(scale), scope.onLoss, scope.isFine);
  if (logical) return annotated(logical, { parameters: precision ? { [precisionParameter]: precision } : undefined });
  const unwraps = scope.options['wrapper.for.nullables'] || scope.options['wrapper.for.raw.primitives'];
  return (unwraps && bindWrapper(type, scope.onLoss, path, narrow)) || bindMessage(type, scope, path);
}

function bindScalar(scalar: string, onLoss: LossHandler, path: string, narrow?: string): Binding {
  const wide = scalars.get(scalar)!;
  const type = wide === 'int32' && (narrow === 'int8' || narrow === 'int16') ? narrow : wide;
  const parameters = scalar === wide || scalar === 'bool' ? undefined : { [protobufNames.type]: scalar };
  const simple = annotated(bindSimple({ type }, path), { parameters });
  if (scalar !== 'uint64' && scalar !== 'fixed64') return simple;
  const signed = (value: bigint): bigint => {
    if (value < 0n || value >= 2n ** 63n)
      onLoss(`${placeOf(path)} would change its sign between ${scalar} and int64: give the field another type`);
    return value;
  };
  return {
    schema: simple.schema,
    read: (native) => int64(BigInt.asIntN(64, signed(BigInt(native as number)))),
    write: (value) => BigInt.asUintN(64, signed(BigInt(simple.write(value) as number))),
  };
}

function bindWrapper(
  { fullName, fields }: Message,
  onLoss: LossHandler,
  path: string,
  narrow?: string,
): Binding | undefined {
  const scalar = fields.value?.type ?? '';
  if (!wrappers.has(scalar) || fullName !== `.google.protobuf.${wrappers.get(scalar)}`) return undefined;
  const { schema, read, write } = bindScalar(scalar, onLoss, path, narrow);
  return { schema, read: (native) => read((native as Fields).value), write: (value) => ({ value: write(value) }) };
}

/** The codec gives the number of a value that the schema does not have. It receives the name that Java gives it. */
function bindEnum(type: Enum, scope: Scope): Binding {
  const isNumeric = scope.options['int.for.enums'];
  const unknown = `UNKNOWN_ENUM_VALUE_${type.name}_`;
  const parameters = enumParameters(protobufNames.enum, type.name, Object.entries(type.values));
  return {
    schema: { type: isNumeric ? 'int32' : 'string', name: nameOf(type, scope), parameters },
    read(native) {
      if (typeof native === 'string') return isNumeric ? type.values[native] : native;
      return isNumeric ? native : `${unknown}${native}`;
    },
    write: (value) =>
      typeof value === 'string' && value.startsWith(unknown) ? Number(value.slice(unknown.length)) : value,
  };
}
