/** The types of Kafka Connect's data model, with the names that `JsonConverter` writes. */
export type SchemaType =
  | 'int8'
  | 'int16'
  | 'int32'
  | 'int64'
  | 'float'
  | 'double'
  | 'boolean'
  | 'string'
  | 'bytes'
  | 'array'
  | 'map'
  | 'struct';

/**
 * Describes a key or a value. Values are plain JavaScript, with or without a schema:
 *
 * - An `int64` is a number, or a bigint if it is not a safe integer. The other numeric types are numbers.
 * - `bytes` are a `Uint8Array`, and a `struct` is an object.
 * - A `map` is an object if its keys are strings, and a `Map` otherwise.
 * - The logical types `Date`, `Time` and `Timestamp` are a `Date`, and the logical type `Decimal` is a `Decimal`.
 *
 * A schema is never changed. Reuse one object for all records, because converters and transforms cache by identity.
 */
export interface Schema {
  /** The physical type. */
  readonly type: SchemaType;
  /** Whether the value may be null. The default is false. */
  readonly optional?: boolean;
  /** The name of a struct, or Kafka's name of a logical type, such as `org.apache.kafka.connect.data.Timestamp`. */
  readonly name?: string;
  /** The version of the named schema. */
  readonly version?: number;
  /** A description for people. */
  readonly doc?: string;
  /** The value that replaces a missing value. */
  readonly default?: unknown;
  /** Parameters of a logical type, such as the `scale` of a decimal. */
  readonly parameters?: Readonly<Record<string, string>>;
  /** The fields of a struct, in order. */
  readonly fields?: readonly Field[];
  /** The schema of the elements of an array. */
  readonly items?: Schema;
  /** The schema of the keys of a map. */
  readonly keys?: Schema;
  /** The schema of the values of a map. */
  readonly values?: Schema;
}

/** A field of a struct. */
export interface Field {
  /** The name of the property in the value. */
  readonly name: string;
  /** The schema of the property. */
  readonly schema: Schema;
  /** The names that the field had before, from the newest. They let it keep its number in Protobuf. */
  readonly formerNames?: readonly string[] | undefined;
}

/** A value with its schema, if it has one. */
export interface SchemaAndValue {
  /** Undefined for a value without a schema. */
  readonly schema?: Schema | undefined;
  /** Null if there is no value. */
  readonly value: unknown;
}

/** The schema names of Kafka Connect's logical types. */
export const logicalTypes = {
  /** `bytes` with the unscaled value, and the parameter `scale`. */
  decimal: 'org.apache.kafka.connect.data.Decimal',
  /** `int32` with the days since 1970. */
  date: 'org.apache.kafka.connect.data.Date',
  /** `int32` with the milliseconds since midnight. */
  time: 'org.apache.kafka.connect.data.Time',
  /** `int64` with the milliseconds since 1970. */
  timestamp: 'org.apache.kafka.connect.data.Timestamp',
} as const;

/** The schemas of the logical types, which are not optional. Spread one to add `optional` or a default. */
export const logicalSchemas = {
  /** Returns the schema of a `Decimal` with `scale` digits after the decimal point. */
  decimal: (scale: number): Schema => ({
    type: 'bytes',
    name: logicalTypes.decimal,
    version: 1,
    parameters: { scale: String(scale) },
  }),
  /** A `Date` at midnight UTC. */
  date: { type: 'int32', name: logicalTypes.date, version: 1 } as Schema,
  /** A `Date` on the first day of 1970. */
  time: { type: 'int32', name: logicalTypes.time, version: 1 } as Schema,
  /** Any `Date`. */
  timestamp: { type: 'int64', name: logicalTypes.timestamp, version: 1 } as Schema,
} as const;
