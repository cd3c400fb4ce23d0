import type { Dependencies } from '../schema.ts';

/** Converts between the values of one schema and their encoding, without the framing. */
export interface Format {
  /** The full name of the record or message, or the title of a JSON schema. */
  readonly name: string | undefined;
  /** The position of a Protobuf message in its file. */
  readonly indexes?: readonly number[];
  /** Returns the payload. Throws if the value does not match the schema. */
  encode(value: unknown): Uint8Array;
  /** Returns the value of a payload. Throws if the payload is invalid. */
  decode(payload: Buffer): unknown;
  /** Returns the standard JSON encoding of a value. */
  toJson(value: unknown): string;
}

/** A schema with everything that is needed to compile it. */
export interface Source {
  readonly text: string;
  readonly dependencies: Dependencies;
  /** The full name or the indexes of a Protobuf message. Default: the first message. */
  readonly message?: string | readonly number[] | undefined;
}

/** Determines how values are represented in JavaScript. */
export interface FormatOptions {
  /** The type of 64-bit integers. With `auto`, the default, only those beyond 2^53 are of type `bigint`. */
  readonly longs?: 'auto' | 'bigint' | undefined;
  /** Avro: whether the values of all unions are `{ branch: value }`. By default, only ambiguous unions are wrapped. */
  readonly wrapUnions?: boolean | undefined;
  /** JSON Schema: whether values are validated. Default: true. */
  readonly validate?: boolean | undefined;
  /**
   * Avro and Protobuf: the approximate number of fields and items to which a payload may decode. With an untrusted
   * schema, a few bytes can describe billions of them. By default, there is no limit.
   */
  readonly valuesMax?: number | undefined;
  /** Whether invalid UTF-8 is read as U+FFFD where Java does so, for display. By default, it is an error. */
  readonly replacesInvalidText?: boolean | undefined;
}

export interface CodecOptions extends FormatOptions {
  /** See `RegistrySerdeOptions`. */
  readonly wellKnownNames?: 'snake_case' | 'camelCase';
}
