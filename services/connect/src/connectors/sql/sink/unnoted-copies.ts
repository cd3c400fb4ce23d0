import type { TableName, ValueType } from '../database.ts';
import type { Copies, Shape } from './copies.ts';
import { hasSchema } from './migrations.ts';
import type { Row } from './rows.ts';

interface Written {
  readonly table: TableName;
  readonly key: NonNullable<Shape['key']>;
  readonly types: Map<string, ValueType>;
}

/** Remembers the tables that a task fills, and their first types, until the database has a table for these notes. */
export class UnnotedCopies {
  readonly #topics = new Map<string, Written[]>();

  add(row: Row): undefined {
    if (row.action === 'truncate') return;
    const { table, keys, cells, record } = row;
    const all = this.#topics.get(record.origin.topic) ?? [];
    let written = all.find((one) => one.table.name === table.name && one.table.schema === table.schema);
    if (written === undefined) {
      written = { table, key: keys.map(({ name }) => ({ name })), types: new Map() };
      this.#topics.set(record.origin.topic, [...all, written]);
    }
    for (const cell of [...keys, ...cells])
      if (!written.types.has(cell.name) && hasSchema(row, cell)) written.types.set(cell.name, cell.encoding!.type);
  }

  /** Notes the tables of a claimed topic, or its likely table if this task has written none. */
  async store(topic: string, copies: Copies): Promise<void> {
    for (const { table, key, types } of this.#topics.get(topic) ?? []) {
      const copy = await copies.load(topic, table);
      if (copy.shape === '{}') await copies.change(copy, () => ({ key, types: [...types] }));
    }
    this.#topics.delete(topic);
    await copies.of(topic);
  }
}
