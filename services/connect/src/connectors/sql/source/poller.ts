import type { SourceContext, SourceItem } from '../../../api/connector.ts';
import { ConnectError, DataError } from '../../../api/errors.ts';
import type { SourceFields } from '../../../api/record.ts';
import { type Repair, repairCommand } from '../../../api/repairs.ts';
import { lossHandler } from '../../../data/loss.ts';
import { TimeZone } from '../../../data/time-zone.ts';
import { parseInt64 } from '../../postgres/text.ts';
import { type Address, parseUrl } from '../connection.ts';
import { type Database, quoteTable, type Rows, type TableName } from '../database.ts';
import { storageOf, tableId, whyRestarted, witnessOf } from './continuity.ts';
import { Horizon, type Key } from './horizon.ts';
import { type OpenTransaction, openTransactions } from './open-transactions.ts';
import { Conditions, type Order, orderOf } from './order.ts';
import type { Config } from './settings.ts';
import { Tally } from './tally.ts';
import { type ReadScope, type RowReader, rowReader } from './values.ts';

/** A column with whole seconds can still receive the current second, and a time is taken just before its statement. */
const timeMarginMs = 1_000;
const quietWaitMs = 30_000;
/** The number of ids that one poll searches for a hole. */
const consecutiveMax = 100_000;
/** The number of earlier rows that one part of a recount has. */
const recountRows = 50_000;

/** The name of a table in offsets and in requests for repairs. It is empty for the query. */
export const nameOf = (table: TableName | undefined): string => (table ? `${table.schema}.${table.name}` : '');

/** Reads the new rows of one table, or of the query. */
export class Poller {
  readonly #context: SourceContext<Config>;
  readonly #database: Database;
  readonly #address: Address;
  readonly #table: TableName | undefined;
  readonly #name: string;
  readonly #from: string;
  readonly #partition: SourceFields;
  /** The timestamp is kept as the database returns it, which preserves its precision. */
  #offset: SourceFields;
  /** The fields of the offset that do not depend on the row. */
  #marks: SourceFields = {};
  #reader: { readonly signature: string; readonly read: RowReader } | undefined;
  readonly #scope: ReadScope;
  readonly #horizon: Horizon;
  /** Undefined before the first poll. */
  #tally: Tally | undefined;
  /** The repair that this task has begun. It lasts until the rows that it found have been read. */
  #repairing: { readonly repair: Repair | undefined } | undefined;

  constructor(context: SourceContext<Config>, database: Database, table?: TableName) {
    const { config, clock } = context;
    const { query, mode, 'timestamp.initial': initial, 'db.timezone': zoneName } = config;
    const address = parseUrl(config['connection.url']);
    const zone = new TimeZone(zoneName);
    const { timeZone: theirs = 'UTC' } = database;
    this.#scope = {
      config,
      zoneOf: (column) => {
        if (zoneName || isUtc(theirs, clock.wallMs())) return zone;
        throw new ConnectError(
          `the column ${column} of ${this.#name} stores no zone, and the database has the zone ${theirs}: ` +
            'set db.timezone to the zone in which its times are written, or to UTC',
        );
      },
      zeroDate: address.product === 'mysql' ? address.zeroDate : undefined,
      onLoss: lossHandler(config['lossy.conversions']),
    };
    const isTimed = mode.startsWith('timestamp');
    this.#horizon = new Horizon({
      delayMs: isTimed ? 0 : (config['timestamp.delay.interval.ms'] ?? 0),
      ageMs: isTimed ? timeMarginMs : 0,
      timeoutMs: config['open.transaction.timeout.ms'],
    });
    this.#address = address;
    this.#context = context;
    this.#database = database;
    this.#table = table;
    this.#name = table?.name ?? 'query';
    // The line break ends a comment.
    this.#from = `${table ? quoteTable(database.dialect, table) : `(${query.replace(/;\s*$/, '')}\n)`} t`;
    this.#partition = table ? { protocol: '1', table: nameOf(table) } : { query: 'query' };
    this.#offset =
      context.offsets.get(this.#partition) ??
      (initial !== undefined && isTimed ? { timestamp: initial < 0 ? clock.wallMs() : initial, initial: true } : {});
  }

  /** Returns the offset from which the next poll repairs the table, also after a restart. */
  requestRepair(): SourceItem {
    this.#offset = { __repairing: true };
    return this.#position();
  }

  /** `isShared` says that transforms route other tables to the same topic. */
  async *poll(topic: string, isShared: boolean): AsyncGenerator<SourceItem[]> {
    const { repairs, warnings } = this.#context;
    const id =
      this.#table && this.#address.product === 'postgresql' ? await tableId(this.#database, this.#table) : null;
    const marks = { __topic: repairs?.routeOf(topic) ?? topic, __table: id };
    this.#marks = marks;
    if (!this.#offset.__repairing && !this.#repairing) return yield* this.#read(topic);
    const name = nameOf(this.#table) || 'query';
    this.#marks = { ...marks, __repairing: true };
    if (!this.#repairing) {
      // An interrupted repair starts again, because the records have no key by which a sink could recognize them.
      this.#offset = {};
      await warnings?.raise({ id: `rows:${name}`, message: `${name} is being copied again` });
      this.#repairing = { repair: await repairs?.begin(topic, [name], isShared) };
    }
    yield* this.#read(topic);
    if (this.#horizon.isHolding && this.#horizon.key === undefined) return;
    if (this.#repairing.repair) await repairs?.end(this.#repairing.repair);
    this.#repairing = undefined;
    await warnings?.clear(`rows:${name}`);
    this.#offset = { ...this.#offset, ...this.#marks, __repairing: false };
    yield [this.#position()];
    this.#context.requestCommit();
  }

  #position(): SourceItem {
    return { partition: this.#partition, offset: this.#offset };
  }

  async *#read(topic: string): AsyncGenerator<SourceItem[]> {
    const { config } = this.#context;
    const order = await orderOf(this.#database, config, { table: this.#table, from: this.#from }, this.#scope.zoneOf);
    if (config.mode === 'bulk') return yield* this.#rows(topic, order, '', []);
    const start = this.#start(order);
    const isFirst = this.#tally === undefined;
    const key = (order.keys.timestamp ? start.timestamp : start.incrementing) as Key | undefined;
    this.#tally ??= new Tally(key, this.#offset);
    // The start of `timestamp.initial` must survive a restart even if no row follows it yet.
    if (isFirst && this.#offset.initial) yield [this.#position()];
    yield* this.#checkContinuity(order);
    if (key !== undefined) yield* this.#checkTally(topic, order, start, this.#tally);
    const end = await this.#end(order, start, isFirst);
    if (end !== undefined) {
      const where = new Conditions(this.#database, order);
      const selection = `WHERE ${where.after(start)} AND ${where.key('<=', end)} ORDER BY ${Object.values(order.keys)}`;
      yield* this.#rows(topic, order, selection, where.values);
    }
    if (config['validate.non.null']) await this.#refuseNulls(order);
  }

  async *#rows(topic: string, { keys }: Order, selection: string, values: unknown[]): AsyncGenerator<SourceItem[]> {
    const { config, errors, repairs } = this.#context;
    const fields = Object.keys(keys);
    const sql = `SELECT ${['t.*', ...Object.values(keys)]} FROM ${this.#from} ${selection}`;
    let hasAdvanced = false;
    for await (const { columns, rows } of this.#database.stream(sql, values, config['batch.max.rows'])) {
      const read = this.#readerOf(columns.slice(0, columns.length - fields.length));
      const items: SourceItem[] = [];
      for (const row of rows) {
        const offset = this.#offsetOf(fields, row.slice(row.length - fields.length));
        const isLater = offset.timestamp !== this.#offset.timestamp;
        if (keys.incrementing && !isLater && offset.incrementing === this.#offset.incrementing)
          throw new ConnectError(
            `the incrementing column of ${this.#name} is not unique: ` +
              'name a unique one in incrementing.column.name, or use mode=timestamp',
          );
        // Rows can share a timestamp, so it is stored only after the last of them.
        if (hasAdvanced && !keys.incrementing && isLater) items.push(this.#position());
        try {
          items.push({ topic, ...read(row) });
        } catch (error) {
          errors.report(error);
          repairs?.noteSkipped(topic);
        }
        this.#tally?.add((offset.timestamp ?? offset.incrementing) as Key);
        const witness = row === rows.at(-1) && config.mode === 'incrementing' && witnessOf(row.slice(0, -1));
        this.#offset = Object.assign(offset, this.#marks, this.#tally?.fields, witness);
        hasAdvanced = fields.length > 0;
        if (keys.incrementing) items.push(this.#position());
      }
      yield items;
    }
    if (hasAdvanced) yield [this.#position()];
  }

  /** Returns the offset with the time that the column would have. `timestamp.initial` is an instant. */
  #start({ zone }: Order): SourceFields {
    const { timestamp, initial } = this.#offset;
    if (typeof timestamp !== 'number') return this.#offset;
    const local = this.#database.dialect.time(timestamp + (initial ? zone.offsetMs(timestamp) : 0));
    return { ...this.#offset, timestamp: local };
  }

  /** Returns the highest key that may be read, because no open transaction can write a row before it. */
  async #end(order: Order, start: SourceFields, isFirst: boolean): Promise<Key | undefined> {
    const { config, clock, warnings } = this.#context;
    const { dialect, select } = this.#database;
    const delayMs = config['timestamp.delay.interval.ms'] ?? 0;
    const topBefore = async (ms: number | undefined): Promise<Key | undefined> => {
      const where = new Conditions(this.#database, order);
      const limit = ms && dialect.time(order.zone.earliestLocalMs(ms - timeMarginMs - Math.ceil(delayMs / 1e3) * 1e3));
      const [key] = Object.values(order.keys);
      const selection = `WHERE ${where.after(start)} AND ${where.key('<', limit)} ORDER BY ${key} DESC LIMIT 1`;
      return this.#selectKey(order, `SELECT ${key} FROM ${this.#from} ${selection}`, where);
    };
    const nowMs = order.keys.timestamp ? Number((await select(dialect.now)).flat()[0]) * 1_000 : undefined;
    const top = await topBefore(nowMs);
    const seenMs = clock.monotonicMs();
    const open = top !== undefined || isFirst ? await this.#openTransactions(order) : [];
    const horizon = this.#horizon;
    horizon.advance(top, open, seenMs);
    const id = `waiting:${nameOf(this.#table)}`;
    if (horizon.wait === undefined || horizon.wait.ms < quietWaitMs) await warnings?.clear(id);
    else
      await warnings?.raise({
        id,
        message: `new rows of ${this.#name} wait for ${horizon.wait.name}, which can still write earlier rows`,
        steps: [
          { kind: 'manual', text: 'End it. If it writes no such rows, you can set open.transaction.timeout.ms.' },
        ],
      });
    if (!horizon.isHolding || horizon.key !== undefined) return horizon.key;
    if (nowMs === undefined) return this.#lastConsecutive(order, start);
    const earliestMs = open.reduce((ms, { startMs = Number.NaN }) => Math.min(ms, startMs), nowMs);
    return Number.isNaN(earliestMs) ? undefined : topBefore(earliestMs);
  }

  async #openTransactions({ counter }: Order): Promise<readonly OpenTransaction[]> {
    const open = await openTransactions(this.#database, this.#address, { from: this.#from, counter });
    if (typeof open !== 'string') return open;
    if (this.#context.config['timestamp.delay.interval.ms'] !== undefined) return [];
    throw new ConnectError(
      `rows of ${this.#name} could be skipped, because the transactions that write them cannot be seen; ${open}, ` +
        'or set timestamp.delay.interval.ms above the longest time that a row takes to become visible',
    );
  }

  /** Ids without a hole leave no room for another row. */
  async #lastConsecutive(order: Order, start: SourceFields): Promise<Key | undefined> {
    if (start.incrementing === undefined) return undefined;
    const [where, key] = [new Conditions(this.#database, order), order.keys.incrementing];
    const sql = `SELECT ${key} FROM ${this.#from} WHERE ${where.after(start)} ORDER BY ${key} LIMIT ${consecutiveMax}`;
    let last = BigInt(String(start.incrementing));
    for (const [id] of await this.#database.select(sql, where.values)) if (String(id) === String(last + 1n)) last++;
    return String(last);
  }

  /** The stored count makes the task fail again after a restart, until the table is repaired. */
  async *#checkTally(topic: string, order: Order, start: SourceFields, tally: Tally): AsyncGenerator<SourceItem[]> {
    const { clock, errors, repairs, requestCommit } = this.#context;
    yield* this.#recount(order, start, tally);
    if (!tally.takeWindowTurn(clock.monotonicMs())) return;
    const rows = await this.#count(order, tally.after, start);
    if (rows === tally.rows) return;
    if (rows > tally.rows) {
      // The worker finds the table of a repair by its stored offset.
      requestCommit();
      const cause = order.counter
        ? 'its ids are not unique, were used again, or were drawn outside of their transaction'
        : 'their times are older than their transactions';
      const problem = `${this.#name} has new rows behind the stored offset, because ${cause}`;
      const prevention = 'name a column that only grows, or set timestamp.delay.interval.ms above their lateness';
      errors.report(new DataError(`${problem}: ${prevention}, and run ${this.#repairCommand()}`));
      repairs?.noteSkipped(topic);
    }
    tally.correct(rows);
    this.#offset = { ...this.#offset, ...tally.fields };
    yield [this.#position()];
  }

  /** Counts the next part of all rows. One statement for a large table would delay its new rows, or exceed a limit. */
  async *#recount(order: Order, start: SourceFields, tally: Tally): AsyncGenerator<SourceItem[]> {
    const nowMs = this.#context.clock.monotonicMs();
    const recount = tally.recount(start, nowMs);
    if (recount === undefined) return;
    const [where, [key]] = [new Conditions(this.#database, order), Object.values(order.keys)];
    const selection = `WHERE ${where.key('>', recount.after)} AND ${where.upTo(recount.end)} ORDER BY ${key}`;
    const sql = `SELECT ${key} FROM ${this.#from} ${selection} LIMIT 1 OFFSET ${recountRows}`;
    const last = await this.#selectKey(order, sql, where);
    tally.addPart(recount, { rows: await this.#count(order, recount.after, recount.end, last), last }, nowMs);
    this.#offset = { ...this.#offset, ...tally.fields };
    yield [this.#position()];
  }

  async #selectKey({ keys }: Order, sql: string, { values }: Conditions): Promise<Key | undefined> {
    const [row] = await this.#database.select(sql, values);
    return row && (keys.timestamp ? (row[0] as Key) : this.#idOf(row[0]));
  }

  /** Counts the rows after a key, up to a position and to another key. */
  async #count(order: Order, after: Key | undefined, end: SourceFields, last?: Key): Promise<number> {
    const where = new Conditions(this.#database, order);
    const selection = `WHERE ${where.key('>', after)} AND ${where.upTo(end)} AND ${where.key('<=', last)}`;
    return Number((await this.#database.select(`SELECT count(*) FROM ${this.#from} ${selection}`, where.values))[0]);
  }

  #repairCommand(): string {
    return repairCommand(this.#context.connector, this.#table ? [nameOf(this.#table)] : []);
  }

  /** A warning is stored before the next rows replace the offset that shows its cause. */
  async *#checkContinuity({ counter, keys }: Order): AsyncGenerator<SourceItem[]> {
    const [table, database] = [this.#table, this.#database];
    if (table === undefined) return;
    const { __table: id, __storage: storage, incrementing: last } = this.#offset;
    const __storage = counter === undefined ? undefined : await storageOf(database, this.#address, table);
    if (__storage !== undefined) this.#marks = { ...this.#marks, __storage };
    const place = { name: this.#name, from: this.#from, counter: String(keys.incrementing) };
    const sign = counter !== undefined && last !== undefined && (await whyRestarted(database, place, this.#offset));
    const isNew = Boolean(id) && id !== this.#marks.__table;
    const name = nameOf(table);
    // The worker finds the table of a repair by its stored offset.
    if (sign || isNew) this.#context.requestCommit();
    if (sign && (isNew || (storage && __storage && storage !== __storage)))
      throw new ConnectError(`${name} was truncated or created again, and ${sign}: run ${this.#repairCommand()}`);
    if (sign || isNew) {
      const message = `copies of ${name} may lack rows or have stale ones, because ${sign || 'it was created again'}`;
      await this.#context.warnings?.raise({ id: `rows:${name}`, message, repair: [name] });
    }
    if (__storage === undefined || last === undefined || storage === __storage) return;
    this.#offset = { ...this.#offset, ...this.#marks };
    yield [this.#position()];
  }

  #offsetOf(fields: readonly string[], raw: readonly unknown[]): SourceFields {
    const time = fields[0] === 'timestamp' && { timestamp: raw[0] as Key };
    return fields.at(-1) === 'incrementing' ? { ...time, incrementing: this.#idOf(raw.at(-1)) } : { ...time };
  }

  #idOf(raw: unknown): Key {
    const digits = String(raw);
    if (!/^-?\d+$/.test(digits)) throw new ConnectError(`the incrementing column of ${this.#name} is not an integer`);
    const id = parseInt64(digits);
    return typeof id === 'bigint' ? digits : id;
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

  async #refuseNulls({ keys }: Order): Promise<void> {
    for (const [role, key] of Object.entries(keys)) {
      if ((await this.#database.select(`SELECT 1 FROM ${this.#from} WHERE ${key} IS NULL LIMIT 1`)).length === 0)
        continue;
      const fix = 'give them one, or set validate.non.null=false to leave them out';
      throw new ConnectError(`${this.#name} has rows without a valid value in the ${role} column: ${fix}`);
    }
  }
}

/** Whether a zone is UTC in summer and in winter. */
function isUtc(name: string, nowMs: number): boolean {
  try {
    const zone = new TimeZone(name);
    return zone.offsetMs(nowMs) === 0 && zone.offsetMs(nowMs + 183 * 86_400_000) === 0;
  } catch {
    return false;
  }
}
