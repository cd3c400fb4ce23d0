import {
  avroSerde,
  jsonSchemaSerde,
  protobufSerde,
  type RegistrySerdeOptions,
  type SchemaRegistryClient,
} from '@naru/schema-registry';
import { record } from './harness.ts';

export const order = { id: 7, note: 'café', counts: { a: 1 }, customer: { name: 'Ada' } };

/** The schema of `order` in each format. Each refers to a second schema. */
export const samples = [
  {
    type: 'AVRO',
    serde: avroSerde,
    formatter: 'io.confluent.kafka.formatter.AvroMessageFormatter',
    dependency: { name: 'shop.Customer', ...record('shop.Customer', { name: 'name', type: 'string' }) },
    ...record(
      'shop.Order',
      { name: 'id', type: 'int' },
      { name: 'note', type: 'string' },
      { name: 'counts', type: { type: 'map', values: 'long' } },
      { name: 'customer', type: 'shop.Customer' },
    ),
  },
  {
    type: 'PROTOBUF',
    serde: protobufSerde,
    formatter: 'io.confluent.kafka.formatter.protobuf.ProtobufMessageFormatter',
    dependency: {
      name: 'customer.proto',
      schema: 'syntax = "proto3"; package shop; message Customer { string name = 1; }',
    },
    schema: `syntax = "proto3";
      package shop;
      import "customer.proto";
      option java_package = "com.example";
      message Order {
        int32 id = 1;
        optional string note = 2;
        map<string, int32> counts = 3;
        oneof buyer { Customer customer = 4; Kind guest_kind = 5; }
        enum Kind { UNKNOWN = 0; }
        reserved 8 to 9;
      }`,
  },
  {
    type: 'JSON',
    serde: jsonSchemaSerde,
    formatter: 'io.confluent.kafka.formatter.json.JsonSchemaMessageFormatter',
    dependency: { name: 'customer.json', schema: '{"$id":"customer.json","type":"object","required":["name"]}' },
    schema:
      '{"title":"Order","type":"object","properties":{"id":{"type":"integer"},"customer":{"$ref":"customer.json"}}}',
  },
] as const;

/** Registers the dependency of a sample, and returns the options of its serde. */
export async function optionsOf(
  registry: SchemaRegistryClient,
  { type, schema, dependency }: (typeof samples)[number],
): Promise<RegistrySerdeOptions> {
  const { name } = dependency;
  await registry.register(name, { schemaType: type, schema: dependency.schema });
  return { schema, references: [{ name, subject: name, version: 1 }] };
}
