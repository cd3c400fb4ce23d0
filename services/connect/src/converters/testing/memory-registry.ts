import type { ClientLogger } from '@naru/client';
import { defineConfig, type Settings } from '@naru/config';
import {
  type Schema,
  SchemaRegistryClient,
  SchemaRegistryError,
  type SchemaType,
  type SubjectVersion,
} from '@naru/schema-registry';
import type { Converter } from '../../api/converter.ts';
import { AvroConverter, avroMapping } from '../avro/converter.ts';
import { JsonSchemaConverter, jsonSchemaMapping } from '../json-schema/converter.ts';
import { ProtobufConverter, protobufMapping } from '../protobuf/converter.ts';
import { registryConverter } from '../registry/converter.ts';
import type { Mapping } from '../registry/mapping.ts';

const formats = {
  AVRO: [AvroConverter, avroMapping],
  PROTOBUF: [ProtobufConverter, protobufMapping],
  JSON: [JsonSchemaConverter, jsonSchemaMapping],
} as const;

export const latestVersion = { 'auto.register.schemas': false, 'use.latest.version': true };

/** A registry with one subject that sends no requests. The id of a schema is its position, from 1. */
export class MemoryRegistry extends SchemaRegistryClient {
  readonly texts: string[];
  readonly #type: SchemaType;

  constructor(type: SchemaType, ...texts: string[]) {
    super('http://127.0.0.1:0');
    this.#type = type;
    this.texts = texts;
  }

  /** Returns a converter of values that uses this registry. */
  converter(settings: Record<string, unknown> = {}, log?: ClientLogger): Converter {
    const [plugin, mapping] = formats[this.#type];
    const config = defineConfig(plugin.config as Settings).parse(settings) as never;
    return registryConverter(mapping(config) as Mapping<SchemaType>, config, 'value', log, this);
  }

  override async register(_subject: string, { schema }: Schema): Promise<number> {
    return this.texts.indexOf(schema) + 1 || this.texts.push(schema);
  }

  override async schema(id: number | string): Promise<Schema> {
    const schema = this.texts[Number(id) - 1];
    if (schema === undefined) throw new SchemaRegistryError('Schema not found', { status: 404, errorCode: 40403 });
    return { schemaType: this.#type, schema };
  }

  override async lookup(subject: string, { schema }: Schema): Promise<SubjectVersion> {
    return this.version(subject, this.texts.indexOf(schema) + 1);
  }

  override async testCompatibility(): ReturnType<SchemaRegistryClient['testCompatibility']> {
    return { isCompatible: true, messages: [] };
  }

  override async versions(): Promise<number[]> {
    return this.texts.map((_, index) => index + 1);
  }

  override async version(subject: string, version: number | 'latest' = 'latest'): Promise<SubjectVersion> {
    const id = version === 'latest' ? this.texts.length : version;
    return { ...(await this.schema(id)), subject, id, version: id };
  }
}
