import type { Dependencies } from '../schema.ts';

/** What the server knows about a format. All methods throw if the schema is at fault. */
export interface Rules<Parsed = unknown> {
  /** Accepts the faults that a stored schema may have. */
  parse(text: string, dependencies: Dependencies): Parsed;
  /** Checks a new schema. Without `isStrict`, it accepts the faults that do not affect the serdes. */
  check(schema: Parsed, isStrict: boolean): void;
  /** Returns the text that the registry stores. */
  text(schema: Parsed, normalize: boolean): string;
  /** Returns a text that is equal for all schemas that count as the same one. */
  identity(schema: Parsed, normalize: boolean): string;
  /** Returns a text that distinguishes between schemas with one identity. The default is the stored text. */
  spelling?(schema: Parsed, normalize: boolean): string;
  /** Returns, without parsing, a part of a stored text that schemas with one identity have in common. */
  outline(text: string): string;
  /** The representations that the parameter `format` selects. The default is the stored text. */
  readonly formats?: { serialized?(schema: Parsed): string; resolved?(schema: Parsed): string };
  /** Returns the reasons why `reader` cannot read all data that was written with `writer`. */
  compare(reader: Parsed, writer: Parsed, names: Names): string[];
}

/** How messages refer to the two schemas, such as "the new schema" and "version 3". */
export interface Names {
  readonly reader: string;
  readonly writer: string;
}

/** A reader that ignores the writer's logical type would get other values, although it can decode them. */
export function changedMeaning(reader: string, writer: string, names: Names): string {
  return `the value is ${writer} in ${names.writer} and ${reader} in ${names.reader}; use a new field`;
}
