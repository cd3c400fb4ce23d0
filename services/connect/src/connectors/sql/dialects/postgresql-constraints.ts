import {
  type Constraints,
  type Database,
  type Dialect,
  findColumn,
  haveSameNames,
  primaryKeyOf,
  quoteTable,
} from '../database.ts';

const uniqueSql = `
  SELECT indexrelid, attname FROM pg_index
    JOIN pg_attribute ON attrelid = indrelid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])
  WHERE indrelid = to_regclass($1) AND indisunique AND indpred IS NULL AND indexprs IS NULL`;
const referencesSql = 'SELECT 1 FROM pg_constraint WHERE confrelid = to_regclass($1)';
const primaryKeySql = "SELECT conname FROM pg_constraint WHERE conrelid = to_regclass($1) AND contype = 'p'";
const dropSql = `
  SELECT format('ALTER TABLE %s DROP CONSTRAINT %I', conrelid::regclass, conname) FROM pg_constraint
  WHERE conrelid = to_regclass($1) AND conname = $2 AND contype <> 'p'
  UNION ALL
  SELECT format('DROP INDEX %s', oid::regclass) FROM pg_index JOIN pg_class ON oid = indexrelid
  WHERE indrelid = to_regclass($1) AND relname = $2 AND NOT indisprimary
  ORDER BY 1`;
const addLabelSql = "SELECT format('ALTER TYPE %s ADD VALUE IF NOT EXISTS %L', to_regtype($1), $2::text)";

/** The server itself converts values and defaults between the types of each of these groups. */
const related = [/^(?:smallint|integer|bigint|real|double|numeric)[^[]*$/, /^(?:date\b|timestamp)[^[]*$/];

export function constraintsOf(dialect: Dialect, select: Database['select']): Constraints {
  const { quote, typeName } = dialect;
  return {
    uniqueColumns: (table) => select(uniqueSql, [quoteTable(dialect, table)]),
    isReferenced: async (table) => (await select(referencesSql, [quoteTable(dialect, table)])).length > 0,
    async remedyFor(table, message) {
      const label = /^PostgreSQL: invalid input value for enum ([\w."]+): "(.*)"$/s.exec(message);
      if (label) return String(await select(addLabelSql, label.slice(1)));
      const name = /^PostgreSQL: (?:duplicate|conflicting|new row) .* constraint "(.*)"$/.exec(message)?.[1];
      return name && (await select(dropSql, [quoteTable(dialect, table), name]))[0]?.toString();
    },
    async statementsFor(name, columns, { typed, optional, key }) {
      const table = quoteTable(dialect, name);
      // Foreign keys depend on the constraint, so it stays if only the types of its columns change.
      const hasNewKey = key !== undefined && !haveSameNames(key, primaryKeyOf(columns));
      const oldKeys = hasNewKey ? await select(primaryKeySql, [table]) : [];
      const clauses = oldKeys.map(([constraint]) => `DROP CONSTRAINT ${quote(String(constraint))}`);
      for (const one of optional) clauses.push(`ALTER ${quote(one.name)} DROP NOT NULL`);
      for (const one of typed) {
        const old = findColumn(columns, one.name);
        const [column, type] = [quote(one.name), typeName(one.type, key?.includes(one) ?? false)];
        if (old === undefined) clauses.push(`ADD COLUMN ${column} ${type}`);
        else if (type === 'text' || related.some((group) => group.test(old.declared) && group.test(type)))
          clauses.push(`ALTER ${column} TYPE ${type}`);
        else
          clauses.push(`ALTER ${column} DROP DEFAULT`, `ALTER ${column} TYPE ${type} USING ${column}::text::${type}`);
      }
      if (hasNewKey && key.length > 0) clauses.push(`ADD PRIMARY KEY (${key.map((one) => quote(one.name))})`);
      return [`ALTER TABLE ${table} ${clauses.join(', ')}`];
    },
  };
}
