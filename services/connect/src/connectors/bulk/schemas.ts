import { isDeepStrictEqual } from 'node:util';
import { consumedValueOf } from '../../api/consumed-value.ts';
import { DataError } from '../../api/errors.ts';
import type { SinkRecord } from '../../api/record.ts';
import { Decimal } from '../../data/decimal.ts';
import { inferSchema, retyped, undetermined } from '../../data/infer.ts';
import { pathsOfWholeDoubles } from '../../data/json.ts';
import type { LossHandler } from '../../data/loss.ts';
import { pathOf } from '../../data/physical.ts';
import type { Schema } from '../../data/schema.ts';
import { typeOf } from '../../data/types.ts';
import { bySchema } from '../../data/values.ts';
import { type ColumnTypes, emptyStruct } from './column-types.ts';

/** Records share this object, whose schema later records may widen. They thus fit into one file. */
export interface SharedSchema {
  schema: Schema;
  /** The topic and the version of the column types with which the schema agrees. */
  checked?: { readonly topic: string; readonly version: number | undefined };
}

export interface SchemaOptions {
  readonly onLoss: LossHandler;
  readonly columns?: ColumnTypes | undefined;
  /** Whether a struct without fields is a struct in the files, to which later ones can add fields. */
  readonly hasEmptyStructs?: boolean;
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
    if (kind === 'struct' && !schema.fields?.length) columns.set(path, emptyStruct);
    else if (path !== '' || kind !== 'struct') columns.set(path, detail === undefined ? kind : `${kind}(${detail})`);
    if (kind === 'struct') for (const field of schema.fields ?? []) visit(field.schema, pathOf(path, field.name));
    else if (kind === 'array' || kind === 'map') visit((schema.items ?? schema.values) as Schema, `${path}[]`);
  };
  visit(root, '');
  return columns;
});

const integersOf: (schema: Schema) => string[] = bySchema((schema) =>
  [...columnsOf(schema)].flatMap(([path, type]) => (type === 'int64' ? path : [])),
);

/** Files have text for all of these. */
const textTypes = /^(?:json|uuid|zonedTime|interval)$/;

/** Values from which these types are inferred. */
const samples = new Map<unknown, unknown>(
  Object.entries({
    boolean: true,
    int64: 0,
    double: 0.5,
    bytes: Buffer.of(),
    array: [],
    'instant(milliseconds)': new Date(0),
  }),
);

/**
 * Chooses the schema under which each record is written. The schema of a value that has none is inferred. Readers take
 * the types of a directory from one file, so no column may get another type than it has in earlier files.
 */
export class Schemas {
  readonly #options: SchemaOptions;
  /** The schemas of each consumed topic, with the last used one first. */
  readonly #inferred = new Map<string, SharedSchema[]>();
  readonly #declared = new Map<string, SharedSchema[]>();

  constructor(options: SchemaOptions) {
    this.#options = options;
  }

  /** Throws a `DataError` if the value has no possible schema, or would give a column a second type. */
  of(record: SinkRecord): SharedSchema {
    const { origin, valueSchema } = record;
    const known = valueSchema === undefined ? this.#inferred : this.#declared;
    const recent = known.get(origin.topic) ?? [];
    const found = recent.find((shared) =>
      valueSchema === undefined ? this.#widen(shared, record) : isDeepStrictEqual(shared.schema, valueSchema),
    );
    const shared = found ?? { schema: valueSchema ?? this.infer(record) };
    if (valueSchema !== undefined && !this.#isChecked(shared, record)) this.#check(valueSchema, record);
    if (!this.#isChecked(shared, record))
      shared.checked = { topic: record.topic, version: this.#options.columns?.version };
    if (shared !== recent[0])
      known.set(origin.topic, [shared, ...recent.filter((one) => one !== shared)].slice(0, recentMax));
    return shared;
  }

  forgetInferred({ origin }: SinkRecord): void {
    this.#inferred.delete(origin.topic);
  }

  /** A column keeps the type of earlier files where the value allows, and is a double if its text says so. */
  infer(record: SinkRecord, previous?: SharedSchema): Schema {
    const { columns, doubleFields = [] } = this.#options;
    const own = inferSchema(record.value, previous?.schema);
    const doubles = this.#doublesOf(record, own);
    if (own === previous?.schema && doubles.length === 0 && this.#isChecked(previous, record)) return own;
    const isDouble = (path: string): boolean | undefined =>
      doubles.includes(path) || doubleFields.includes(path) || columns?.of(record.topic, path).includes('double');
    const typed = retyped(own, (path) => (isDouble(path) ? 'double' : undefined));
    return this.#check(inferSchema(record.value, this.#completed(typed, record.topic, '')), record);
  }

  /** Gives a null, an empty array or object, and a number among decimals the type of earlier files. */
  #completed(given: Schema, topic: string, path: string): Schema {
    const { columns } = this.#options;
    const [type, other] = columns?.of(topic, path) ?? [];
    const scale = other === undefined ? /^decimal\((\d+)\)$/.exec(type ?? '')?.[1] : undefined;
    const isShorter =
      given.type === 'int64' || given.type === 'double' || Number(given.parameters?.scale) < Number(scale);
    if (scale !== undefined && (given === undetermined || isShorter))
      return inferSchema(new Decimal(1n, Number(scale)));
    let schema = given;
    if (given.fields?.length === 0 || (given === undetermined && (type === 'struct' || type === emptyStruct)))
      schema = inferSchema(Object.fromEntries(columns?.fieldsOf(topic, path).map((name) => [name, null]) ?? []), given);
    else if (given === undetermined && other === undefined) schema = inferSchema(samples.get(type));
    const items = schema.items && this.#completed(schema.items, topic, `${path}[]`);
    if (items && items !== schema.items) return { ...schema, items };
    const fields = schema.fields?.map(({ name, schema: part }) => ({
      name,
      schema: this.#completed(part, topic, pathOf(path, name)),
    }));
    return fields?.some((field, i) => field.schema !== schema.fields?.[i]?.schema) ? { ...schema, fields } : schema;
  }

  #isChecked({ checked }: SharedSchema, { topic }: SinkRecord): boolean {
    return checked?.topic === topic && checked.version === this.#options.columns?.version;
  }

  #check(schema: Schema, { topic, valueSchema }: SinkRecord): Schema {
    const { columns, onLoss, hasEmptyStructs } = this.#options;
    const stored = (type: string): string =>
      textTypes.test(type) ? 'string' : type === emptyStruct && hasEmptyStructs ? 'struct' : type;
    // A value with fields is no column, unless the values of earlier files had none.
    const root: [string, string][] = columns?.of(topic, '').includes(emptyStruct) ? [['', 'struct']] : [];
    for (const [path, type] of columns ? new Map([...root, ...columnsOf(schema)]) : []) {
      const earlier = columns?.of(topic, path).find((one) => stored(one) !== stored(type));
      if (earlier === undefined) continue;
      const first = valueSchema === undefined && type === 'double' ? `add ${path} to double.fields, then ` : '';
      onLoss(
        `the column ${path || 'value'} of ${topic} has the type ${earlier} in earlier files, and would get ${type}: ` +
          `${first}continue in another topics.dir, or delete the topic's files and reset the offsets`,
      );
    }
    return schema;
  }

  #widen(shared: SharedSchema, record: SinkRecord): boolean {
    try {
      shared.schema = this.infer(record, shared);
      return true;
    } catch (error) {
      if (error instanceof DataError) return false;
      throw error;
    }
  }

  /** Returns the new integer columns that become doubles, because the record's JSON has a decimal point there. */
  #doublesOf({ origin, topic }: SinkRecord, schema: Schema): string[] {
    const { columns } = this.#options;
    const open = integersOf(schema).filter((path) => !columns?.of(topic, path).length);
    const bytes = open.length > 0 && !columns?.ignoresPoints(origin.topic) ? consumedValueOf(origin) : undefined;
    return bytes ? pathsOfWholeDoubles(bytes, open) : [];
  }
}
