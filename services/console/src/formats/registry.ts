import { HttpError } from '@naru/http';
import type { ServiceSettings } from '../service-settings.ts';
import type { SchemaReader } from './decode.ts';
import type { RegistryCodecs, Viewer } from './registry-codecs.ts';

/** The console's connection to the schema registry. It does not authorize its callers. */
export class Registry {
  readonly #settings: ServiceSettings;
  /** Undefined until the first use. */
  codecs: RegistryCodecs | undefined;

  constructor(settings: ServiceSettings) {
    this.#settings = settings;
  }

  get isConfigured(): boolean {
    return this.#settings.urls.length > 0;
  }

  async load(): Promise<RegistryCodecs> {
    if (!this.isConfigured) throw new HttpError(404, 'there is no schema registry: set console.schema.registry.url');
    const { RegistryCodecs } = await import('./registry-codecs.ts');
    const { urls, userInfo, token, truststore } = this.#settings;
    this.codecs ??= new RegistryCodecs({
      'schema.registry.url': urls,
      'basic.auth.user.info': userInfo,
      'bearer.auth.token': token,
      'schema.registry.ssl.truststore.location': truststore,
      'http.read.timeout.ms': 5_000,
      'max.retries': 0,
      'max.schemas.per.subject': 200,
    });
    return this.codecs;
  }

  /** Converts the errors of the registry and of schemas to responses. */
  async use<Result>(action: (codecs: RegistryCodecs) => Promise<Result>): Promise<Result> {
    try {
      return await action(await this.load());
    } catch (error) {
      if (error instanceof HttpError) throw error;
      const { name, status, errorCode } = error as Error & { status?: number; errorCode?: number };
      // The registry's message names the other schema, which the user may not be permitted to see.
      if (errorCode === 42206) throw new HttpError(400, 'another schema refers to this one, and must be deleted first');
      // The user's schema is at fault, so the address of the registry is of no interest.
      if (status === 409 || status === 422) throw new HttpError(400, messageOf(error).replace(/^.*? status \d+: /, ''));
      const isOfService = name === 'SchemaRegistryError' || name === 'ConfigError';
      throw new HttpError(status === 404 ? 404 : isOfService ? 502 : 400, messageOf(error));
    }
  }
}

/** The errors of the client name its own settings. */
function messageOf(error: unknown): string {
  return (error as Error).message
    .replace("'basic.auth.user.info' or the bearer token", "'console.schema.registry.credentials'")
    .replace("'schema.registry.url'", "'console.schema.registry.url'");
}

/** Binary data can begin with any number, and a search must not send a request for each of them. */
const failuresMax = 20;

/** Finds the schemas of the keys, or of the values, that one request reads. */
export class SchemaLookup {
  readonly #registry: Registry;
  readonly #viewer: Viewer | undefined;
  readonly #failures = new Map<string, SchemaReader>();
  /** Set when further lookups are pointless. */
  #refusal: SchemaReader | undefined;

  /** `maySee` is undefined if the user may see all subjects. */
  constructor(registry: Registry, maySee: ((subject: string) => boolean) | undefined) {
    this.#viewer = maySee && { maySee, ids: new Set() };
    this.#registry = registry;
  }

  /** Returns undefined if the data has no schema id. After a failure, the reader reports the reason. */
  reader(bytes: Buffer, header: Buffer | undefined): SchemaReader | undefined | Promise<SchemaReader> {
    const id = bytes[0] === 0 && bytes.length >= 5 ? bytes.readInt32BE(1) : 0;
    if (header === undefined && id <= 0) return undefined;
    const { codecs, isConfigured } = this.#registry;
    if (!isConfigured) {
      return failing(
        `the data appears to use ${header ? 'a schema' : `schema ${id}`}: set console.schema.registry.url`,
      );
    }
    // The bytes after a known id may select a Protobuf message, which can fail independently of the others.
    const key = (): string => header?.toString('hex', 0, 32) ?? bytes.toString('hex', 0, codecs?.knows(id) ? 7 : 5);
    if (this.#failures.size > 0) {
      const failed = this.#failures.get(key()) ?? (codecs?.knows(id) ? undefined : this.#refusal);
      if (failed !== undefined) return failed;
    }
    try {
      const reader =
        codecs?.reader(bytes, header, this.#viewer) ??
        this.#registry.load().then((one) => one.reader(bytes, header, this.#viewer));
      return reader instanceof Promise ? reader.catch((error) => this.#fail(key(), error)) : reader;
    } catch (error) {
      return failing(messageOf(error));
    }
  }

  #fail(key: string, error: unknown): SchemaReader {
    const reader = failing(messageOf(error));
    this.#failures.set(key, reader);
    if ((error as Error).name !== 'SchemaError') this.#refusal = reader;
    else if (this.#failures.size >= failuresMax) {
      this.#refusal = failing(`the schema was not looked up, because ${failuresMax} other schema ids were invalid`);
    }
    return reader;
  }
}

function failing(problem: string): SchemaReader {
  return () => ({ kind: 'binary', problem });
}
