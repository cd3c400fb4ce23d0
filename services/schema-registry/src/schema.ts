/** The formats of schemas. `JSON` is JSON Schema. */
export type SchemaType = 'AVRO' | 'PROTOBUF' | 'JSON';

/** A registered schema that another schema uses. */
export interface SchemaReference {
  /** The full name of the type in Avro, the imported file in Protobuf, or the target of `$ref` in JSON Schema. */
  readonly name: string;
  readonly subject: string;
  readonly version: number;
}

/** A schema, as the REST API represents it. */
export interface Schema {
  /** Default: `AVRO`. */
  readonly schemaType?: SchemaType | undefined;
  /** The text of the schema. */
  readonly schema: string;
  readonly references?: readonly SchemaReference[] | undefined;
  /** Tags and properties of Confluent's data contracts. They are stored and returned unchanged. */
  readonly metadata?: object | undefined;
  /** Rules of Confluent's data contracts. They are stored and returned unchanged, and are never executed. */
  readonly ruleSet?: object | undefined;
}

/** One version of a subject. */
export interface SubjectVersion extends Schema {
  readonly subject: string;
  readonly version: number;
  /** The id of the schema, with which records begin. */
  readonly id: number;
}

/** The texts of all schemas that a schema uses, by the names of the references. Each follows its own dependencies. */
export type Dependencies = ReadonlyMap<string, string>;

export const compatibilityLevels = [
  'NONE',
  'BACKWARD',
  'BACKWARD_TRANSITIVE',
  'FORWARD',
  'FORWARD_TRANSITIVE',
  'FULL',
  'FULL_TRANSITIVE',
] as const;

/** Determines which changes a new version of a subject may make. */
export type CompatibilityLevel = (typeof compatibilityLevels)[number];

/** The limits of a schema. They apply to the server, and to the schemas that a client receives. */
export const schemaLimits = {
  bytes: 1_000_000,
  /** Levels of JSON objects and arrays. Protobuf's parser has a limit of its own. */
  nesting: 200,
  /** Direct and indirect references. */
  references: 1_000,
} as const;
