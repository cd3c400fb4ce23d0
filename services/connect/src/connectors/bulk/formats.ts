import { promisify } from 'node:util';
import { gzip } from 'node:zlib';
import type { Awaitable } from '../../api/connector.ts';
import { DataError } from '../../api/errors.ts';
import type { SinkRecord } from '../../api/record.ts';
import { jsonText } from '../../data/json.ts';
import { lossHandler } from '../../data/loss.ts';
import { readable, readableForm } from '../../data/readable.ts';
import type { Schema } from '../../data/schema.ts';
import { bySchema, mismatch } from '../../data/values.ts';
import type { ColumnTypes } from './column-types.ts';
import type { Encoder } from './encoder.ts';
import { Schemas } from './schemas.ts';
import { type RollingConfig, shortName } from './settings.ts';
import { timeUnits } from './time-units.ts';

/** An encoded value. The rows of a file have the same encoder. */
export interface Row {
  readonly encoder: Encoder;
  readonly data: unknown;
  /** Undefined for the formats that write lines. */
  readonly schema?: Schema;
}

/** Returns a row or an error for each record. */
export type Format = (records: readonly SinkRecord[]) => Awaitable<(Row | DataError)[]>;

const newline = Buffer.from('\n');

/** Whether a schema has a type whose values are bare numbers or bytes, such as Debezium's dates. */
export const hasRawTypes: (schema: Schema) => boolean = bySchema((schema) => {
  const { name, fields = [], items, keys, values } = schema;
  if (readableForm(schema) !== undefined) return !name?.startsWith('org.apache.');
  return [items, keys, values, ...fields.map((field) => field.schema)].some((part) => part && hasRawTypes(part));
});

/** Whether the files have such values as text or as decimal numbers. JSON has no schema that would explain them. */
export function isReadable(config: RollingConfig): boolean {
  return shortName(config['format.class']) === 'json' && config['lossy.conversions'] !== 'allow';
}

/** `isGzipped` applies to the formats that write lines. */
export async function loadFormat(config: RollingConfig, isGzipped: boolean, columns?: ColumnTypes): Promise<Format> {
  const name = shortName(config['format.class']);
  const onLoss = lossHandler(config['lossy.conversions']);
  const schemas = new Schemas({
    columns,
    onLoss,
    hasEmptyStructs: name === 'avro',
    doubleFields: config['double.fields'],
  });
  const formatOf = (create: (schema: Schema) => Promise<Encoder>): Format => withSchemas(create, schemas, columns);
  if (name === 'avro') return formatOf(await (await import('./avro.ts')).avroFiles(config['avro.codec']));
  if (name === 'parquet')
    return formatOf(await (await import('./parquet.ts')).parquetFiles(config['parquet.codec'], onLoss));
  const encoder: Encoder<Buffer> = {
    extension: `.${{ string: 'txt', bytearray: 'bin' }[name] ?? name}${isGzipped ? '.gz' : ''}`,
    row(value) {
      if (name === 'json') return Buffer.from(`${jsonText(value)}\n`);
      if (typeof value === 'string') return Buffer.from(`${value}\n`);
      if (value instanceof Uint8Array) return Buffer.concat([value, newline]);
      throw mismatch('', 'text from StringConverter or bytes from ByteArrayConverter', value);
    },
    file: (rows) => (isGzipped ? promisify(gzip)(Buffer.concat(rows)) : Buffer.concat(rows)),
  };
  const explains = isReadable(config);
  const formOf = ({ value, valueSchema }: SinkRecord): unknown =>
    explains && valueSchema && hasRawTypes(valueSchema) ? readable(value, valueSchema) : value;
  return (records) => records.map((record) => attempt(() => ({ encoder, data: encoder.row(formOf(record)) })));
}

/** Returns a format whose files have one schema each. */
function withSchemas(create: (schema: Schema) => Promise<Encoder>, schemas: Schemas, columns?: ColumnTypes): Format {
  const [encoderOf, withUnits] = [bySchema(create), timeUnits(columns)];
  const encode = async (value: unknown, schema: Schema | DataError): Promise<Row | DataError> => {
    if (schema instanceof DataError) return schema;
    const encoder = await encoderOf(schema).catch(dataError);
    return encoder instanceof DataError ? encoder : attempt(() => ({ encoder, data: encoder.row(value), schema }));
  };

  return async (records) => {
    const described = records.map((given) => {
      const record = attempt(() => withUnits(given));
      if (record instanceof DataError) return { record: given, shared: record };
      return { record, shared: attempt(() => schemas.of(record)) };
    });
    const rows: (Row | DataError)[] = [];
    for (const { record, shared } of described) {
      let row = await encode(record.value, shared instanceof DataError ? shared : shared.schema);
      if (row instanceof DataError && row !== shared && record.valueSchema === undefined) {
        // Another record may have widened the schema to one that the format cannot express.
        schemas.forgetInferred(record);
        row = await encode(
          record.value,
          attempt(() => schemas.infer(record)),
        );
      }
      rows.push(row);
    }
    return rows;
  };
}

function dataError(error: unknown): DataError {
  if (error instanceof DataError) return error;
  throw error;
}

function attempt<T>(action: () => T): T | DataError {
  try {
    return action();
  } catch (error) {
    return dataError(error);
  }
}
