import { defineConfig } from '@naru/config';
import { SchemaError } from '../errors.ts';
import {
  type CompatibilityLevel,
  type Dependencies,
  type Schema,
  type SubjectVersion,
  schemaLimits,
} from '../schema.ts';
import { LoadCache } from './cache.ts';
import { registryClientSettings } from './settings.ts';
import { Transport } from './transport.ts';

/** Settings with dots, such as `schema.registry.url`, or in camelCase, such as `schemaRegistryUrl`. */
export type SchemaRegistryConfig = Readonly<Record<string, unknown>>;

/** Options of requests that contain a schema. */
export interface SchemaOptions {
  /** Whether differences without meaning, such as the order of properties, are ignored. */
  readonly normalize?: boolean | undefined;
}

/** The result of a compatibility test. */
export interface Compatibility {
  readonly isCompatible: boolean;
  /** Describes each incompatible change. */
  readonly messages: readonly string[];
}

/**
 * A client of Confluent's REST API. Its methods throw `SchemaRegistryError`. Results that cannot change are cached.
 * The client keeps no connection open, so it need not be closed.
 */
export class SchemaRegistryClient {
  /** The maximum number of entries in each cache. */
  readonly cacheCapacity: number;
  readonly #transport: Transport;
  readonly #cache: LoadCache<string, unknown>;

  /** Accepts the URL of the registry, or settings. Throws if a setting is invalid. */
  constructor(config: string | SchemaRegistryConfig) {
    const input = typeof config === 'string' ? { 'schema.registry.url': config } : config;
    const values = defineConfig(registryClientSettings).parse(input);
    this.cacheCapacity = values['max.schemas.per.subject'];
    this.#transport = new Transport(values);
    this.#cache = new LoadCache(this.cacheCapacity);
  }

  /** Adds the schema to the subject unless the subject has it already, and returns the id of the schema. */
  async register(subject: string, schema: Schema, { normalize = false }: SchemaOptions = {}): Promise<number> {
    const path = `${subjectPath(subject)}/versions?normalize=${normalize}`;
    return (await this.#cached<{ id: number }>('POST', path, bodyOf(schema))).id;
  }

  /** Returns the version of the subject that has this schema. */
  lookup(subject: string, schema: Schema, { normalize = false }: SchemaOptions = {}): Promise<SubjectVersion> {
    return this.#cached('POST', `${subjectPath(subject)}?normalize=${normalize}`, bodyOf(schema));
  }

  /** Returns the schema with an id, or with a GUID. */
  schema(id: number | string): Promise<Schema> {
    return this.#cached('GET', `/schemas/${typeof id === 'number' ? 'ids' : 'guids'}/${encodeURIComponent(id)}`);
  }

  /** Returns a version of the subject. A version that is given by its number may be soft-deleted. */
  version(subject: string, version: number | 'latest' = 'latest'): Promise<SubjectVersion> {
    const path = `${subjectPath(subject)}/versions/${version}`;
    const isLatest = version === 'latest' || version === -1;
    return isLatest ? this.#transport.request('GET', path) : this.#cached('GET', `${path}?deleted=true`);
  }

  /** Returns the numbers of the subject's versions in ascending order, with `deleted` also the soft-deleted ones. */
  versions(subject: string, options: { deleted?: boolean } = {}): Promise<number[]> {
    return this.#transport.request('GET', `${subjectPath(subject)}/versions?deleted=${options.deleted ?? false}`);
  }

  /** Returns the names of all subjects. */
  subjects(): Promise<string[]> {
    return this.#transport.request('GET', '/subjects');
  }

  /** Returns the subjects that have the schema with an id or a GUID, including the soft-deleted ones. */
  async subjectsOf(id: number | string): Promise<string[]> {
    if (typeof id === 'number') return this.#transport.request('GET', `/schemas/ids/${id}/subjects?deleted=true`);
    const ids = await this.#transport.request<{ id: number }[]>('GET', `/schemas/guids/${encodeURIComponent(id)}/ids`);
    return (await Promise.all(ids.map((one) => this.subjectsOf(one.id)))).flat();
  }

  /** Returns the ids of the schemas that refer to a version, with `deleted` also those of soft-deleted ones. */
  referencedBy(subject: string, version: number, options: { deleted?: boolean } = {}): Promise<number[]> {
    const path = `${subjectPath(subject)}/versions/${version}/referencedby?deleted=${options.deleted ?? false}`;
    return this.#transport.request('GET', path);
  }

  /** Returns the texts of the schemas that this schema refers to, directly or indirectly. */
  async dependencies(schema: Schema): Promise<Dependencies> {
    const texts = new Map<string, string>();
    const seen = new Set<string>();
    const visit = async ({ references }: Schema): Promise<void> => {
      for (const { name, subject, version } of references ?? []) {
        if (seen.has(name)) continue;
        if (seen.add(name).size > schemaLimits.references) {
          throw new SchemaError(`the schema has more than ${schemaLimits.references} references`);
        }
        const referenced = await this.version(subject, version);
        await visit(referenced);
        texts.set(name, referenced.schema);
      }
    };
    await visit(schema);
    return texts;
  }

  /** Tests whether the subject's compatibility level permits the schema as the next version. */
  async testCompatibility(subject: string, schema: Schema): Promise<Compatibility> {
    const path = `/compatibility${subjectPath(subject)}/versions?verbose=true`;
    type Response = { is_compatible: boolean; messages?: string[] };
    const response = await this.#transport.request<Response>('POST', path, bodyOf(schema));
    return { isCompatible: response.is_compatible, messages: response.messages ?? [] };
  }

  /**
   * Returns the compatibility level that applies to a subject, or the global level. With `defaultToGlobal: false`, it
   * fails with the status 404 unless the subject has a level of its own.
   */
  async compatibility(subject?: string, options: { defaultToGlobal?: boolean } = {}): Promise<CompatibilityLevel> {
    type Response = { compatibilityLevel: CompatibilityLevel };
    const path = `${configPath(subject)}?defaultToGlobal=${options.defaultToGlobal ?? true}`;
    return (await this.#transport.request<Response>('GET', path)).compatibilityLevel;
  }

  /** Sets the compatibility level of a subject, or the global level. */
  async setCompatibility(level: CompatibilityLevel, subject?: string): Promise<void> {
    await this.#transport.request('PUT', configPath(subject), { compatibility: level });
  }

  /** Deletes one version, or all versions of the subject. Only what is soft-deleted can be deleted permanently. */
  async delete(subject: string, options: { version?: number; permanent?: boolean } = {}): Promise<void> {
    const { version, permanent = false } = options;
    const path = subjectPath(subject) + (version === undefined ? '' : `/versions/${version}`);
    await this.#transport.request('DELETE', `${path}?permanent=${permanent}`);
    this.#cache.clear();
  }

  async #cached<T>(method: string, path: string, body?: object): Promise<T> {
    const key = `${path} ${JSON.stringify(body)}`;
    return (await this.#cache.get(key, () => this.#transport.request(method, path, body))) as T;
  }
}

function subjectPath(subject: string): string {
  return `/subjects/${segmentOf(subject)}`;
}

function configPath(subject: string | undefined): string {
  return subject === undefined ? '/config' : `/config/${segmentOf(subject)}`;
}

function segmentOf(subject: string): string {
  // A URL cannot express these names: the request would address another resource.
  if (/^\.{0,2}$/.test(subject)) throw new SchemaError(`'${subject}' is not a valid name of a subject`);
  return encodeURIComponent(subject);
}

/** A `SubjectVersion` is a schema too, but its id and version must not become part of a request. */
function bodyOf({ schemaType, schema, references, metadata, ruleSet }: Schema): Schema {
  return { schemaType, schema, references, metadata, ruleSet };
}
