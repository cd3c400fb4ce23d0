import { type Constraints, type Database, type Dialect, findColumn, primaryKeyOf } from '../database.ts';

const uniqueSql = `SELECT list.name, info.name FROM pragma_index_list(?) list, pragma_index_info(list.name) info
  WHERE list."unique" AND NOT list.partial`;
const referencesSql = `SELECT 1 FROM sqlite_schema t, pragma_foreign_key_list(t.name) f
  WHERE t.type = 'table' AND f."table" = ? COLLATE NOCASE`;
const definitionsSql = `SELECT sql FROM sqlite_schema WHERE tbl_name = ? COLLATE NOCASE AND sql IS NOT NULL
  ORDER BY type <> 'table'`;

/** The parts of a definition that its list of columns does not show. */
const customParts = /\b(?:AS|AUTOINCREMENT|CHECK|COLLATE|CONFLICT|DEFAULT|REFERENCES|STRICT|UNIQUE|VIRTUAL|WITHOUT)\b/i;
const rebuilt = 'naru_connect_rebuilt';

export function constraintsOf({ quote, typeName }: Dialect, select: Database['select']): Constraints {
  const isReferenced: Constraints['isReferenced'] = async ({ name }) =>
    (await select(referencesSql, [name])).length > 0;
  return {
    uniqueColumns: ({ name }) => select(uniqueSql, [name]),
    isReferenced,
    // SQLite cannot alter a column or a key, so the table is built again with its rows, indexes and triggers.
    async statementsFor(name, columns, { typed, optional, key: newKey }) {
      const key = newKey ?? primaryKeyOf(columns);
      const [definition = '', ...dependents] = (await select(definitionsSql, [name.name])).map(String);
      if (customParts.test(definition.replace(/"[^"]*"/g, '')) || (await isReferenced(name))) return [];
      const types = new Map(columns.map((one) => [one.name, one.declared]));
      for (const one of typed) types.set(one.name, typeName(one.type, false));
      const parts = Array.from(types, ([column, type]) => {
        const old = findColumn(columns, column);
        return `${quote(column)} ${type}${old?.isRequired && !optional.includes(old) ? ' NOT NULL' : ''}`;
      });
      if (key.length > 0) parts.push(`PRIMARY KEY (${key.map((one) => quote(one.name))})`);
      const [table, names] = [quote(name.name), columns.map((one) => quote(one.name))];
      return [
        // Otherwise, a view on the table would make the renaming fail.
        'PRAGMA legacy_alter_table = ON',
        `CREATE TABLE ${rebuilt} (${parts.join(', ')})`,
        `INSERT INTO ${rebuilt} (${names}) SELECT ${names} FROM ${table}`,
        `DROP TABLE ${table}`,
        `ALTER TABLE ${rebuilt} RENAME TO ${table}`,
        ...dependents,
      ];
    },
  };
}
