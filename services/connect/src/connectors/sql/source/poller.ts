import type { SourceContext, SourceItem } from '../../../api/connector.ts';
import { ConnectError } from '../../../api/errors.ts';
import type { SourceFields } from '../../../api/record.ts';
import { lossHandler } from '../../../data/loss.ts';
import { TimeZone } from '../../../data/time-zone.ts';
import { problemOf } from '../../../data/values.ts';
import { parseInt64 } from '../../postgres/text.ts';
import { tableLossHandler } from '../../table-losses.ts';
import { parseUrl } from '../connection.ts';
import { type Database, findColumn, parameters, quoteTable, type Rows, type TableName } from '../database.ts';
import { tableId, whyRestarted, witnessOf } from './continuity.ts';
import type { Config } from './settings.ts';
import { type ReadScope, type RowReader, rowReader } from './values.ts';

/** The expressions that order the rows, by the name of their field in an offset, the most significant first. */
type Order = { timestamp?: string; incrementing?: string };

const utc = new TimeZone();
const halfYearMs = 183 * 86_400_000;

/** The name of a table in offsets and in requests for repairs. It is empty for the query. */
export const nameOf = (table: TableName | undefined): string => (table ? `${table.schema}.${table.name}` : '');

/** Reads the new rows of one table, or of the query. */
export class Poller {
  readonly #context: SourceContext<Config>;
  readonly #database: Database;
  readonly #table: TableName | undefined;
  readonly #name: string;
  readonly #from: string;
  readonly #partition: SourceFields;
  /** The timestamp is kept as the database returns it, which preserves its precision. */
  #offset: SourceFields;
  /** The fields of the offset that do not depend on the row. */
  #marks: SourceFields = {};
  readonly #hasTableIds: boolean;
  #reader: { readonly signature: string; readonly read: RowReader } | undefined;
  readonly #scope: ReadScope;
  /** Logs a recurring message at each power of ten. */
  readonly #warn: (message: string) => void;

  constructor(context: SourceContext<Config>, database: Database, table?: TableName) {
    const { config, log, clock } = context;
    const { query, mode, 'timestamp.initial': initial } = config;
    const address = parseUrl(config['connection.url']);
    this.#scope = {
      config,
      zone: new TimeZone(config['db.timezone']),
      zeroDate: address.product === 'mysql' ? address.zeroDate : undefined,
      onLoss: tableLossHandler(context, () => String(this.#marks.__topic)),
    };
    this.#warn = lossHandler('warn', log);
    this.#hasTableIds = address.product === 'postgresql';
    this.#context = context;
    this.#database = database;
    this.#table = table;
    this.#name = table?.name ?? 'query';
    // The line break ends a comment.
    this.#from = `${table ? quoteTable(database.dialect, table) : `(${query.replace(/;\s*$/, '')}\n)`} t`;
    this.#partition = table ? { protocol: '1', table: nameOf(table) } : { query: 'query' };
    const hasStart = initial !== undefined && mode.startsWith('timestamp');
    this.#offset =
      context.offsets.get(this.#partition) ??
      (hasStart ? { timestamp: initial < 0 ? clock.wallMs() : initial, initial: true } : {});
  }

  /** Returns the offset from which the next poll repairs the table, also after a restart. */
  requestRepair(): SourceItem {
    this.#offset = { __repairing: true };
    return { partition: this.#partition, offset: this.#offset };
  }

  /** `isShared` says that transforms route other tables to the same topic. */
  async *poll(topic: string, isShared: boolean): AsyncGenerator<SourceItem[]> {
    const { repairs, warnings } = this.#context;
    const id = this.#table && this.#hasTableIds ? await tableId(this.#database, this.#table) : null;
    const marks = { __topic: repairs?.routeOf(topic) ?? topic, __table: id };
    this.#marks = marks;
    if (!this.#offset.__repairing) return yield* this.#read(topic);
    // An interrupted repair starts again, because the records have no key by which a sink could recognize them.
    const name = nameOf(this.#table) || 'query';
    this.#offset = {};
    this.#marks = { ...marks, __repairing: true };
    await warnings?.raise({ id: `rows:${name}`, message: `${name} is being copied again` });
    const repair = await repairs?.begin(topic, [name], isShared);
    yield* this.#read(topic);
    if (repair) await repairs?.end(repair);
    await warnings?.clear(`rows:${name}`);
    this.#offset = { ...this.#offset, ...marks, __repairing: false };
    yield [{ partition: this.#partition, offset: this.#offset }];
    this.#context.requestCommit();
  }

  async *#read(topic: string): AsyncGenerator<SourceItem[]> {
    const { config, errors, repairs } = this.#context;
    const { order, zone } = await this.#order();
    await this.#checkContinuity(order);
    const fields = Object.keys(order);
    const { sql, values } = await this.#statement(order, zone);
    const position = (): SourceItem => ({ partition: this.#partition, offset: this.#offset });
    // The start of `timestamp.initial` must survive a restart even if no row follows it yet.
    let hasAdvanced = typeof this.#offset.timestamp === 'number' && this.#reader === undefined;
    for await (const { columns, rows } of this.#database.stream(sql, values, config['batch.max.rows'])) {
      const read = this.#readerOf(columns.slice(0, columns.length - fields.length));
      const items: SourceItem[] = [];
      for (const row of rows) {
        const offset = this.#offsetOf(fields, row.slice(row.length - fields.length));
        // Rows can share a timestamp, so it is stored only after the last of them.
        if (hasAdvanced && !order.incrementing && offset.timestamp !== this.#offset.timestamp) items.push(position());
        try {
          items.push({ topic, ...read(row) });
        } catch (error) {
          errors.report(error);
          repairs?.noteSkipped(topic);
        }
        const witness = row === rows.at(-1) && config.mode === 'incrementing' && witnessOf(row.slice(0, -1));
        this.#offset = Object.assign(offset, this.#marks, witness);
        hasAdvanced = fields.length > 0;
        if (order.incrementing) items.push(position());
      }
      yield items;
    }
    if (hasAdvanced) yield [position()];
    if (config['validate.non.null']) await this.#refuseNulls(order);
  }

  /** `zone` is that of the timestamp column. */
  async #order(): Promise<{ order: Order; zone: TimeZone }> {
    const { mode, 'timestamp.column.name': times, 'incrementing.column.name': counter } = this.#context.config;
    const { dialect } = this.#database;
    const columns = mode === 'bulk' ? [] : await this.#database.describe(`SELECT * FROM ${this.#from} LIMIT 0`);
    const column = (name: string): string => {
      const found = findColumn(columns, name)?.name;
      if (found !== undefined) return `t.${dialect.quote(found)}`;
      if (this.#table === undefined) throw new ConnectError(`the query has no column ${name}: add it to the query`);
      throw new ConnectError(`the table ${this.#name} has no column ${name}: select the tables with table.whitelist`);
    };
    const order: Order = {};
    if (mode.startsWith('timestamp'))
      order.timestamp = dialect.timeOf(`${times.length > 1 ? 'COALESCE' : ''}(${times.map(column)})`);
    if (mode.endsWith('incrementing')) {
      const [name, ...others] = counter
        ? [counter]
        : (await this.#database.columns(this.#table!)).flatMap((one) => (one.isKey ? one.name : []));
      if (name === undefined || others.length > 0)
        throw new ConnectError(
          `the table ${this.#name} has no primary key of one column: set incrementing.column.name`,
        );
      order.incrementing = column(name);
    }
    const isLocal = order.timestamp && times.every((name) => findColumn(columns, name)?.kind !== 'timestamptz');
    if (isLocal) this.#checkZone();
    return { order, zone: isLocal ? this.#scope.zone : utc };
  }

  #checkZone(): void {
    const { timeZone: name } = this.#database;
    if (name === undefined) return;
    const theirs = problemOf(() => new TimeZone(name)) ? undefined : new TimeZone(name);
    const nowMs = this.#context.clock.wallMs();
    // An offset says nothing about the other season.
    const instants = /^[+-]/.test(name) ? [nowMs] : [nowMs, nowMs + halfYearMs];
    if (instants.every((ms) => theirs?.offsetMs(ms) === this.#scope.zone.offsetMs(ms))) return;
    this.#warn(
      `the database has the zone ${name}, unlike db.timezone: ` +
        `if the times of ${this.#name} are in that zone, rows are missed or late until you set db.timezone`,
    );
  }

  /** The warning is stored before the next rows replace the offset that shows its cause. */
  async #checkContinuity({ incrementing: counter, timestamp }: Order): Promise<void> {
    if (this.#table === undefined || (counter ?? timestamp) === undefined) return;
    const { __table: id, incrementing: last } = this.#offset;
    const isCounted = counter !== undefined && timestamp === undefined && last !== undefined;
    const reason =
      id && id !== this.#marks.__table
        ? 'the table was created again'
        : isCounted &&
          (await whyRestarted(this.#database, { name: this.#name, from: this.#from, counter }, this.#offset));
    if (!reason) return;
    const name = nameOf(this.#table);
    const message = `copies of ${name} may lack rows or have stale ones, because ${reason}`;
    // The worker finds the table of a repair by its stored offset.
    this.#context.requestCommit();
    await this.#context.warnings?.raise({ id: `rows:${name}`, message, repair: [name] });
  }

  async #statement(order: Order, zone: TimeZone): Promise<{ sql: string; values: unknown[] }> {
    const { dialect } = this.#database;
    const { values, bind } = parameters(dialect);
    const { timestamp, incrementing } = order;
    const { timestamp: lastTime, incrementing: lastId } = this.#offset;
    // Unlike the time of a row, `timestamp.initial` is an instant.
    const shiftMs = typeof lastTime === 'number' && this.#offset.initial ? zone.offsetMs(lastTime) : 0;
    const time = (): string => bind(typeof lastTime === 'number' ? dialect.time(lastTime + shiftMs) : lastTime);
    const laterId = incrementing && lastId !== undefined && (() => `${incrementing} > ${bind(BigInt(String(lastId)))}`);
    const conditions = incrementing ? [`${incrementing} IS NOT NULL`] : [];
    if (timestamp) {
      // A column with whole seconds can still receive the current second.
      const delay = Math.ceil(this.#context.config['timestamp.delay.interval.ms'] / 1_000);
      const endMs = (Number((await this.#database.select(dialect.now)).flat()[0]) - delay) * 1_000;
      conditions.push(`${timestamp} < ${bind(dialect.time(zone.earliestLocalMs(endMs)))}`);
      if (lastTime !== undefined) conditions.push(`${timestamp} ${laterId ? '>=' : '>'} ${time()}`);
      if (lastTime !== undefined && laterId) conditions.push(`(${timestamp} > ${time()} OR ${laterId()})`);
    } else if (laterId) conditions.push(laterId());
    const keys = Object.values(order);
    const selection = keys.length === 0 ? '' : `WHERE ${conditions.join(' AND ')} ORDER BY ${keys}`;
    return { sql: `SELECT ${['t.*', ...keys]} FROM ${this.#from} ${selection}`, values };
  }

  #offsetOf(fields: readonly string[], raw: readonly unknown[]): SourceFields {
    const time = fields[0] === 'timestamp' && { timestamp: raw[0] as string | number };
    if (fields.at(-1) !== 'incrementing') return { ...time };
    const digits = String(raw.at(-1));
    if (!/^-?\d+$/.test(digits)) throw new ConnectError(`the incrementing column of ${this.#name} is not an integer`);
    const id = parseInt64(digits);
    return { ...time, incrementing: typeof id === 'bigint' ? digits : id };
  }

  /** Keeps the schema object while the columns are the same, because converters cache by identity. */
  #readerOf(columns: Rows['columns']): RowReader {
    const signature = JSON.stringify(columns);
    if (this.#reader?.signature === signature) return this.#reader.read;
    if (new Set(columns.map(({ name }) => name)).size < columns.length)
      throw new ConnectError('several columns of the query have the same name: rename them with AS');
    this.#reader = { signature, read: rowReader(this.#name, columns, this.#scope) };
    return this.#reader.read;
  }

  async #refuseNulls(order: Order): Promise<void> {
    for (const [role, key] of Object.entries(order)) {
      if ((await this.#database.select(`SELECT 1 FROM ${this.#from} WHERE ${key} IS NULL LIMIT 1`)).length === 0)
        continue;
      const fix = 'give them one, or set validate.non.null=false to leave them out';
      throw new ConnectError(`${this.#name} has rows without a valid value in the ${role} column: ${fix}`);
    }
  }
}
