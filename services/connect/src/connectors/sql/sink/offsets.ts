import type { TopicPartition } from '@naru/client';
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

  /** Needs no privilege to create tables if the table exists, and tolerates that another task creates it. */
  async ensure(): Promise<void> {
    const { dialect, columns, run } = this.#database;
    const exists = async (): Promise<boolean> => (await columns({ name: this.#name })).length > 0;
    if (await exists()) return;
    const text = dialect.typeName({ kind: 'string' }, true);
    await run(`CREATE TABLE ${this.#table} (connector ${text}, topic ${text}, kafka_partition INTEGER,
      next_offset BIGINT NOT NULL, PRIMARY KEY (connector, topic, kafka_partition))`).catch(async (error) => {
      if (!(await exists())) throw error;
    });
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
  async advance(next: TopicOffset): Promise<bigint> {
    const { dialect, run } = this.#database;
    const stored = await this.read(next);
    const values = [next.offset, this.#connector, next.topic, next.partition];
    const marks = values.map((_, i) => dialect.parameter(i + 1));
    if (stored === undefined)
      await run(
        `INSERT INTO ${this.#table} (next_offset, connector, topic, kafka_partition) VALUES (${marks})`,
        values,
      );
    else if (stored < next.offset)
      await run(`UPDATE ${this.#table} SET next_offset = ${marks[0]} ${this.#where(2)}`, values);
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
