import type { Dependencies } from '../schema.ts';

/** What the server knows about a format. All methods throw if the schema is at fault. */
export interface Rules<Parsed = unknown> {
  parse(text: string, dependencies: Dependencies): Parsed;
  /** Returns the text that the registry stores. */
  text(schema: Parsed, normalize: boolean): string;
  /** Returns a text that is equal for all spellings of a schema. The default is the stored text. */
  identity?(schema: Parsed, normalize: boolean): string;
  /** Returns the representation for `format=serialized`. The default is the stored text. */
  serialized?(schema: Parsed): string;
  /** Returns the reasons why `reader` cannot read all data that was written with `writer`. */
  compare(reader: Parsed, writer: Parsed, names: Names): string[];
}

/** How messages refer to the two schemas, such as "the new schema" and "version 3". */
export interface Names {
  readonly reader: string;
  readonly writer: string;
}
