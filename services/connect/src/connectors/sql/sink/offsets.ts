import type { TopicPartition } from '@naru/client';
import { ConnectError, DataError, RetriableError } from '../../../api/errors.ts';
import type { TopicOffset } from '../../../api/record.ts';
import type { Database } from '../database.ts';

/** The next offset of each partition, in a table of the target database. */
export class OffsetsTable {
  readonly #database: Database;
  readonly #name: string;
  readonly #table: string;
  readonly #connector: string;

  constructor(database: Database, name: string, connector: string) {
    this.#database = database;
    this.#name = name;
    this.#table = database.dialect.quote(name);
    this.#connector = connector;
  }

  /** Needs no privilege to create or alter tables if the table exists, and tolerates that another task creates it. */
  async ensure(): Promise<void> {
    const { dialect, columns, run } = this.#database;
    const names = async (): Promise<string[]> => (await columns({ name: this.#name })).map(({ name }) => name);
    const before = await names();
    if (before.includes('topic_id')) return;
    const text = dialect.typeName({ kind: 'string' }, true);
    const create = `CREATE TABLE ${this.#table} (connector ${text}, topic ${text}, kafka_partition INTEGER,
      next_offset BIGINT NOT NULL, topic_id ${text}, PRIMARY KEY (connector, topic, kafka_partition))`;
    const sql = before.length === 0 ? create : `ALTER TABLE ${this.#table} ADD topic_id ${text}`;
    await run(sql).catch(async (error) => {
      if (error instanceof RetriableError) throw error;
      if (!(await names()).includes('topic_id'))
        throw new ConnectError(
          `exactly.once needs a table for offsets and topic ids (${error.message}): run \`${sql}\``,
        );
    });
  }

  async topicId({ topic, partition }: TopicPartition): Promise<string | undefined> {
    const sql = `SELECT topic_id FROM ${this.#table} ${this.#where(1)}`;
    const [row] = await this.#database.select(sql, [this.#connector, topic, partition]);
    return row?.[0]?.toString();
  }

  /** Locks the offset until the end of the transaction. */
  async read({ topic, partition }: TopicPartition): Promise<bigint | undefined> {
    const sql = `SELECT next_offset FROM ${this.#table} ${this.#where(1)} ${this.#database.dialect.forUpdate}`;
    const [row] = await this.#database.select(sql, [this.#connector, topic, partition]);
    return row && BigInt(row[0] as string);
  }

  /**
   * Raises the offset and returns its previous value. If two tasks write the same records, the second one waits for
   * the lock and then finds them written, or it violates the primary key.
   */
  async advance(next: TopicOffset, topicId: string | undefined): Promise<bigint> {
    const { dialect, run } = this.#database;
    const stored = await this.read(next);
    const changes = { next_offset: next.offset, ...(topicId && { topic_id: topicId }) };
    const names = Object.keys(changes);
    const values = [...Object.values(changes), this.#connector, next.topic, next.partition];
    const marks = values.map((_, i) => dialect.parameter(i + 1));
    if (stored === undefined) {
      const sql = `INSERT INTO ${this.#table} (${names}, connector, topic, kafka_partition) VALUES (${marks})`;
      await run(sql, values).catch((error) => {
        throw error instanceof DataError ? new RetriableError(error.message) : error;
      });
    } else if (stored < next.offset) {
      const assignments = names.map((name, i) => `${name} = ${marks[i]}`);
      await run(`UPDATE ${this.#table} SET ${assignments} ${this.#where(names.length + 1)}`, values);
    }
    return stored ?? 0n;
  }

  async forget({ topic, partition }: TopicPartition): Promise<void> {
    await this.#database.run(`DELETE FROM ${this.#table} ${this.#where(1)}`, [this.#connector, topic, partition]);
  }

  #where(firstParameter: number): string {
    const equal = (name: string, i: number): string =>
      `${name} = ${this.#database.dialect.parameter(firstParameter + i)}`;
    return `WHERE ${['connector', 'topic', 'kafka_partition'].map(equal).join(' AND ')}`;
  }
}
