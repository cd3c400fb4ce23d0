import type { ConsumerRecord } from '@naru/client';
import type { SchemaType } from '@naru/schema-registry';
import { CommandError } from '../command.ts';
import { UsageError } from '../flags.ts';
import { isTrue } from './line-parser.ts';
import { type Formatted, recordFormat, registryFormatters } from './record-format.ts';

/** Like `RecordFormat`, for a format that may have to fetch a schema. */
export type AsyncRecordFormat = (record: ConsumerRecord) => Formatted | Promise<Formatted>;

/** Returns the format of any formatter. Those of Confluent print keys and values as JSON. */
export async function loadFormat(
  given: Readonly<Record<string, string>>,
  formatter?: string,
): Promise<AsyncRecordFormat> {
  const type = registryFormatters.get(formatter?.split('.').at(-1) ?? '');
  return type === undefined ? recordFormat(given, formatter) : registryFormat(given, type);
}

async function registryFormat(given: Readonly<Record<string, string>>, type: SchemaType): Promise<AsyncRecordFormat> {
  const { SchemaRegistryClient, SchemaRegistryError } = await import('@naru/schema-registry');
  const { Codecs, registryClientSettings, schemaHeader } = await import('@naru/schema-registry/codecs');
  if (given['schema.registry.url'] === undefined) {
    throw new UsageError('this formatter needs a registry: add --property schema.registry.url=http://localhost:8081');
  }
  const { 'print.schema.ids': printsIds = 'false', 'schema.id.separator': separator = '\t', ...rest } = given;
  const select = (ofClient: boolean): Record<string, string> =>
    Object.fromEntries(Object.entries(rest).filter(([key]) => Object.hasOwn(registryClientSettings, key) === ofClient));
  const codecs = new Codecs(new SchemaRegistryClient(select(true)), type, {
    wrapUnions: true,
    validate: false,
    replacesInvalidText: true,
  });
  const line = recordFormat(select(false));
  const parts = (['key', 'value'] as const).filter(
    (part) => isTrue(given[`print.${part}`] ?? String(part === 'value')) && !given[`${part}.deserializer`],
  );
  return async (record) => {
    for (const part of parts) {
      const bytes = record[part];
      if (bytes === null) continue;
      try {
        const { id, format, read } = await codecs.reader(bytes, schemaHeader({ part, headers: record.headers }));
        const text = format.toJson(read(bytes)) + (isTrue(printsIds) ? separator + id : '');
        Object.assign(record, { [part]: Buffer.from(text) });
      } catch (cause) {
        // The record may be valid, so --skip-message-on-error must not skip it.
        if (cause instanceof SchemaRegistryError) throw new CommandError(cause.message, { cause });
        const fix = part === 'key' ? '; for keys without a schema, add --key-deserializer string' : '';
        throw new Error((cause as Error).message + fix, { cause });
      }
    }
    return line(record);
  };
}
