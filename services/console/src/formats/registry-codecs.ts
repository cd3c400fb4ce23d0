import { runInNewContext } from 'node:vm';
import { type Schema, SchemaError, SchemaRegistryClient, SchemaRegistryError } from '@naru/schema-registry';
import { BoundedMap, Codecs, type Formats, type Reader, readFrame } from '@naru/schema-registry/codecs';
import type { SchemaReader } from './decode.ts';
import { readableAvro } from './readable-avro.ts';

type SchemaType = keyof Formats;

const names = { AVRO: 'Avro', PROTOBUF: 'Protobuf', JSON: 'JSON Schema' };
/** A schema is compiled on the broker's event loop. */
const schemaLengthMax = 256 * 1_024;
/** Values that are read are not validated, because the patterns of a JSON schema can take exponential time. */
const limits = { validate: false, valuesMax: 300_000, replacesInvalidText: true };
const writeMs = 500;

/** A user who may see only some subjects. A producer can put the id of any schema into a record. */
export interface Viewer {
  maySee(subject: string): boolean;
  /** The ids that have been permitted during this request. */
  readonly ids: Set<number | string>;
}

/** Reads and writes data with the schemas of a registry. This module and its libraries are loaded on demand. */
export class RegistryCodecs {
  readonly client: SchemaRegistryClient;
  /** Returns a client with an empty cache. A subject that is deleted and created again reuses its versions. */
  readonly uncached: () => SchemaRegistryClient;
  readonly #codecs = new Map<SchemaType, Codecs<SchemaType>>();
  readonly #byId: BoundedMap<number | string, SchemaType>;
  readonly #readers = new WeakMap<object, SchemaReader>();

  constructor(config: Readonly<Record<string, unknown>>) {
    this.uncached = () => new SchemaRegistryClient(config);
    this.client = this.uncached();
    this.#byId = new BoundedMap(this.client.cacheCapacity);
  }

  /** Whether the registry is known to have a usable schema with this id. */
  knows(id: number): boolean {
    return this.#byId.get(id) !== undefined;
  }

  /** Returns a promise only if the schema is not cached. */
  reader(bytes: Buffer, header: Buffer | undefined, viewer?: Viewer): SchemaReader | Promise<SchemaReader> {
    const { id } = readFrame(header ?? bytes, false, header !== undefined);
    if (viewer?.ids.has(id) === false) return this.#permit(id, viewer).then(() => this.reader(bytes, header));
    const type = this.#byId.get(id);
    if (type === undefined) return this.#load(id).then(() => this.reader(bytes, header));
    const reader = this.#codecs.get(type)!.reader(bytes, header);
    return reader instanceof Promise ? reader.then((one) => this.#adapt(one, type)) : this.#adapt(reader, type);
  }

  /** Encodes a value with the latest schema of the topic's subject. */
  async write(topic: string, part: 'key' | 'value', value: unknown): Promise<Buffer> {
    const latest = await this.client.version(`${topic}-${part}`);
    const codecs = new Codecs(this.client, await this.#typeOf(latest, latest.id));
    const writer = await codecs.writer({ topic, part }, { 'use.schema.id': latest.id });
    try {
      // The time limit interrupts the patterns of a JSON schema. The script is this constant text.
      return runInNewContext('write()', { write: () => writer.write(value) }, { timeout: writeMs });
    } catch (error) {
      if (error instanceof SchemaError) throw error;
      throw new SchemaError(
        `checking the ${part} against the schema ${latest.id} took more than ${writeMs} ms: use a producer`,
      );
    }
  }

  async #permit(id: number | string, { maySee, ids }: Viewer): Promise<void> {
    const subjects = await this.client.subjectsOf(id).catch(ifUnknown(id));
    if (!subjects.some(maySee)) throw new SchemaError(`the schema ${id} belongs to no topic that you may read`);
    ids.add(id);
  }

  async #load(id: number | string): Promise<void> {
    const schema = await this.client.schema(id).catch(ifUnknown(id));
    const type = await this.#typeOf(schema, id);
    if (!this.#codecs.has(type)) this.#codecs.set(type, new Codecs(this.client, type, { ...limits, wrapUnions: true }));
    this.#byId.set(id, type);
  }

  async #typeOf(schema: Schema, id: number | string): Promise<SchemaType> {
    const texts = [schema.schema, ...(await this.client.dependencies(schema)).values()];
    if (texts.reduce((sum, { length }) => sum + length, 0) <= schemaLengthMax) return schema.schemaType ?? 'AVRO';
    throw new SchemaError(`the schema ${id} exceeds the console's limit of ${schemaLengthMax / 1_024} KiB`);
  }

  #adapt(reader: Reader<SchemaType>, type: SchemaType): SchemaReader {
    const known = this.#readers.get(reader);
    if (known !== undefined) return known;
    const { id, format, read } = reader;
    const label = `${names[type]}, schema ${id}`;
    const adapted: SchemaReader = (bytes) => ({
      kind: 'value',
      format: label,
      value: 'resolve' in format ? readableAvro(format.type, read(bytes)) : read(bytes),
    });
    this.#readers.set(reader, adapted);
    return adapted;
  }
}

function ifUnknown(id: number | string): (error: unknown) => never {
  return (error) => {
    const isUnknown = error instanceof SchemaRegistryError && error.errorCode === 40403;
    throw isUnknown ? new SchemaError(`the registry has no schema ${id}`) : error;
  };
}
