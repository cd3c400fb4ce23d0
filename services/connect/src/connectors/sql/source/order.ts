import { ConnectError } from '../../../api/errors.ts';
import type { SourceFields } from '../../../api/record.ts';
import { TimeZone } from '../../../data/time-zone.ts';
import { type Database, findColumn, parameters, type TableName } from '../database.ts';
import type { Config } from './settings.ts';

/** How the rows of a table or a query are ordered. */
export interface Order {
  /** The expressions by the name of their field in an offset, the most significant first. */
  readonly keys: { readonly timestamp?: string; readonly incrementing?: string };
  /** The name of the incrementing column, if it is the only key. */
  readonly counter: string | undefined;
  /** The zone of the timestamp column. */
  readonly zone: TimeZone;
}

const utc = new TimeZone();

/** `zoneOf` returns the zone of a column that stores none. */
export async function orderOf(
  database: Database,
  config: Config,
  { table, from }: { readonly table: TableName | undefined; readonly from: string },
  zoneOf: (column: string) => TimeZone,
): Promise<Order> {
  const { mode, 'timestamp.column.name': times, 'incrementing.column.name': named } = config;
  if (mode === 'bulk') return { keys: {}, counter: undefined, zone: utc };
  const columns = await database.describe(`SELECT * FROM ${from} LIMIT 0`);
  const nameOf = (name: string): string => {
    const found = findColumn(columns, name)?.name;
    if (found !== undefined) return found;
    if (table === undefined) throw new ConnectError(`the query has no column ${name}: add it to the query`);
    throw new ConnectError(`the table ${table.name} has no column ${name}: select the tables with table.whitelist`);
  };
  const column = (name: string): string => `t.${database.dialect.quote(nameOf(name))}`;
  const time = mode.startsWith('timestamp') && {
    timestamp: database.dialect.timeOf(`${times.length > 1 ? 'COALESCE' : ''}(${times.map(column)})`),
  };
  const local = time && times.find((name) => findColumn(columns, name)?.kind !== 'timestamptz');
  const zone = local ? zoneOf(local) : utc;
  if (!mode.endsWith('incrementing')) return { keys: { ...time }, counter: undefined, zone };
  const [id, ...others] = named ? [named] : (await database.columns(table!)).flatMap((c) => (c.isKey ? c.name : []));
  if (id === undefined || others.length > 0)
    throw new ConnectError(`the table ${table?.name} has no primary key of one column: set incrementing.column.name`);
  return { keys: { ...time, incrementing: column(id) }, counter: time ? undefined : nameOf(id), zone };
}

/** Builds the conditions of one statement. Its methods must be called in the order of the text. */
export class Conditions {
  readonly values: unknown[];
  readonly #bind: (value: unknown) => string;
  readonly #keys: Order['keys'];

  constructor({ dialect }: Database, { keys }: Order) {
    ({ values: this.values, bind: this.#bind } = parameters(dialect));
    this.#keys = keys;
  }

  /** Compares the first key. Every row meets the condition if there is no value. */
  key(operator: string, value: unknown): string {
    const { timestamp, incrementing } = this.#keys;
    if (value === undefined) return `${timestamp ?? incrementing} IS NOT NULL`;
    return `${timestamp ?? incrementing} ${operator} ${this.#bind(timestamp ? value : BigInt(String(value)))}`;
  }

  /** Selects the rows after a position. */
  after({ timestamp: time, incrementing: id }: SourceFields): string {
    const { timestamp, incrementing } = this.#keys;
    if (!timestamp || !incrementing) return this.key('>', timestamp ? time : id);
    if (time === undefined || id === undefined) return `${this.key('>', time)} AND ${incrementing} IS NOT NULL`;
    const [start, later] = [this.key('>=', time), this.key('>', time)];
    const laterId = `${incrementing} > ${this.#bind(BigInt(String(id)))}`;
    return `${start} AND (${later} OR ${laterId}) AND ${incrementing} IS NOT NULL`;
  }

  /** Selects the rows up to a position. */
  upTo({ timestamp: time, incrementing: id }: SourceFields): string {
    const { timestamp, incrementing } = this.#keys;
    if (!timestamp || !incrementing) return this.key('<=', timestamp ? time : id);
    const [end, earlier] = [this.key('<=', time), this.key('<', time)];
    const earlierId = id === undefined ? '1 = 1' : `${incrementing} <= ${this.#bind(BigInt(String(id)))}`;
    return `${end} AND (${earlier} OR ${earlierId}) AND ${incrementing} IS NOT NULL`;
  }
}
