import { compileFormat } from '@naru/schema-registry/codecs';
import { DataError } from '../../api/errors.ts';
import type { Schema } from '../../data/schema.ts';
import { writePart } from '../registry/binding.ts';
import { conformer } from '../registry/conform.ts';
import { bindAvro } from './binding.ts';
import { type AvroOptions, avroSchemaText } from './schema.ts';

/** Writes the values of one schema as Avro without a registry, for files. */
export interface AvroEncoder {
  readonly schemaText: string;
  /** Returns the binary encoding. Throws a `DataError` if the value does not match the schema. */
  encode(value: unknown): Uint8Array;
}

/** Throws a `DataError` if Avro cannot express the schema. */
export async function avroEncoder(schema: Schema, options: Partial<AvroOptions> = {}): Promise<AvroEncoder> {
  const schemaText = avroSchemaText(schema, options);
  const source = { text: schemaText, dependencies: new Map() };
  const format = await compileFormat('AVRO', source, { wrapUnions: true }).catch(refuse);
  const [conform, binding] = [conformer(schema, options), bindAvro(format, options)];
  return {
    schemaText,
    encode(value) {
      try {
        return format.encode(writePart(binding, conform(value), ''));
      } catch (error) {
        return refuse(error);
      }
    },
  };
}

function refuse(cause: unknown): never {
  throw cause instanceof DataError ? cause : new DataError((cause as Error).message, { cause });
}
