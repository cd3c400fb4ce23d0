// The parts of Debezium's change event that are the same for all tables.
import type { Field, Schema } from '../../data/schema.ts';
import type { Fields } from '../../data/values.ts';
import type { Change, Relation } from './pgoutput.ts';
import type { Config } from './settings.ts';

/** The transaction or the snapshot that a change belongs to. */
export interface Origin {
  readonly timeUs: number;
  readonly xid: number | null;
  readonly snapshot: 'true' | 'last' | 'incremental' | 'false';
  /** The start of the commit record, which orders transactions. */
  readonly commitLsn: number | null;
}

const string: Schema = { type: 'string' };
const long: Schema = { type: 'int64' };
const optionalString: Schema = { ...string, optional: true };
const optionalLong: Schema = { ...long, optional: true };

function struct(name: string, version: number, schemas: Readonly<Record<string, Schema>>): Schema {
  const fields = Object.entries(schemas).map(([field, schema]): Field => ({ name: field, schema }));
  return { type: 'struct', name, version, fields };
}

const source = struct('io.debezium.connector.postgresql.Source', 1, {
  version: string,
  connector: string,
  name: string,
  ts_ms: long,
  snapshot: {
    ...optionalString,
    name: 'io.debezium.data.Enum',
    version: 1,
    parameters: { allowed: 'true,first,first_in_data_collection,last_in_data_collection,last,false,incremental' },
    default: 'false',
  },
  db: string,
  sequence: optionalString,
  ts_us: optionalLong,
  ts_ns: optionalLong,
  schema: string,
  table: string,
  txId: optionalLong,
  lsn: optionalLong,
  xmin: optionalLong,
  origin: optionalString,
  origin_lsn: optionalLong,
});

const block = struct('event.block', 1, { id: string, total_order: long, data_collection_order: long });

export function envelopeSchema(prefix: string, row: Schema): Schema {
  return struct(`${prefix}.Envelope`, 2, {
    before: row,
    after: row,
    source,
    transaction: { ...block, optional: true },
    op: string,
    ts_ms: optionalLong,
    ts_us: optionalLong,
    ts_ns: optionalLong,
  });
}

export function sourceOf(config: Config, table: Relation, origin: Origin, lsn: number): Fields {
  const { timeUs, commitLsn } = origin;
  return {
    version: 'naru',
    connector: 'postgresql',
    name: config['topic.prefix'],
    ts_ms: Math.floor(timeUs / 1_000),
    snapshot: origin.snapshot,
    db: config['database.dbname'],
    sequence: commitLsn === null ? `[null,"${lsn}"]` : `["${commitLsn}","${lsn}"]`,
    ts_us: timeUs,
    ts_ns: BigInt(timeUs) * 1_000n,
    schema: table.schema,
    table: table.name,
    txId: origin.xid,
    lsn,
    xmin: null,
    origin: null,
    origin_lsn: null,
  };
}

export function envelope(
  op: Change['op'],
  before: Fields | null,
  after: Fields | null,
  source: Fields,
  ms: number,
): Fields {
  return { before, after, source, transaction: null, op, ts_ms: ms, ts_us: ms * 1_000, ts_ns: BigInt(ms) * 1_000_000n };
}
