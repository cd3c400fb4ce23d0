import process from 'node:process';
import type { DeserializeContext, Serde, SerializeContext, Serializer } from '@naru/client';
import { ConfigError, defineConfig } from '@naru/config';
import { andThen, LoadCache } from './client/cache.ts';
import { SchemaRegistryClient } from './client/client.ts';
import {
  Codecs,
  type Formats,
  type Reader,
  type SerializerConfig,
  schemaHeader,
  type Writer,
  type WriterRequest,
} from './codecs/codecs.ts';
import type { CodecOptions, FormatOptions } from './codecs/format.ts';
import { writeFrame } from './codecs/framing.ts';
import { checkLibraries } from './codecs/libraries.ts';
import { serializerSettings } from './codecs/settings.ts';
import { asSchemaError, SchemaError } from './errors.ts';
import type { SchemaReference, SchemaType } from './schema.ts';

/** Determines the subject: `TOPIC-key` or `TOPIC-value`, the name of the record, or `TOPIC-NAME`. */
export type SubjectNameStrategy = 'TopicNameStrategy' | 'RecordNameStrategy' | 'TopicRecordNameStrategy';

/** The options of a serde. */
export interface RegistrySerdeOptions extends FormatOptions {
  /**
   * The schema of the application, as text or as parsed JSON. Avro and Protobuf records of other versions are converted
   * to it. Without a schema, records are written with the subject's latest version, and read as they were written.
   */
  readonly schema?: string | object | undefined;
  /** The registered schemas that `schema` uses. */
  readonly references?: readonly SchemaReference[] | undefined;
  /** The name of the Protobuf message. Default: the first message. */
  readonly message?: string | undefined;
  /**
   * Protobuf: whether a well-known type such as `Value` has the property `string_value` or `stringValue`. The other
   * name can be read and written too, but is missing from copies and from JSON. Default: the environment variable
   * `NARU_PROTOBUF_WELL_KNOWN_NAMES`, or `snake_case`.
   */
  readonly wellKnownNames?: 'snake_case' | 'camelCase' | undefined;
  /** The subject for all topics. It replaces the strategies. */
  readonly subject?: string | undefined;
  /** Determines the subject of keys. Default: `TopicNameStrategy`. */
  readonly keySubjectNameStrategy?: SubjectNameStrategy | undefined;
  /** Determines the subject of values. Default: `TopicNameStrategy`. */
  readonly valueSubjectNameStrategy?: SubjectNameStrategy | undefined;
  /** Whether `schema` is registered if the subject does not have it. Default: true. */
  readonly autoRegisterSchemas?: boolean | undefined;
  /** Whether differences without meaning are ignored when `schema` is registered or looked up. */
  readonly normalizeSchemas?: boolean | undefined;
  /** Whether records are written with the subject's latest version instead of `schema`. */
  readonly useLatestVersion?: boolean | undefined;
  /** The id of the schema with which records are written instead of `schema`. */
  readonly useSchemaId?: number | undefined;
}

/**
 * A serde for consumers and for the topics of Streams. It fails with `SchemaError` if the data or the schema is at
 * fault, and with `SchemaRegistryError` if a request to the registry fails.
 */
export interface RegistrySerde<T> {
  /** Returns the bytes of the value. It returns a promise until the schema id for the topic is known. */
  serialize(value: T, context: SerializeContext): Uint8Array | Promise<Uint8Array>;
  /** Returns the value of the bytes. It returns a promise until their schema is known. */
  deserialize(bytes: Buffer, context: DeserializeContext): T | Promise<T>;
  /** Obtains the schema id for the values or keys of a topic, and returns a synchronous serializer for a producer. */
  serializer(topic: string, part?: 'key' | 'value'): Promise<Serializer<T>>;
  /** Like `serializer`, but also loads all versions of the subject, so that a store of Streams can use the result. */
  preloaded(topic: string, part?: 'key' | 'value'): Promise<Serde<T>>;
}

/** Creates a serde for Avro. Throws if an option is invalid. */
export function avroSerde<T = unknown>(
  registry: SchemaRegistryClient,
  options: RegistrySerdeOptions = {},
): RegistrySerde<T> {
  return new FormatSerde(registry, 'AVRO', options);
}

/** Creates a serde for Protobuf. Throws if an option is invalid, or if `protobufjs` is not installed. */
export function protobufSerde<T = unknown>(
  registry: SchemaRegistryClient,
  options: RegistrySerdeOptions = {},
): RegistrySerde<T> {
  return new FormatSerde(registry, 'PROTOBUF', options);
}

/** Creates a serde for JSON Schema. Throws if an option is invalid, or if `ajv` or `ajv-formats` is not installed. */
export function jsonSchemaSerde<T = unknown>(
  registry: SchemaRegistryClient,
  options: RegistrySerdeOptions = {},
): RegistrySerde<T> {
  return new FormatSerde(registry, 'JSON', options);
}

type Part = 'key' | 'value';
type Decode = (payload: Buffer) => unknown;

class FormatSerde<T> implements RegistrySerde<T> {
  readonly #registry: SchemaRegistryClient;
  readonly #type: SchemaType;
  readonly #codecs: Codecs<SchemaType>;
  readonly #request: Omit<WriterRequest, 'topic' | 'part'>;
  readonly #config: SerializerConfig;
  readonly #writers: Readonly<Record<Part, LoadCache<string, Writer<SchemaType>>>>;
  readonly #decoders: LoadCache<Reader<SchemaType>, Decode>;

  constructor(registry: SchemaRegistryClient, type: SchemaType, options: RegistrySerdeOptions) {
    if (!(registry instanceof SchemaRegistryClient)) {
      throw new TypeError("the first argument must be a client: new SchemaRegistryClient('http://localhost:8081')");
    }
    checkLibraries(type);
    const { schema, references, message, subject, longs, wrapUnions, validate, wellKnownNames, ...settings } = options;
    const config = defineConfig(serializerSettings).parse(settings);
    if (schema && config['auto.register.schemas'] && (config['use.latest.version'] || config['use.schema.id'] >= 0)) {
      throw new ConfigError(
        'auto.register.schemas',
        'useLatestVersion and useSchemaId need autoRegisterSchemas: false',
      );
    }
    const text = typeof schema === 'string' || Buffer.isBuffer(schema) ? String(schema) : JSON.stringify(schema);
    const capacity = registry.cacheCapacity;
    this.#registry = registry;
    this.#type = type;
    this.#codecs = new Codecs(registry, type, { longs, wrapUnions, validate, ...namingOf(wellKnownNames) });
    this.#request = { schema: schema === undefined ? undefined : { schema: text, references }, message, subject };
    this.#config = config;
    this.#writers = { key: new LoadCache(capacity), value: new LoadCache(capacity) };
    this.#decoders = new LoadCache(capacity);
  }

  serialize(value: T, context: SerializeContext): Uint8Array | Promise<Uint8Array> {
    dropSchemaHeader(context);
    return andThen(this.#writer(context.topic, context.part), (writer) => writer.write(value));
  }

  deserialize(bytes: Buffer, context: DeserializeContext): T | Promise<T> {
    return andThen(this.#codecs.reader(bytes, schemaHeader(context)), (reader) =>
      andThen(this.#decoder(reader), (decode) => reader.read(bytes, decode) as T),
    );
  }

  async serializer(topic: string, part: Part = 'value'): Promise<Serializer<T>> {
    const writer = await this.#writer(topic, part);
    return {
      serialize(value, context) {
        dropSchemaHeader(context);
        return writer.write(value);
      },
    };
  }

  async preloaded(topic: string, part: Part = 'value'): Promise<Serde<T>> {
    const { id, subject, format } = await this.#writer(topic, part);
    const load = async (frame: Buffer): Promise<Decode> => this.#decoder(await this.#codecs.reader(frame));
    for (const number of subject === undefined ? [] : await this.#registry.versions(subject, { deleted: true })) {
      try {
        const version = await this.#registry.version(subject!, number);
        await load(writeFrame(version.id, (await this.#codecs.compile(version, format.name)).indexes));
      } catch (error) {
        // An unreadable version matters only if a record has it, and that record then fails.
        if (!(error instanceof SchemaError)) throw error;
      }
    }
    await load(writeFrame(id, format.indexes));
    // A version that is registered later yields a promise. The source of a table awaits it before the store is used.
    const deserialize = (bytes: Buffer, context: DeserializeContext): T => this.deserialize(bytes, context) as T;
    return { ...(await this.serializer(topic, part)), deserialize };
  }

  #writer(topic: string, part: Part): Writer<SchemaType> | Promise<Writer<SchemaType>> {
    return this.#writers[part].get(topic, () => this.#codecs.writer({ ...this.#request, topic, part }, this.#config));
  }

  /** Returns the function that reads the payloads of a registered schema as values of the application's schema. */
  #decoder(reader: Reader<SchemaType>): Decode | Promise<Decode> {
    const { schema, message = reader.format.name } = this.#request;
    if (schema === undefined || this.#type === 'JSON') return reader.format.decode;
    return this.#decoders.get(reader, async () => {
      const own = await this.#codecs.compile({ ...schema, schemaType: this.#type }, message);
      return asSchemaError(`the given schema cannot read the schema ${reader.id}`, () => {
        if ('resolve' in own) return own.resolve(reader.format as Formats['AVRO']);
        if (own.name !== reader.format.name) throw new Error(`the message is ${reader.format.name}, not ${own.name}`);
        return own.decode;
      });
    });
  }
}

function namingOf(option: string | undefined): CodecOptions {
  const names = option ?? process.env.NARU_PROTOBUF_WELL_KNOWN_NAMES;
  if (!names) return {};
  if (names === 'snake_case' || names === 'camelCase') return { wellKnownNames: names };
  const setting = option === undefined ? 'NARU_PROTOBUF_WELL_KNOWN_NAMES' : 'wellKnownNames';
  throw new ConfigError(setting, `${setting} must be snake_case or camelCase, not '${names}'`);
}

/** A header that was copied from an input record would take precedence over the id in the new bytes. */
function dropSchemaHeader({ headers, part }: SerializeContext): void {
  for (let index = headers.length - 1; index >= 0; index--) {
    if (headers[index]![0] === `__${part}_schema_id`) headers.splice(index, 1);
  }
}
