import { JsonNumber, type JsonObject } from './json-text.ts';

export const primitives: readonly string[] = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'];
export type Primitive = 'null' | 'boolean' | 'int' | 'long' | 'float' | 'double' | 'bytes' | 'string';

interface Defined {
  /** The name of the type as a branch of a union: its full name if it has one, and otherwise its kind. */
  readonly name: string;
  /** The definition as it was written, with `JsonNumber` for numbers. */
  readonly json: JsonObject;
}

interface Aliased extends Defined {
  readonly aliases: readonly string[];
}

export interface AvroField extends Aliased {
  readonly type: AvroType;
}

export type AvroRecord = Aliased & { readonly kind: 'record'; readonly fields: readonly AvroField[] };
export type AvroEnum = Aliased & {
  readonly kind: 'enum';
  readonly symbols: readonly string[];
  readonly default: string | undefined;
};
export type AvroNamed = AvroRecord | AvroEnum | (Aliased & { readonly kind: 'fixed'; readonly size: number });

/** A type whose references are resolved. The types of a recursive schema form a cycle. */
export type AvroType =
  | AvroNamed
  | (Defined & { readonly kind: Primitive })
  | (Defined & { readonly kind: 'array' | 'map'; readonly element: AvroType })
  | (Defined & { readonly kind: 'union'; readonly branches: readonly AvroType[] });

export interface AvroSchema {
  readonly root: AvroType;
  /** The named types that the schema itself defines. */
  readonly declared: readonly AvroNamed[];
  /** The names of the types that its references define. */
  readonly imported: readonly string[];
  /** The names that the text refers to with a leading dot, which some libraries need for the null namespace. */
  readonly dotted: ReadonlySet<string>;
}

export function isNamed(type: AvroType): type is AvroNamed {
  return 'aliases' in type;
}

/** Returns the branches of a union, or the type itself. */
export function branchesOf(type: AvroType): readonly AvroType[] {
  return type.kind === 'union' ? type.branches : [type];
}

/** Returns undefined unless the type is a decimal with a valid scale. */
export function decimalScaleOf({ kind, json }: AvroType): number | undefined {
  if ((kind !== 'bytes' && kind !== 'fixed') || json.logicalType !== 'decimal') return undefined;
  const scale = json.scale instanceof JsonNumber ? Number(json.scale.text) : (json.scale ?? 0);
  return Number.isInteger(scale) ? (scale as number) : undefined;
}

export function splitName(name: string): [namespace: string, name: string] {
  const dot = name.lastIndexOf('.');
  return [name.slice(0, Math.max(dot, 0)), name.slice(dot + 1)];
}
