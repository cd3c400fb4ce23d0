import { isDeepStrictEqual } from 'node:util';
import { consumedValueOf } from '../../api/consumed-value.ts';
import { DataError } from '../../api/errors.ts';
import type { SinkRecord } from '../../api/record.ts';
import type { Warnings } from '../../api/warnings.ts';
import { inferSchema, retyped } from '../../data/infer.ts';
import { pathsOfWholeDoubles } from '../../data/json.ts';
import { pathOf } from '../../data/physical.ts';
import type { Schema } from '../../data/schema.ts';
import { typeOf } from '../../data/types.ts';
import { bySchema } from '../../data/values.ts';
import type { ColumnTypes } from './column-types.ts';

/** Records share this object, whose schema later records may widen. They thus fit into one file. */
export interface SharedSchema {
  schema: Schema;
}

export interface SchemaOptions {
  readonly warnings?: Warnings | undefined;
  readonly columns?: ColumnTypes | undefined;
  readonly doubleFields?: readonly string[] | undefined;
}

/** So many schemas of a topic can alternate without starting new files. */
const recentMax = 16;

/** Returns the path and the type of each column. An array has its path with `[]` for its items. */
export const columnsOf: (schema: Schema) => ReadonlyMap<string, string> = bySchema((root) => {
  const columns = new Map<string, string>();
  const visit = (schema: Schema, path: string): void => {
    const { kind, unit } = typeOf(schema);
    const detail = kind === 'decimal' ? schema.parameters?.scale : kind === 'date' ? undefined : unit;
    if (path !== '' || kind !== 'struct') columns.set(path, detail === undefined ? kind : `${kind}(${detail})`);
    if (kind === 'struct') for (const field of schema.fields ?? []) visit(field.schema, pathOf(path, field.name));
    else if (kind === 'array' || kind === 'map') visit((schema.items ?? schema.values) as Schema, `${path}[]`);
  };
  visit(root, '');
  return columns;
});

const integersOf: (schema: Schema) => string[] = bySchema((schema) =>
  [...columnsOf(schema)].flatMap(([path, type]) => (type === 'int64' ? path : [])),
);

/** Chooses the schema under which each record is written. The schema of a value that has none is inferred. */
export class Schemas {
  readonly #options: SchemaOptions;
  /** The schemas of each consumed topic, with the last used one first. */
  readonly #inferred = new Map<string, SharedSchema[]>();
  readonly #declared = new Map<string, SharedSchema[]>();

  constructor(options: SchemaOptions) {
    this.#options = options;
  }

  /** Throws a `DataError` if the value has no possible schema. */
  of(record: SinkRecord): SharedSchema {
    const { origin, valueSchema } = record;
    const known = valueSchema === undefined ? this.#inferred : this.#declared;
    const recent = known.get(origin.topic) ?? [];
    const found = recent.find((shared) =>
      valueSchema === undefined ? this.#widen(shared, record) : isDeepStrictEqual(shared.schema, valueSchema),
    );
    const shared = found ?? { schema: valueSchema ?? this.infer(record) };
    if (shared !== recent[0])
      known.set(origin.topic, [shared, ...recent.filter((one) => one !== shared)].slice(0, recentMax));
    return shared;
  }

  forgetInferred({ origin }: SinkRecord): void {
    this.#inferred.delete(origin.topic);
  }

  /** A column keeps the type of earlier files where the value allows, and is a double if its text says so. */
  infer(record: SinkRecord, previous?: Schema): Schema {
    const { columns, doubleFields = [] } = this.#options;
    const schema = inferSchema(record.value, previous);
    const doubles = this.#doublesOf(record, schema);
    if (schema === previous && doubles.length === 0) return schema;
    return retyped(schema, (path) => {
      const earlier = [...(columns?.of(record.topic, path) ?? [])];
      const isDouble = doubles.includes(path) || doubleFields.includes(path) || earlier.includes('double');
      return isDouble ? 'double' : earlier.length === 1 ? earlier[0] : undefined;
    });
  }

  #widen(shared: SharedSchema, record: SinkRecord): boolean {
    try {
      shared.schema = this.infer(record, shared.schema);
      return true;
    } catch (error) {
      if (error instanceof DataError) return false;
      throw error;
    }
  }

  /** Returns the integer columns that become doubles, because the record's JSON has a decimal point there. */
  #doublesOf({ origin, topic }: SinkRecord, schema: Schema): string[] {
    const { columns, warnings, doubleFields = [] } = this.#options;
    const bytes = integersOf(schema).length > 0 ? consumedValueOf(origin) : undefined;
    const paths = bytes ? pathsOfWholeDoubles(bytes, integersOf(schema)) : [];
    if (paths.length === 0 || !columns?.ignoresPoints(origin.topic)) return paths;
    for (const path of paths.filter((one) => !doubleFields.includes(one) && !columns.of(topic, one).has('double')))
      warnings?.reportGap({
        id: 'integer-column',
        message: 'numbers with a decimal point stay integers as in earlier files, so a fraction will change their type',
        place: `${path || 'value'} of ${topic}`,
        steps: [
          {
            kind: 'manual',
            text: 'Add the fields to double.fields, and write the files again or to another topics.dir.',
          },
        ],
      });
    return [];
  }
}
