import {
  type AssignedPartition,
  type SinkConnector,
  type SinkContext,
  type SinkTask,
  sink,
  type TargetOffset,
} from '../../../api/connector.ts';
import { ConnectError, DataError } from '../../../api/errors.ts';
import { partitionKey } from '../../../api/partition-key.ts';
import type { SinkRecord, TopicOffset } from '../../../api/record.ts';
import { lossHandler } from '../../../data/loss.ts';
import { TimeZone } from '../../../data/time-zone.ts';
import { connectTimeoutMs } from '../../postgres/client.ts';
import { openDatabase, warnOfUnusedParameters } from '../connection.ts';
import { type Database, ForeignKeyError, NullError, OtherKeyError } from '../database.ts';
import { ColumnFormats } from './column-formats.ts';
import { OffsetsTable } from './offsets.ts';
import { mismatchOf, type Row, rowMapper } from './rows.ts';
import { type Config, settings, unified, validate } from './settings.ts';
import { writeRows } from './statements.ts';
import { type SinkScope, Tables } from './tables.ts';

/** Writes records to the tables of PostgreSQL, MySQL or SQLite. */
export const SqlSink: SinkConnector<typeof settings> = sink({
  config: settings,
  unsupported: {
    'table.naming.strategy': 'use table.name.format or the RegexRouter transform',
    'collection.naming.strategy': 'use table.name.format or the RegexRouter transform',
    'column.naming.strategy': 'use the ReplaceField transform',
    'timestamp.fields.list': 'use the TimestampConverter transform',
  },
  validate,
  start(context) {
    warnOfUnusedParameters(context.config, context.log);
    return new SqlSinkTask({ ...context, config: unified(context.config, context.properties) });
  },
  leftBehind: (config) =>
    config['exactly.once'] ? `its offsets remain in the table ${config['offsets.table']}` : undefined,
  async forgetOffsets(config, connector, partitions) {
    if (!config['exactly.once']) return;
    const database = await openDatabase(config, 'write', AbortSignal.timeout(connectTimeoutMs));
    try {
      const offsets = new OffsetsTable(database, config['offsets.table'], connector);
      await offsets.ensure();
      for (const partition of partitions) await offsets.forget(partition);
    } finally {
      await database.close();
    }
  },
});

/** Each batch is one transaction, so a task that fails again and again on a record does not repeat those before it. */
class SqlSinkTask implements SinkTask {
  readonly isRepeatable = true;
  readonly #scope: SinkScope;
  readonly #context: SinkContext<Config>;
  readonly #rowOf: (record: SinkRecord) => Row | undefined;
  /** With `exactly.once`, the offsets from which the consumer reads. */
  readonly #positions = new Map<string, bigint>();
  readonly #topicIds = new Map<string, string | undefined>();
  #database: Database | undefined;
  readonly #counts = { unmatched_records: 0, incomplete_records: 0 };

  constructor(context: SinkContext<Config>) {
    this.#context = context;
    const { config, log } = context;
    const [onLoss, warn] = [lossHandler(config['lossy.conversions'] ?? 'fail', log), lossHandler('warn', log)];
    const [zone, formats] = [new TimeZone(config['db.timezone']), new ColumnFormats(config, warn)];
    this.#scope = { config, log, zone, onLoss, warn, formats, refusedChanges: new Set(), localColumns: new Set() };
    this.#rowOf = rowMapper(config, warn);
  }

  /** Connects even without `exactly.once`, so that a wrong password is reported before the first record. */
  open(partitions: readonly AssignedPartition[]): Promise<TargetOffset[]> {
    return this.#connected(async (_, offsets) => {
      const hasIds = await offsets?.ensure();
      if (hasIds === false)
        this.#scope.warn('the table of offsets needs the text column topic_id to notice a recreated topic');
      const stored: TargetOffset[] = [];
      for (const partition of partitions) {
        const offset = await offsets?.read(partition);
        this.#positions.set(partitionKey(partition), offset ?? 0n);
        this.#topicIds.set(partition.topic, hasIds ? partition.topicId : undefined);
        if (offset !== undefined)
          stored.push({ ...partition, offset, topicId: hasIds ? await offsets?.topicId(partition) : undefined });
      }
      return stored;
    });
  }

  put(records: readonly SinkRecord[]): Promise<void> {
    return this.#connected(async (database, offsets) => {
      const ends = offsets ? this.#endsOf(records) : [];
      const rows = await this.#prepare(database, records);
      await database.run(database.dialect.begin);
      // Records are already written if the answer to a commit was lost, or if the partition's previous task was slow.
      const written = new Map<string, bigint | undefined>();
      for (const end of ends)
        written.set(partitionKey(end), await offsets?.advance(end, this.#topicIds.get(end.topic)));
      const isNew = ({ record: { origin } }: Row): boolean =>
        origin.offset >= (written.get(partitionKey(origin)) ?? 0n);
      await this.#write(database, offsets ? rows.filter(isNew) : rows);
      await this.#context.errors.flush();
      await database.run('COMMIT');
      for (const end of ends) this.#positions.set(partitionKey(end), end.offset);
    });
  }

  async stop(): Promise<void> {
    const database = this.#database;
    this.#database = undefined;
    await database?.close();
  }

  async #connected<T>(work: (database: Database, offsets: OffsetsTable | undefined) => Promise<T>): Promise<T> {
    const { config, signal, connector } = this.#context;
    const isNew = this.#database === undefined;
    this.#database ??= await openDatabase(config, 'write', signal);
    try {
      if (isNew && !config['foreign.key.checks']) await this.#database.run(this.#database.dialect.ignoreForeignKeys);
      const offsets = config['exactly.once']
        ? new OffsetsTable(this.#database, config['offsets.table'], connector)
        : undefined;
      return await work(this.#database, offsets);
    } catch (error) {
      await this.stop();
      throw error;
    }
  }

  #endsOf(records: readonly SinkRecord[]): TopicOffset[] {
    const last = new Map<string, TopicOffset>();
    for (const { origin } of records) {
      const key = partitionKey(origin);
      if (origin.offset < (this.#positions.get(key) ?? 0n))
        throw new ConnectError(
          `${origin.topic} ends before its stored offset, as a recreated topic does: reset the offsets`,
        );
      last.set(key, origin);
    }
    return [...last.values()].map(({ topic, partition, offset }) => ({ topic, partition, offset: offset + 1n }));
  }

  async #prepare(database: Database, records: readonly SinkRecord[]): Promise<Row[]> {
    const tables = new Tables(database, this.#scope);
    const rows: Row[] = [];
    for (const record of records) {
      try {
        const row = this.#rowOf(record);
        if (row === undefined || !(await tables.fit(row, rows))) continue;
        if (row.action === 'truncate') await this.#checkOrder(record.origin.topic);
        rows.push(row);
      } catch (error) {
        if (!(error instanceof DataError)) throw error;
        this.#context.errors.report(record, error);
      }
    }
    return tables.changes === 0
      ? rows
      : this.#prepare(
          database,
          rows.map(({ record }) => record),
        );
  }

  /** A truncate event is in one partition, and would delete the newer rows of the others. */
  async #checkOrder(topic: string): Promise<void> {
    const admin = this.#context.client.admin();
    const found = (await admin.describeTopics([topic]).finally(() => admin.close()))[0]!;
    if ('error' in found)
      throw new ConnectError(`a truncate event needs the description of ${topic}: ${found.error.message}`);
    const count = found.partitions.length;
    if (count === 1) return;
    throw new ConnectError(
      `a truncate event has no order among the ${count} partitions of ${topic}: ` +
        'use a topic with one partition, or set truncate.enabled=false and delete the old rows yourself',
    );
  }

  #count({ action, table, cells }: Row): void {
    const gauge = action === 'update' ? 'unmatched_records' : 'incomplete_records';
    this.#context.gauge(gauge, ++this.#counts[gauge]);
    const absent = cells.filter(({ isUnchanged }) => isUnchanged);
    const result = absent.some(({ column }) => column?.isRequired) ? 'is skipped' : 'has null there';
    this.#scope.warn(
      action === 'update'
        ? 'insert.mode=update skips records whose row is missing'
        : `a new row of ${table.name} lacks the unchanged large value of ${absent.map(({ name }) => name)}, ` +
            `and ${result}: set REPLICA IDENTITY FULL on the source table`,
    );
  }

  /** Halves refused rows until the single rows that cause it are found. */
  async #write(database: Database, rows: readonly Row[]): Promise<void> {
    await database.run('SAVEPOINT part');
    const result = await writeRows(database, rows, this.#context.config).catch(async (error) => {
      if (!(error instanceof DataError)) throw error;
      await database.run('ROLLBACK TO SAVEPOINT part');
      return error;
    });
    await database.run('RELEASE SAVEPOINT part');
    if (Array.isArray(result)) {
      for (const row of result) this.#count(row);
      return;
    }
    if (rows.length === 1) {
      const error = explained(rows[0]!, result);
      if (!(error instanceof DataError)) throw error;
      return this.#context.errors.report(rows[0]!.record, error);
    }
    await this.#write(database, rows.slice(0, rows.length >> 1));
    await this.#write(database, rows.slice(rows.length >> 1));
  }
}

/** Adds the fix to a refusal, and turns one that is not the fault of its record into a permanent error. */
function explained(row: Row, error: DataError): ConnectError {
  if (error instanceof ForeignKeyError) {
    const message = `${error.message}; topics have no order among each other, so a copy needs foreign.key.checks=false`;
    return mismatchOf(row, message);
  }
  if (error instanceof OtherKeyError)
    return new DataError(
      `the record would overwrite a row of ${row.table.name} that differs in the column ` +
        `${row.keys.map(({ name }) => name).join(' or ')}: give a text key a binary collation without padding, ` +
        'and check the other unique indexes',
    );
  if (!(error instanceof NullError) || error.column === undefined) return error;
  return row.cells.some(({ name }) => name === error.column) ? error : mismatchOf(row, error.message);
}
