import { avroSerde, jsonSchemaSerde, protobufSerde, type RegistrySerde } from '@naru/schema-registry';
import { MemoryRegistry } from '../../../../services/connect/src/converters/testing/memory-registry.ts';
import { attempt } from './attempt.ts';
import type { SerdeCase } from './serde-cases.ts';

type Fields = Record<string, unknown>;

const creators = { AVRO: avroSerde, PROTOBUF: protobufSerde, JSON: jsonSchemaSerde };
const context = { topic: 't', part: 'value', headers: [] } as never;
const isObject = (value: unknown): value is Fields => value?.constructor === Object;

/** What programs do with a value that they have read. They use the names with which the value was written. */
const edits: Readonly<Record<string, (read: Fields, name: string, value: unknown) => Fields>> = {
  assignment: (read, name, value) => Object.assign(read, { [name]: value }),
  spread: (read, name, value) => ({ ...read, [name]: value }),
  'a change of a clone': (read, name, value) => Object.assign(structuredClone(read), { [name]: value }),
  'a change of the oneof': (read, name, value) =>
    name === 'stringValue' ? { ...read, [name]: undefined, boolValue: true } : Object.assign(read, { [name]: value }),
  deletion(read, name, value) {
    if (!isObject(value)) delete read[name];
    return read;
  },
};

function edited(read: unknown, written: unknown, edit: (typeof edits)[string]): unknown {
  if (!isObject(read) || !isObject(written)) return typeof read === 'boolean' ? !read : read;
  return Object.keys(written).reduce((all, name) => edit(all, name, edited(read[name], written[name], edit)), read);
}

export default async function observe(input: { cases: SerdeCase[]; env?: Fields }): Promise<Fields> {
  Object.assign(process.env, input.env);
  const observed: Fields = {};
  const serdes = new Map<string, RegistrySerde<unknown>[]>();
  for (const { name, type, writer, reader, value } of input.cases) {
    const options = JSON.stringify([writer, reader]);
    if (!serdes.has(options)) {
      const registry = new MemoryRegistry(type);
      serdes.set(options, [creators[type](registry, writer), creators[type](registry, reader)]);
    }
    const [writing, reading] = serdes.get(options)!;
    const bytes = await attempt(async () => Buffer.from(await writing!.serialize(value, context)));
    const read = async (): Promise<unknown> => reading!.deserialize(bytes as Buffer, context);
    const result = typeof bytes === 'string' ? bytes : await attempt(async () => [bytes.toString('hex'), await read()]);
    observed[`bytes and value of ${name}`] = result;
    if (typeof result === 'string' || name.includes(' field ') || (reader.schema ?? writer.schema) !== writer.schema)
      continue;
    for (const [how, edit] of Object.entries(type === 'PROTOBUF' ? edits : { reading: (same: Fields) => same })) {
      observed[`bytes after ${how} of ${name}`] = await attempt(async () =>
        Buffer.from(await reading!.serialize(edited(await read(), value, edit), context)).toString('hex'),
      );
    }
  }
  return observed;
}
