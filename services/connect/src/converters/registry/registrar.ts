import type { ClientLogger } from '@naru/client';
import {
  type CompatibilityLevel,
  type SchemaRegistryClient,
  SchemaRegistryError,
  type SchemaType,
} from '@naru/schema-registry';
import {
  type Codecs,
  type Formats,
  LoadCache,
  type SerializerConfig,
  subjectOf,
  type Writer,
} from '@naru/schema-registry/codecs';
import { ConnectError } from '../../api/errors.ts';
import type { Schema } from '../../data/schema.ts';
import type { Mapping, Version } from './mapping.ts';
import { widenedLike } from './widen.ts';

export interface RegistrarScope<T extends SchemaType> {
  readonly mapping: Mapping<T>;
  readonly config: SerializerConfig & { readonly 'subject.compatibility'?: CompatibilityLevel | undefined };
  readonly part: 'key' | 'value';
  readonly client: SchemaRegistryClient;
  readonly codecs: Codecs<T>;
  readonly log: ClientLogger | undefined;
}

const lookUpOnly = { 'auto.register.schemas': false, 'use.latest.version': false, 'use.schema.id': -1 };
const [notFound, conflict] = [404, 409];

/** Finds or registers the version of a subject with which the records of a schema are written. */
export class Registrar<T extends SchemaType> {
  readonly #scope: RegistrarScope<T>;
  readonly #formats: LoadCache<number, Formats[T]>;

  constructor(scope: RegistrarScope<T>) {
    this.#scope = scope;
    this.#formats = new LoadCache(scope.client.cacheCapacity);
  }

  /** `text` is what the mapping derives from the schema alone. */
  async writer(topic: string, schema: Schema | undefined, text: string): Promise<Writer<T>> {
    const { mapping, config, part, codecs } = this.#scope;
    const writerOf = (one: string, settings = {}): Promise<Writer<T>> =>
      codecs.writer({ topic, part, schema: { schema: one } }, { ...config, ...settings });
    // A key keeps its registered schema, because another id would move it to another partition.
    const keepsPlain = part === 'key' || !config['auto.register.schemas'];
    const plain = (keepsPlain && mapping.plainText?.(schema)) || text;
    for (const one of mapping.nextText ? new Set([plain, text]) : []) {
      const known = await writerOf(one, lookUpOnly).catch(unless(notFound));
      if (known) return known;
    }
    const { name } = await codecs.compile({ schemaType: mapping.type, schema: text });
    const subject = subjectOf({ topic, part }, name, config);
    const first = mapping.nextText ? undefined : await writerOf(text).catch(unless(conflict));
    if (first) return first;
    const next = schema === undefined ? text : await this.#nextText(subject, schema, text);
    return this.#permitting(subject, () => writerOf(next));
  }

  async #nextText(subject: string, schema: Schema, text: string): Promise<string> {
    const { mapping, client, codecs } = this.#scope;
    // The topic may still have records of a deleted version.
    const numbers = (await client.versions(subject, { deleted: true }).catch(unless(notFound))) ?? [];
    const versions: Version<T>[] = [];
    for (const number of mapping.nextText ? numbers : numbers.slice(-1)) {
      const stored = await client.version(subject, number);
      if ((stored.schemaType ?? 'AVRO') !== mapping.type) continue;
      versions.unshift({
        text: stored.schema,
        format: await this.#formats.get(stored.id, () => codecs.compile(stored)),
      });
    }
    const widened = widenedLike(schema, versions[0] && mapping.bind(versions[0].format, () => {}).schema);
    // A type that the registry accepts is kept, because sinks create their columns from it.
    const isKept =
      mapping.schemaText(widened) === text ||
      (await client.testCompatibility(subject, { schemaType: mapping.type, schema: text })).isCompatible;
    const chosen = isKept ? schema : widened;
    return mapping.nextText?.(chosen, versions) ?? mapping.schemaText(chosen);
  }

  /** Applies `subject.compatibility` if the registry refuses the schema. */
  async #permitting(subject: string, register: () => Promise<Writer<T>>): Promise<Writer<T>> {
    const { config, part, client, log } = this.#scope;
    const level = config['subject.compatibility'];
    try {
      return await register();
    } catch (cause) {
      unless(conflict)(cause);
      const refusal = (fix: string): ConnectError =>
        new ConnectError(`${(cause as Error).message}. If all consumers can follow this change, ${fix}`, { cause });
      const manually = `send {"compatibility":"NONE"} with PUT to /config/${subject} of the registry`;
      const own = await client.compatibility(subject, { defaultToGlobal: false }).catch(unless(notFound));
      if (own === undefined) {
        if (level === undefined) throw refusal(`\`set ${part}.converter.subject.compatibility=NONE\``);
        await client.setCompatibility(level, subject).catch((error: SchemaRegistryError) => {
          throw error.retriable ? error : refusal(`${manually}. The converter was refused: ${error.message}`);
        });
        log?.warn(
          { subject, reason: (cause as Error).message },
          `the subject ${subject} now has the compatibility ${level}: update the consumers that have its earlier schema`,
        );
      }
      // Another task may have set the level just now.
      const writer = await register().catch(unless(conflict));
      if (writer) return writer;
      throw refusal(`${manually}, because the subject has the level ${own ?? level} of its own`);
    }
  }
}

/** Returns a handler that throws every error except the registry's response with this status. */
function unless(status: number): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof SchemaRegistryError) || error.status !== status) throw error;
  };
}
