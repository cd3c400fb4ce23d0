import type { DeserializeContext } from '@naru/client';
import type { ConfigValues } from '@naru/config';
import { andThen, LoadCache } from '../client/cache.ts';
import type { SchemaRegistryClient } from '../client/client.ts';
import { asSchemaError, SchemaError, SchemaRegistryError } from '../errors.ts';
import type { Schema, SchemaType } from '../schema.ts';
import type { AvroFormat } from './avro.ts';
import type { CodecOptions, Source } from './format.ts';
import { type Frame, readFrame, writeFrame } from './framing.ts';
import type { JsonFormat } from './json-schema.ts';
import type { ProtobufFormat } from './protobuf.ts';
import type { serializerSettings } from './settings.ts';

export interface Formats {
  readonly AVRO: AvroFormat;
  readonly PROTOBUF: ProtobufFormat;
  readonly JSON: JsonFormat;
}

/** The library of a format is loaded when the first schema is compiled. */
const modules = {
  AVRO: () => import('./avro.ts'),
  PROTOBUF: () => import('./protobuf.ts'),
  JSON: () => import('./json-schema.ts'),
};

/** Compiles a schema without a registry. `label` names the schema in errors. Throws `SchemaError`. */
export async function compileFormat<T extends SchemaType>(
  type: T,
  source: Source,
  options: CodecOptions = {},
  label = 'the schema',
): Promise<Formats[T]> {
  const { compile } = await modules[type]();
  return asSchemaError(`${label} cannot be used`, () => compile(source, options) as Formats[T]);
}

/** Confluent's serdes write a value of the Avro schema "bytes" without its length. */
const rawBytes: Pick<AvroFormat, 'encode' | 'decode'> = {
  encode(value) {
    if (value instanceof Uint8Array) return value;
    throw new Error('it must be a Buffer');
  },
  decode: (payload) => Buffer.from(payload),
};

/** Writes the keys or values of one registered schema. */
export interface Writer<T extends SchemaType> {
  readonly id: number;
  /** Undefined with `use.schema.id`. */
  readonly subject: string | undefined;
  /** The schema that has this id. With `use.latest.version` or `use.schema.id`, it is not the given one. */
  readonly format: Formats[T];
  /** Returns the framed bytes. Throws `SchemaError`. */
  write(value: unknown): Buffer;
}

/** Reads the keys or values of one registered schema. */
export interface Reader<T extends SchemaType> {
  readonly id: number | string;
  readonly format: Formats[T];
  /** Returns the value of the framed bytes. `decode` replaces that of the format. Throws `SchemaError`. */
  read(bytes: Buffer, decode?: (payload: Buffer) => unknown): unknown;
}

/** Returns the header in which newer clients may send the schema of a key or value. */
export function schemaHeader({ part, headers }: Omit<DeserializeContext, 'topic'>): Buffer | null | undefined {
  const wanted = part === 'key' ? '__key_schema_id' : '__value_schema_id';
  return headers.findLast(([name]) => name === wanted)?.[1];
}

/** What a writer is needed for. */
export interface WriterRequest {
  readonly topic: string;
  readonly part: 'key' | 'value';
  /** Without a schema, the latest version of the subject is used. */
  readonly schema?: Omit<Schema, 'schemaType'> | undefined;
  /** The name of the Protobuf message. Default: the first message. */
  readonly message?: string | undefined;
  /** Replaces the subject name strategy. */
  readonly subject?: string | undefined;
}

export type SerializerConfig = Partial<ConfigValues<typeof serializerSettings>>;

/**
 * Provides the readers and writers of one format. Its methods throw `SchemaError` if the data or the schema is at
 * fault, and `SchemaRegistryError` if a request fails.
 */
export class Codecs<T extends SchemaType> {
  readonly #client: SchemaRegistryClient;
  readonly #type: T;
  readonly #options: CodecOptions;
  readonly #readers: LoadCache<number | string, Reader<T>>;

  constructor(client: SchemaRegistryClient, type: T, options: CodecOptions = {}) {
    this.#client = client;
    this.#type = type;
    this.#options = options;
    this.#readers = new LoadCache(client.cacheCapacity);
  }

  /**
   * Returns the reader of a key or value. It returns a promise only for a schema that is not cached, and the same
   * object for each record of a schema. `header` is the value of `__key_schema_id` or `__value_schema_id`.
   */
  reader(bytes: Buffer, header?: Buffer | null): Reader<T> | Promise<Reader<T>> {
    const isProtobuf = this.#type === 'PROTOBUF';
    if (header) return this.#readerAt({ ...readFrame(header, isProtobuf, true), length: 0 });
    // The client of KafkaJS omits the message indexes. Their count is then replaced by a tag, which is at least 8.
    const count = (bytes[5] ?? 0xff) / 2;
    if (!isProtobuf || count < 4) return this.#readerAt(readFrame(bytes, isProtobuf));
    return andThen(this.#readerAt(readFrame(bytes, false)), (first) =>
      count > (first.format as ProtobufFormat).depth ? first : this.#readerAt(readFrame(bytes, true)),
    );
  }

  #readerAt(frame: Frame): Reader<T> | Promise<Reader<T>> {
    const start = frame.length;
    const key = start === 5 ? frame.id : `${frame.id} ${frame.indexes} ${start}`;
    return this.#readers.peek(key) ?? this.#readers.get(key, () => this.#createReader(frame));
  }

  /** Registers or looks up the schema, as the settings demand, and returns its writer. The caller keeps the writer. */
  async writer(request: WriterRequest, config: SerializerConfig = {}): Promise<Writer<T>> {
    const { 'auto.register.schemas': registers = true, 'use.schema.id': fixedId = -1 } = config;
    const given = request.schema && { ...request.schema, schemaType: this.#type };
    const own = given && (await this.compile(given, request.message));
    const name = own?.name ?? request.message;
    const subject = (): string => request.subject ?? subjectOf(request, name, config);
    if (given && own && (registers || (fixedId < 0 && !config['use.latest.version']))) {
      const options = { normalize: config['normalize.schemas'] };
      if (registers) return writerOf(await this.#client.register(subject(), given, options), own, subject());
      return writerOf((await this.#client.lookup(subject(), given, options)).id, own, subject());
    }
    const stored =
      fixedId < 0 ? await this.#client.version(subject()) : { ...(await this.#client.schema(fixedId)), id: fixedId };
    // A rule may demand encryption, so ignoring it could disclose data.
    if (Object.values(stored.ruleSet ?? {}).some((rules) => rules?.length > 0)) {
      throw new SchemaError(`the schema ${stored.id} has rules of a data contract, which this client cannot execute`);
    }
    const format = await this.compile(stored, name, `the schema ${stored.id}`);
    return writerOf(stored.id, format, fixedId < 0 ? subject() : undefined);
  }

  /** Fetches the references of a schema and compiles it. `label` names the schema in errors. */
  async compile(schema: Schema, message?: Source['message'], label = 'the schema'): Promise<Formats[T]> {
    const { schemaType = 'AVRO', schema: text } = schema;
    if (schemaType !== this.#type) throw new SchemaError(`${label} has the type ${schemaType}, not ${this.#type}`);
    const source = { text, dependencies: await this.#client.dependencies(schema), message };
    const format = await compileFormat(this.#type, source, this.#options, label);
    return 'resolve' in format && format.type.kind === 'bytes' ? { ...format, ...rawBytes } : format;
  }

  async #createReader({ id, indexes, length: start }: Frame): Promise<Reader<T>> {
    const schema = await this.#client.schema(id).catch((cause: unknown) => {
      if (!(cause instanceof SchemaRegistryError) || cause.errorCode !== 40403) throw cause;
      throw new SchemaError(`the registry has no schema ${id}: was the data written with another registry?`, { cause });
    });
    return readerOf(id, await this.compile(schema, indexes, `the schema ${id}`), start);
  }
}

function readerOf<T extends SchemaType>(id: number | string, format: Formats[T], start: number): Reader<T> {
  const problem = `the data does not match the schema ${id}`;
  return {
    id,
    format,
    read: (bytes, decode = format.decode) => asSchemaError(problem, () => decode(bytes.subarray(start))),
  };
}

function writerOf<T extends SchemaType>(id: number, format: Formats[T], subject: string | undefined): Writer<T> {
  const frame = writeFrame(id, format.indexes);
  const problem = `the value does not match the schema ${id}`;
  return {
    id,
    subject,
    format,
    write: (value) => Buffer.concat([frame, asSchemaError(problem, () => format.encode(value))]),
  };
}

/** Applies the subject name strategy. `name` is that of the schema's format. */
export function subjectOf({ topic, part }: WriterRequest, name: string | undefined, config: SerializerConfig): string {
  const strategy = config[`${part}.subject.name.strategy`]?.split('.').at(-1) ?? 'TopicNameStrategy';
  if (strategy === 'TopicNameStrategy') return `${topic}-${part}`;
  if (name === undefined)
    throw new SchemaError(`${strategy} needs a schema that has a name, or in JSON Schema a title`);
  return strategy === 'RecordNameStrategy' ? name : `${topic}-${name}`;
}
