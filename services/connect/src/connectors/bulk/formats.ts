import { isDeepStrictEqual, promisify } from 'node:util';
import { gzip } from 'node:zlib';
import type { Awaitable } from '../../api/connector.ts';
import { DataError } from '../../api/errors.ts';
import type { SinkRecord } from '../../api/record.ts';
import { inferSchema } from '../../data/infer.ts';
import { jsonText } from '../../data/json.ts';
import type { Schema } from '../../data/schema.ts';
import { bySchema, mismatch } from '../../data/values.ts';
import type { Encoder } from './encoder.ts';
import { type RollingConfig, shortName } from './settings.ts';

/** An encoded value. The rows of a file have the same encoder. */
export interface Row {
  readonly encoder: Encoder;
  readonly data: unknown;
}

/** Returns a row or an error for each record. */
export type Format = (records: readonly SinkRecord[]) => Awaitable<(Row | DataError)[]>;

const newline = Buffer.from('\n');

/** `isGzipped` applies to the formats that write lines. */
export async function loadFormat(config: RollingConfig, isGzipped: boolean): Promise<Format> {
  const name = shortName(config['format.class']);
  if (name === 'avro') return withSchemas(await (await import('./avro.ts')).avroFiles(config['avro.codec']));
  if (name === 'parquet')
    return withSchemas(await (await import('./parquet.ts')).parquetFiles(config['parquet.codec']));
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
  return (records) => records.map(({ value }) => attempt(() => ({ encoder, data: encoder.row(value) })));
}

/** Returns a format whose files have one schema each. The schema of values that have none is inferred. */
function withSchemas(create: (schema: Schema) => Promise<Encoder>): Format {
  const encoderOf = bySchema(create);
  const inferred = new Map<string, { schema: Schema }>();
  const declared = new Map<string, { schema: Schema }>();

  /** Consecutive values share the result, which later values widen. They thus fit into one file. */
  const describe = ({ origin: { topic }, value, valueSchema }: SinkRecord): { schema: Schema } => {
    const known = valueSchema === undefined ? inferred : declared;
    const shared = known.get(topic);
    if (shared !== undefined && valueSchema === undefined) {
      const schema = attempt(() => inferSchema(value, shared.schema));
      if (!(schema instanceof DataError)) return Object.assign(shared, { schema });
    } else if (shared !== undefined && isDeepStrictEqual(shared.schema, valueSchema)) return shared;
    const next = { schema: valueSchema ?? inferSchema(value) };
    known.set(topic, next);
    return next;
  };
  const encode = async (value: unknown, schema?: Schema): Promise<Row> => {
    const encoder = await encoderOf(schema ?? inferSchema(value));
    return { encoder, data: encoder.row(value) };
  };

  return async (records) => {
    const described = records.map((record) => ({ record, shared: attempt(() => describe(record)) }));
    const rows: (Row | DataError)[] = [];
    for (const { record, shared } of described) {
      let row = shared instanceof DataError ? shared : await encode(record.value, shared.schema).catch(dataError);
      if (row instanceof DataError && record.valueSchema === undefined) {
        // Another record may have widened the schema to one that the format cannot express.
        inferred.delete(record.origin.topic);
        row = await encode(record.value).catch(dataError);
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
