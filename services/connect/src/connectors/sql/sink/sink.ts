import type { TopicPartition } from '@naru/client';
import { type SinkConnector, type SinkContext, type SinkTask, sink } from '../../../api/connector.ts';
import { ConnectError, DataError } from '../../../api/errors.ts';
import { partitionKey } from '../../../api/partition-key.ts';
import type { SinkRecord, TopicOffset } from '../../../api/record.ts';
import { connectTimeoutMs } from '../../postgres/client.ts';
import { openDatabase, warnOfUnusedParameters } from '../connection.ts';
import type { Database } from '../database.ts';
import { OffsetsTable } from './offsets.ts';
import { type Row, rowMapper } from './rows.ts';
import { type Config, settings, unified, validate } from './settings.ts';
import { writeRows } from './statements.ts';
import { Tables } from './tables.ts';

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
  readonly #context: SinkContext<Config>;
  readonly #rowOf: (record: SinkRecord) => Row | undefined;
  /** With `exactly.once`, the offsets from which the consumer reads. */
  readonly #positions = new Map<string, bigint>();
  #database: Database | undefined;
  #unmatched = 0;

  constructor(context: SinkContext<Config>) {
    this.#context = context;
    this.#rowOf = rowMapper(context.config);
  }

  /** Connects even without `exactly.once`, so that a wrong password is reported before the first record. */
  open(partitions: readonly TopicPartition[]): Promise<TopicOffset[]> {
    return this.#connected(async (_, offsets) => {
      await offsets?.ensure();
      const stored: TopicOffset[] = [];
      for (const partition of partitions) {
        const offset = await offsets?.read(partition);
        this.#positions.set(partitionKey(partition), offset ?? 0n);
        if (offset !== undefined) stored.push({ ...partition, offset });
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
      for (const end of ends) written.set(partitionKey(end), await offsets?.advance(end));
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
    this.#database ??= await openDatabase(config, 'write', signal);
    try {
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
    const { config, log, errors } = this.#context;
    const tables = new Tables(database, config, log);
    const rows: Row[] = [];
    for (const record of records) {
      try {
        const row = this.#rowOf(record);
        if (row !== undefined && (await tables.fit(row))) rows.push(row);
      } catch (error) {
        if (!(error instanceof DataError)) throw error;
        errors.report(record, error);
      }
    }
    return rows;
  }

  /** Warns at each power of ten. */
  #countUnmatched(count: number): void {
    for (let i = 0; i < count; i++)
      if (Number.isInteger(Math.log10(++this.#unmatched)))
        this.#context.log.warn({ records: this.#unmatched }, 'insert.mode=update skips records whose row is missing');
    if (count > 0) this.#context.gauge('unmatched_records', this.#unmatched);
  }

  /** Halves refused rows until the single rows that cause it are found. */
  async #write(database: Database, rows: readonly Row[]): Promise<void> {
    await database.run('SAVEPOINT part');
    const result = await writeRows(database, rows, this.#context.config['batch.size']).catch(async (error) => {
      if (!(error instanceof DataError)) throw error;
      await database.run('ROLLBACK TO SAVEPOINT part');
      return error;
    });
    await database.run('RELEASE SAVEPOINT part');
    if (typeof result === 'number') return this.#countUnmatched(result);
    if (rows.length === 1) return this.#context.errors.report((rows[0] as Row).record, result);
    await this.#write(database, rows.slice(0, rows.length >> 1));
    await this.#write(database, rows.slice(rows.length >> 1));
  }
}
