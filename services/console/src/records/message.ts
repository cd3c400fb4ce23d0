import type { Format, RecordView } from '../api/records.ts';
import type { ApiRequest } from '../api-route.ts';
import { maySee } from '../applications/subjects.ts';
import type { BrokerView } from '../broker-view.ts';
import { type Decoded, decode, decodedBytesMax, type SchemaReader, tooLarge } from '../formats/decode.ts';
import { type Registry, SchemaLookup } from '../formats/registry.ts';

/** A record of a log. Its bytes are borrowed, so they must be copied before the next fetch. */
export interface LogRecord extends Pick<RecordView, 'partition' | 'offset' | 'timestampMs' | 'error'> {
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly (readonly [name: string, value: Buffer | null])[];
  readonly transaction?: RecordView['transaction'];
}

export type Part = 'key' | 'value';
export type PartFormats = Readonly<Record<Part, Format>>;

/** A record with its decoded key and value. */
export interface Message extends Readonly<Record<Part, Decoded | null>> {
  readonly record: LogRecord;
}

/** Decodes the records of one request. */
export class MessageDecoder {
  readonly formats: PartFormats;
  readonly #view: BrokerView;
  readonly #topic: string;
  readonly #schemas: Readonly<Record<Part, SchemaLookup>>;

  constructor({ view, topic, user }: ApiRequest, registry: Registry, formats: PartFormats) {
    this.formats = formats;
    this.#view = view;
    this.#topic = topic;
    const isVisible = user.may('describe-configs', 'cluster') ? undefined : (subject: string) => maySee(user, subject);
    this.#schemas = { key: new SchemaLookup(registry, isVisible), value: new SchemaLookup(registry, isVisible) };
  }

  /** Returns a promise only while a schema is being loaded. Never fails. */
  decode(record: LogRecord): Message | Promise<Message> {
    const internal = this.#topic.startsWith('__') ? this.#internal(record) : undefined;
    if (internal !== undefined) return internal;
    const [key, value] = [this.#schemaOf(record, 'key'), this.#schemaOf(record, 'value')];
    if (key instanceof Promise || value instanceof Promise) {
      return Promise.all([key, value]).then((schemas) => this.#message(record, ...schemas));
    }
    return this.#message(record, key, value);
  }

  #message(record: LogRecord, keySchema?: SchemaReader, valueSchema?: SchemaReader): Message {
    return {
      record,
      key: record.key && decode(record.key, this.formats.key, true, keySchema),
      value: record.value && decode(record.value, this.formats.value, false, valueSchema),
    };
  }

  #schemaOf(record: LogRecord, part: Part): ReturnType<SchemaLookup['reader']> {
    const [bytes, format] = [record[part], this.formats[part]];
    if (bytes === null || !(format === 'auto' || format === 'schema' || format.includes('window'))) return undefined;
    const wanted = part === 'key' ? '__key_schema_id' : '__value_schema_id';
    return this.#schemas[part].reader(bytes, record.headers.findLast(([name]) => name === wanted)?.[1] ?? undefined);
  }

  #internal(record: LogRecord): Message | undefined {
    const guessed = (key: Decoded, value: Decoded): Message => {
      const chosen = this.#message(record);
      return {
        record,
        key: this.formats.key === 'auto' ? key : chosen.key,
        value: this.formats.value === 'auto' ? record.value && value : chosen.value,
      };
    };
    try {
      const isTooLarge = (record.value?.length ?? 0) > decodedBytesMax;
      const found =
        record.key && this.#view.decodeInternalRecord(this.#topic, record.key, isTooLarge ? null : record.value);
      if (!found) return undefined;
      const { value, ...key } = found;
      const of = (part: unknown): Decoded => ({ kind: 'value', format: 'Internal', value: part });
      return guessed(of(key), isTooLarge ? { kind: 'binary', problem: tooLarge } : of(value));
    } catch (error) {
      const failed = { kind: 'binary', problem: (error as Error).message } as const;
      return guessed(failed, failed);
    }
  }
}
