// What the converters for Avro, Protobuf and JSON Schema have in common: settings, caches and errors.
import type { ClientLogger } from '@naru/client';
import { SchemaError, SchemaRegistryClient, SchemaRegistryError, type SchemaType } from '@naru/schema-registry';
import {
  BoundedMap,
  Codecs,
  LoadCache,
  type Reader,
  registryClientSettings,
  serializerSettings,
} from '@naru/schema-registry/codecs';
import type { Awaitable } from '../../api/connector.ts';
import type { Converter } from '../../api/converter.ts';
import { ConnectError, DataError, RetriableError } from '../../api/errors.ts';
import type { PluginConfig } from '../../api/plugin.ts';
import { converterLosses, type LossHandler, lossSetting } from '../../data/loss.ts';
import type { Conversion } from '../../data/physical.ts';
import type { Schema, SchemaAndValue } from '../../data/schema.ts';
import { byIdentity, bySchema, problemOf } from '../../data/values.ts';
import { adapter } from './adapt.ts';
import { type Binding, describable, readPart } from './binding.ts';
import { conformer } from './conform.ts';
import type { Mapping } from './mapping.ts';
import { Registrar } from './registrar.ts';

const strictness = {
  type: 'boolean',
  default: true,
  doc: 'Has no effect, because each value is checked against the schema with which it is written.',
} as const;

export const registrySettings = {
  ...registryClientSettings,
  'schema.registry.url': { ...registryClientSettings['schema.registry.url'], required: true, refuse: urlProblem },
  ...serializerSettings,
  'subject.compatibility': {
    type: 'string',
    oneOf: ['NONE', 'BACKWARD', 'FORWARD', 'FULL', 'BACKWARD_TRANSITIVE', 'FORWARD_TRANSITIVE', 'FULL_TRANSITIVE'],
    doc: 'The level that a subject without one of its own receives when the registry refuses a schema as incompatible.',
  },
  ...lossSetting,
  'latest.compatibility.strict': strictness,
  'id.compatibility.strict': strictness,
  'ignore.default.for.nullables': {
    type: 'boolean',
    default: true,
    doc: 'Whether null is written for an optional field that has a default. Otherwise the default is written.',
  },
  'schemas.cache.config': { type: 'int', default: 1000, min: 1, doc: 'The number of converted schemas that are kept.' },
} as const;

function urlProblem(urls: readonly string[]): string | undefined {
  return problemOf(() => new SchemaRegistryClient({ 'schema.registry.url': urls }));
}

type RegistryConfig = PluginConfig<typeof registrySettings>;

export const unsupportedByAll = {
  'generalized.sum.type.support': 'unions and enums always have the representation of their own format; remove it',
  'use.latest.with.metadata': 'select the version with use.schema.id instead',
  'latest.cache.ttl.sec': 'the latest version is read when a task first needs it; restart the task to read it again',
  'context.name.strategy': 'schemas are always in the context of schema.registry.url; remove it',
  'rule.': 'the rules of data contracts are not executed; use a transform instead',
};

/** A registered schema, as Connect describes it, and the encoding of its values. */
interface Target {
  readonly schema: Schema;
  readonly encode: Conversion<Buffer>;
}

export function registryConverter<T extends SchemaType>(
  mapping: Mapping<T>,
  config: RegistryConfig,
  part: 'key' | 'value' | 'header',
  log?: ClientLogger,
  client = clientOf(config),
): Converter {
  if (part === 'header') throw new ConnectError('headers have no subject in a registry: use SimpleHeaderConverter');
  const codecs = new Codecs(client, mapping.type, mapping.options);
  const { write = (writer, native) => writer.write(native) } = mapping;
  const capacity = config['schemas.cache.config'];
  const usesStored = !config['auto.register.schemas'] && (config['use.latest.version'] || config['use.schema.id'] >= 0);
  // With a stored schema, the record's own schema matters only for the name of the subject.
  const needsText = !usesStored || !config[`${part}.subject.name.strategy`].endsWith('TopicNameStrategy');
  const onLoss = converterLosses(config['lossy.conversions'], part);
  const registrar = new Registrar({ mapping, config, part, client, codecs, log });
  const load = async (topic: string, text: string, schema: Schema | undefined): Promise<Target> => {
    const writer = usesStored
      ? await codecs.writer({ topic, part, schema: needsText ? { schema: text } : undefined }, config)
      : await registrar.writer(topic, schema, text);
    const binding = mapping.bind(writer.format, onLoss);
    return { schema: binding.schema, encode: (value) => write(writer, binding.write(value)) };
  };
  const hasNanoseconds = mapping.type === 'PROTOBUF';
  const byText = new BoundedMap<string, LoadCache<string, Target>>(capacity);
  const encoder = (schema: Schema | undefined) => {
    const text = needsText ? mapping.schemaText(schema) : '';
    const byTopic = byText.get(text) ?? byText.set(text, new LoadCache(capacity));
    const conform = schema && conformer(schema, config);
    const encodeFor = byIdentity((target: Target): Conversion<Buffer> => {
      const adapt = usesStored && schema && adapter(schema, target.schema, { ...config, onLoss, hasNanoseconds });
      return adapt ? (value) => target.encode(adapt(value)) : target.encode;
    });
    return (topic: string, given: unknown): Awaitable<Buffer> => {
      const value = conform === undefined ? given : conform(given);
      const loaded = byTopic.get(topic, () => load(topic, text, schema));
      return whenReady(loaded, (target) => encodeFor(target)(value));
    };
  };
  const encoderOf = bySchema(encoder);
  let withoutSchema: ReturnType<typeof encoder> | undefined;
  return {
    fromConnect: (topic, { schema, value }) =>
      translating(() => {
        if (value === null || value === undefined) return null;
        if (schema !== undefined) return encoderOf(schema)(topic, value);
        withoutSchema ??= encoder(undefined);
        return withoutSchema(topic, value);
      }),
    toConnect: decoder(mapping, codecs, onLoss),
  };
}

function decoder<T extends SchemaType>(
  mapping: Mapping<T>,
  codecs: Codecs<T>,
  onLoss: LossHandler,
): Converter['toConnect'] {
  const { read = (reader, bytes) => reader.read(bytes) } = mapping;
  const decoderOf = byIdentity((reader: Reader<T>) => {
    const decoding = (binding: Binding) => {
      const schema = describable(binding.schema);
      return (native: unknown): SchemaAndValue => ({ schema, value: readPart(binding, native, '') });
    };
    let decode = decoding(mapping.bind(reader.format, onLoss));
    let finer: typeof decode | undefined;
    return (bytes: Buffer): SchemaAndValue => {
      const native = read(reader, bytes);
      try {
        return decode(native);
      } catch (error) {
        if (!mapping.bindFiner) throw error;
        finer ??= decoding(mapping.bindFiner(reader.format, onLoss));
        const data = finer(native);
        // Later records keep these types, so that the columns of a target do not alternate.
        decode = finer;
        return data;
      }
    };
  });
  return (_topic, bytes) =>
    bytes === null
      ? { value: null }
      : translating(() => whenReady(codecs.reader(bytes), (reader) => decoderOf(reader)(bytes)));
}

function clientOf(config: RegistryConfig): SchemaRegistryClient {
  const own = Object.entries(config).filter(([key, value]) => key in registryClientSettings && value !== undefined);
  return new SchemaRegistryClient(Object.fromEntries(own));
}

function whenReady<T, Result>(loading: T | Promise<T>, use: (loaded: T) => Result): Result | Promise<Result> {
  return loading instanceof Promise ? loading.then(use) : use(loading);
}

function translating<T>(action: () => Awaitable<T>): Awaitable<T> {
  try {
    const result = action();
    return result instanceof Promise ? result.catch(translate) : result;
  } catch (error) {
    return translate(error);
  }
}

/** Tells the faults of a record from those of the registry, for which a record must not be skipped. */
function translate(cause: unknown): never {
  // Only the stack limits the depth of a value of a recursive type.
  if (cause instanceof SchemaError || cause instanceof RangeError) throw new DataError(cause.message, { cause });
  if (!(cause instanceof SchemaRegistryError)) throw cause;
  // An incompatible schema is not among them, because all later records have it too.
  const isRejected = cause.errorCode === 42201 || cause.errorCode === 40403;
  throw new (cause.retriable ? RetriableError : isRejected ? DataError : ConnectError)(cause.message, { cause });
}
