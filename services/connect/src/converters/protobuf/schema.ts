// Derives a .proto file from a Connect schema, with the names and annotations of Confluent's converter.
import { DataError } from '../../api/errors.ts';
import type { PluginConfig } from '../../api/plugin.ts';
import { lossSetting } from '../../data/loss.ts';
import { scaleOf } from '../../data/physical.ts';
import { type Field, logicalTypes, type Schema } from '../../data/schema.ts';
import { logicalIdOf } from '../../data/types.ts';
import { checkDepth } from '../../data/values.ts';
import { entryFields, enumSymbols, precisionParameter, unusedName } from '../registry/annotations.ts';
import { type ConformOptions, conformedName, identifier, scrubSetting } from '../registry/conform.ts';
import { arrayWrapper, wrappedArray } from './array-wrapper.ts';
import { type Block, type Declaration, type FieldLine, type History, printMessage } from './printer.ts';
import { logicalMessages, scalars, wrappers } from './well-known.ts';

const flag = (byDefault: boolean, doc: string) => ({ type: 'boolean', default: byDefault, doc }) as const;

export const protobufSettings = {
  'optional.for.nullables': {
    type: 'boolean',
    doc: 'Whether optional fields have the label `optional`, which preserves null. By default, those that need it do.',
  },
  'wrapper.for.nullables': flag(
    false,
    'Whether optional fields have types such as `StringValue`, which preserve null.',
  ),
  'wrapper.for.arrays': {
    type: 'boolean',
    doc: 'Whether an array that may be null or contain null is a message, which preserves null. By default, it is in the schemas that the converter registers for values.',
  },
  'wrapper.for.raw.primitives': flag(true, 'Whether a message such as `StringValue` is read as its only field.'),
  'enhanced.protobuf.schema.support': flag(false, 'Whether the names of schemas include the package.'),
  'int.for.enums': flag(false, 'Whether enums are read as numbers instead of names.'),
  'flatten.unions': flag(false, 'Whether the fields of a `oneof` are read as fields of the message itself.'),
  'generate.index.for.unions': flag(true, 'Whether the name of a `oneof` is followed by its index, as in `payment_0`.'),
  ...scrubSetting,
  'lossy.conversions': {
    ...lossSetting['lossy.conversions'],
    doc: 'Also applies to a null that Protobuf would write as zero or empty.',
  },
} as const;

export type ProtobufOptions = PluginConfig<typeof protobufSettings> &
  ConformOptions & {
    /** Whether the schema may differ from the one that is registered, in order to preserve more nulls. */
    readonly mayEvolve?: boolean;
  };

const namespace = 'io.confluent.connect.protobuf';
export const protobufNames = {
  union: `${namespace}.Union.`,
  enum: `${namespace}.Enum`,
  tag: `${namespace}.Tag`,
  type: `${namespace}.Type`,
} as const;

interface File {
  readonly options: ProtobufOptions;
  readonly imports: Set<string>;
  readonly isPlain: boolean;
  unnamed: number;
}

/** With `isPlain`, the text is that of Confluent's converter, which loses nulls and the names of logical types. */
export function protobufText(
  schema: Schema | undefined,
  options: ProtobufOptions,
  { isPlain = false, versions = [], onRenumbered }: Partial<History> & { isPlain?: boolean } = {},
): string {
  const start = 'syntax = "proto3";';
  if (schema === undefined) {
    throw new DataError(
      'Protobuf needs a schema: register one, and set auto.register.schemas=false and use.latest.version=true',
    );
  }
  if (schema.fields === undefined) {
    const scalar = scalarOf(schema);
    if (!wrappers.has(scalar) || logicalMessages.some(({ name }) => name === schema.name)) {
      throw new DataError(`Protobuf cannot write ${schema.name ?? schema.type} outside a struct: use HoistField`);
    }
    return `${start}\npackage google.protobuf;\n\nmessage ${wrappers.get(scalar)} {\n  ${scalar} value = 1;\n}\n`;
  }
  const file: File = { options, imports: new Set(), isPlain, unnamed: 0 };
  const parts = namePartsOf(schema, file);
  const body = new MessageBody(schema.fields, file, 0).declarations;
  const message = printMessage({ keyword: 'message', name: parts.pop()!, body }, { versions, onRenumbered });
  const imports = Array.from(file.imports, (path) => `import "${path}";`);
  return [start, ...(parts.length > 0 ? [`package ${parts.join('.')};`] : []), ...imports, '', ...message, ''].join(
    '\n',
  );
}

function namePartsOf({ name }: Schema, file: File): string[] {
  return (name || `ConnectDefault${++file.unnamed}`).split('.').map((part) => identifier(part, file.options));
}

function scalarOf({ type, parameters }: Schema): string {
  const original = parameters?.[protobufNames.type] ?? '';
  if (scalars.get(original) === type) return original;
  return type === 'boolean' ? 'bool' : type === 'int8' || type === 'int16' ? 'int32' : type;
}

const branchesOf = ({ name, fields }: Schema) => (name?.startsWith(protobufNames.union) ? fields : undefined);
const tagOf = ({ parameters }: Schema): number => Number(parameters?.[protobufNames.tag]);

/** The fields of a message, followed by the types that they use. */
class MessageBody {
  readonly declarations: readonly Declaration[];
  readonly #file: File;
  readonly #depth: number;
  readonly #names: Set<string>;
  /** The nested types by their content. */
  readonly #nested = new Map<string, Block>();

  constructor(fields: readonly Field[], file: File, depth: number) {
    checkDepth(depth);
    const all = fields.flatMap((field) => branchesOf(field.schema) ?? field);
    this.#file = file;
    this.#depth = depth;
    this.#names = new Set(all.map(({ name }) => identifier(name, file.options)));
    const own = fields.map((field): Declaration => {
      const body = branchesOf(field.schema)?.map((branch) => this.#field(branch, true));
      return body
        ? { keyword: 'oneof', name: namePartsOf(field.schema, file).pop()!, body }
        : this.#field(field, false);
    });
    this.declarations = [...own, ...this.#nested.values()];
  }

  #field({ name, schema: given, formerNames = [] }: Field, isBranch: boolean): FieldLine {
    const { options } = this.#file;
    // An array that was read from Protobuf is optional in Connect, although it cannot be null.
    const wraps = options['wrapper.for.arrays'] ?? (options.mayEvolve && Number.isNaN(tagOf(given)));
    const isWrapped = wraps && given.items && (given.optional || given.items.optional);
    const schema = isWrapped ? arrayWrapper(given) : given;
    const element = schema.items ?? schema;
    if (schema.type === 'array' && (element.type === 'array' || element.type === 'map')) {
      throw new DataError(`the field '${name}' is an array of ${element.type}s, which Protobuf cannot express`);
    }
    const isMessage =
      schema.type === 'struct' ||
      options['wrapper.for.nullables'] ||
      logicalMessages.some((one) => one.name === schema.name);
    const usesDefault = schema.default !== undefined && !(options.mayEvolve && options['ignore.default.for.nullables']);
    // A field that was read from Protobuf is optional in Connect even if it cannot be null.
    const needsLabel = !isMessage && !usesDefault && !this.#file.isPlain && Number.isNaN(tagOf(schema));
    const isOptional = schema.optional && !isBranch && (options['optional.for.nullables'] ?? needsLabel);
    const isRepeated = schema.type === 'array' || schema.type === 'map';
    const label = isRepeated ? 'repeated ' : isOptional ? 'optional ' : '';
    const type = this.#type(element, element.optional === true && !isBranch && options['wrapper.for.nullables']);
    return {
      name: identifier(name, options),
      formerNames: formerNames.map((former) => conformedName(former, options)),
      label,
      type,
      isRepeated,
      logicalName: element.name,
      tag: tagOf(schema),
      annotation: this.#annotation(element),
    };
  }

  #type(schema: Schema, isWrapped: boolean): string {
    const file = this.#file;
    const bodyOf = (fields: readonly Field[]) => new MessageBody(fields, file, this.#depth + 1).declarations;
    const ownName = (): string => namePartsOf(schema, file).pop()!;
    if (schema.type === 'struct') return this.#define('message', ownName(), bodyOf(schema.fields!));
    if (schema.type === 'map') {
      const name = ownName().replace(/(?:^|_)([a-z])/g, (_, letter: string) => letter.toUpperCase());
      return this.#define('message', name, bodyOf(entryFields(schema)), 'Entry');
    }
    const symbols = enumSymbols(protobufNames.enum, schema);
    if (symbols !== undefined) {
      const lines = symbols.map(([symbol, tag]) => `${identifier(symbol, file.options)} = ${Number(tag)};`);
      const hasAliases = new Set(symbols.map(([, tag]) => tag)).size < symbols.length;
      return this.#define('enum', ownName(), hasAliases ? ['option allow_alias = true;', ...lines] : lines);
    }
    const logical = logicalMessages.find(({ name }) => name === schema.name);
    if (logical === undefined && !isWrapped) return scalarOf(schema);
    file.imports.add(logical?.file ?? 'google/protobuf/wrappers.proto');
    return logical?.message ?? `google.protobuf.${wrappers.get(scalarOf(schema)) ?? wrappers.get(schema.type)}`;
  }

  #define(keyword: Block['keyword'], wanted: string, body: readonly Declaration[], suffix = ''): string {
    const key = printMessage({ keyword, name: `${wanted} ${suffix}`, body }, { versions: [] }).join('\n');
    const name = this.#nested.get(key)?.name ?? unusedName(wanted, this.#names) + suffix;
    this.#nested.set(key, { keyword, name, body });
    return name;
  }

  #annotation(schema: Schema): string {
    const precision = Number(schema.parameters?.[precisionParameter]);
    const id = this.#file.isPlain ? undefined : logicalIdOf(schema);
    const { length, varying, 'connect.type': marker } = schema.parameters ?? {};
    const parameters = Object.entries({
      ...(id && !(id in logicalTypes) && { 'connect.name': schema.name }),
      ...(marker === wrappedArray && { 'connect.type': marker }),
      ...(id === 'bits' && { length: Number(length), ...(varying && { varying: true }) }),
      ...((schema.type === 'int8' || schema.type === 'int16') && { 'connect.type': schema.type }),
      ...(schema.name === logicalTypes.decimal && { ...(precision > 0 && { precision }), scale: scaleOf(schema) }),
    }).map(([key, value]) => `{ key: "${key}", value: "${value}" }`);
    if (parameters.length === 0) return '';
    this.#file.imports.add('confluent/meta.proto');
    return ` [(confluent.field_meta) = { params: [${parameters.join(', ')}] }]`;
  }
}
