import assert from 'node:assert';
import { avroSerde, protobufSerde, type Schema, SchemaError, SchemaRegistryClient } from '@naru/schema-registry';
import type { FuzzTarget } from '../target.ts';

const branches = `"long","R","null","boolean","int","float","double","bytes",{"type":"array","items":"string"},
  {"type":"enum","name":"E","symbols":["A"]},{"type":"fixed","name":"F","size":2}`;
const avro = `{"type":"record","name":"R","fields":[{"name":"a","type":{"type":"map","values":[${branches}]}}]}`;
const proto = 'syntax = "proto3"; message M { map<int64, M> a = 1; repeated sint64 b = 2; optional bytes c = 3; }';

/** Has a Protobuf schema for each odd id, and an Avro schema for each even id. It sends no requests. */
class FixedRegistry extends SchemaRegistryClient {
  override async schema(id: number): Promise<Schema> {
    return id % 2 === 0 ? { schema: avro } : { schemaType: 'PROTOBUF', schema: proto };
  }
}

const registry = new FixedRegistry('http://registry.invalid');
const serdes = [avroSerde(registry, { useSchemaId: 0 }), protobufSerde(registry, { useSchemaId: 1 })];
const context = { topic: 't', part: 'value' as const, headers: [] };

/** The key or value of a record that begins with a schema id. */
export const target: FuzzTarget = {
  seeds: ['000000000004026100020262020000', '0000000001000a0408011200120202041a0161'].map((hex) =>
    Buffer.from(hex, 'hex'),
  ),
  check: async (input) => {
    const serde = serdes[(input[4] ?? 0) % 2]!;
    let value: unknown;
    try {
      value = await serde.deserialize(input, context);
    } catch (error) {
      if (error instanceof SchemaError) return false;
      throw error;
    }
    assert.deepStrictEqual(await serde.deserialize(Buffer.from(await serde.serialize(value, context)), context), value);
    return true;
  },
};
