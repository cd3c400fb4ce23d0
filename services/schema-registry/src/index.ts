/**
 * A client and serdes for a schema registry with Confluent's REST API. Start with `SchemaRegistryClient`.
 *
 * @module @naru/schema-registry
 */
export {
  type Compatibility,
  type SchemaOptions,
  SchemaRegistryClient,
  type SchemaRegistryConfig,
} from './client/client.ts';
export type { FormatOptions } from './codecs/format.ts';
export { SchemaError, SchemaRegistryError } from './errors.ts';
export type {
  CompatibilityLevel,
  Dependencies,
  Schema,
  SchemaReference,
  SchemaType,
  SubjectVersion,
} from './schema.ts';
export * from './serdes.ts';
