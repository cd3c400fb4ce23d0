import { type Constraints, type Database, findColumn, haveSameNames, primaryKeyOf, quoteTable } from '../database.ts';
import { type Flavor, keyTypeNames, quote, rowId, typeName } from './mysql-types.ts';

const uniqueSql = `SELECT index_name, column_name FROM information_schema.statistics
  WHERE table_schema = COALESCE(?, DATABASE()) AND table_name = ? AND non_unique = 0`;
const referencesSql = `SELECT 1 FROM information_schema.referential_constraints
  WHERE unique_constraint_schema = COALESCE(?, DATABASE()) AND referenced_table_name = ?`;

export function constraintsOf(flavor: Flavor, select: Database['select']): Constraints {
  return {
    uniqueColumns: ({ schema = null, name }) => select(uniqueSql, [schema, name]),
    isReferenced: async ({ schema = null, name }) => (await select(referencesSql, [schema, name])).length > 0,
    async statementsFor(table, columns, { typed, optional, key }) {
      const types = new Map(
        optional.map(({ name, declared, collation }) => [
          name,
          collation ? `${declared} COLLATE ${collation}` : declared,
        ]),
      );
      for (const { name, type } of typed) types.set(name, typeName(type, false, flavor));
      const keyTypes = keyTypeNames(key?.map(({ type }) => type) ?? [], flavor);
      // The lengths in a key depend on each other.
      for (const [i, one] of key?.entries() ?? [])
        if (typed.includes(one) || keyTypes[i]!.startsWith('VAR')) types.set(one.name, keyTypes[i]!);
      const clauses = Array.from(types, ([name, type]) => {
        const old = findColumn(columns, name);
        const isRequired = old?.isRequired && !optional.includes(old);
        return `${old ? 'MODIFY' : 'ADD COLUMN'} ${quote(name)} ${type}${isRequired ? ' NOT NULL' : ''}`;
      });
      const oldKey = primaryKeyOf(columns);
      if (key !== undefined && !haveSameNames(key, oldKey)) {
        if (oldKey.length > 0) clauses.unshift('DROP PRIMARY KEY');
        for (const { name, isRowId } of oldKey)
          if (isRowId && !findColumn(key, name)) clauses.push(`DROP COLUMN ${quote(name)}`);
        if (key.length === 0 && flavor.needsKeys) clauses.push(`ADD COLUMN ${rowId}`);
        if (key.length > 0) clauses.push(`ADD PRIMARY KEY (${key.map(({ name }) => quote(name))})`);
      }
      return [`ALTER TABLE ${quoteTable({ quote }, table)} ${clauses.join(', ')}`];
    },
  };
}
