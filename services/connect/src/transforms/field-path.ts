import { ConnectError, DataError } from '../api/errors.ts';
import type { Schema } from '../data/schema.ts';
import { fieldOrDefault } from '../data/values.ts';
import { requireFields } from './parts.ts';

/** The setting `field.syntax.version`. */
export const syntaxSetting = {
  'field.syntax.version': {
    type: 'string',
    default: 'V1',
    oneOf: ['V1', 'V2'],
    anyCase: true,
    doc: 'With `V2`, a name with dots is a path to a nested field, and backticks enclose a name that contains dots.',
  },
} as const;

/** Selects a field, which may be nested (KIP-821). */
export class FieldPath {
  readonly text: string;
  readonly #steps: readonly string[];

  /** Throws a `ConnectError` if a backtick is not closed. */
  constructor(text: string, syntax: 'V1' | 'V2' = 'V1') {
    this.text = text;
    // A backtick closes a name only before a dot or at the end, and only if no backslash precedes it.
    const steps = /(?:`(.*?)(?<!\\)`|([^.]*))\./gs;
    this.#steps =
      syntax === 'V1'
        ? [text]
        : Array.from(`${text}.`.matchAll(steps), ([, quoted, plain]) => {
            if (plain?.startsWith('`')) throw new ConnectError(`the path ${text} has a backtick that is not closed`);
            return plain ?? quoted!.replaceAll('\\`.', '`.');
          });
  }

  /** Returns the schema of the field. Throws a `DataError` if there is no such field. */
  schemaIn(schema: Schema): Schema {
    const found = this.#steps.reduce(schemaOfField, schema);
    if (found === undefined) throw new DataError(`the schema has no field '${this.text}'`);
    return found;
  }

  /** Returns the value of the field, or null if it or one of its parents is missing. */
  valueIn(root: unknown, rootSchema: Schema | undefined, usesDefault: boolean): unknown {
    let [value, schema] = [root, rootSchema];
    for (const step of this.#steps) {
      if (value === null) return null;
      const fields = requireFields(value, schema);
      schema = schemaOfField(schema, step);
      value = fieldOrDefault(fields, step, schema, usesDefault);
    }
    return value;
  }
}

/** Returns the schema of a field of a struct, if there is one. */
export function schemaOfField(struct: Schema | undefined, name: string): Schema | undefined {
  return struct?.fields?.find((field) => field.name === name)?.schema;
}
