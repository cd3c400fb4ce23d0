// The servers compare tables with their copies. No code of Connect takes part.
import type { Session } from '../database/databases.ts';
import { type Column, foreignId, type History } from './history.ts';
import type { TypeValues } from './values.ts';

/** Values of one type must have the same text. Otherwise both are compared in the widest type of their category. */
export const postgresSame = `
  CREATE OR REPLACE FUNCTION same(a anyelement, b anycompatible, wide text) RETURNS boolean LANGUAGE plpgsql AS $$
  DECLARE texts text[] := ARRAY[concat(a), concat(b)]; result boolean; wide_text text;
  BEGIN
    IF num_nulls(a, b) > 0 OR texts[1] = texts[2] THEN RETURN num_nulls(a, b) <> 1; END IF;
    IF wide = '' OR pg_typeof(a) = pg_typeof(b) AND wide !~ 'interval' AND pg_typeof(a)::text !~ 'numeric' THEN RETURN false; END IF;
    IF pg_typeof(a)::text ~ 'real' THEN wide := replace(wide, 'numeric', 'real'); END IF;
    IF pg_typeof(a)::text ~ 'double' AND pg_typeof(b)::text ~ 'real' THEN
      RETURN bool_and((x IS NOT DISTINCT FROM y OR x = y::text::float8) IS TRUE) FROM unnest(ARRAY[a], ARRAY[b]) t(x, y);
    END IF;
    IF pg_typeof(a)::text ~ 'money' THEN EXECUTE format('SELECT $1::%s::text', wide) INTO wide_text USING a; texts[1] := wide_text; END IF;
    IF pg_typeof(b)::text ~ 'money' THEN EXECUTE format('SELECT $1::%s::text', wide) INTO wide_text USING b; texts[2] := wide_text; END IF;
    IF pg_typeof(b)::text ~ 'boolean' THEN texts[2] := translate(texts[2], 'tf', '10'); END IF;
    EXECUTE format('SELECT %L::%3$s = %2$L::%3$s', texts[1], texts[2], wide) INTO result;
    RETURN result;
  EXCEPTION WHEN data_exception THEN RETURN false;
  END $$`;

export function widest({ type, category }: Pick<TypeValues, 'type' | 'category'>): string {
  const wide = {
    N: 'numeric',
    D: /^time(?!stamp)/.test(type) ? 'timetz' : 'timestamptz',
    T: 'interval',
    V: 'varbit',
    S: '',
    U: '',
  }[category];
  return wide && type.endsWith('[]') ? `${wide}[]` : wide;
}

/** Compares the result of a transform with a cast of its input. An input that cannot be cast has no right result. */
export const postgresSameCast = `
  CREATE OR REPLACE FUNCTION same_cast(a text, b anyelement, type text) RETURNS boolean LANGUAGE plpgsql AS $$
  DECLARE result boolean;
  BEGIN
    EXECUTE format('SELECT same($1::%s, $2, %1$L)', type) INTO result USING a, b;
    RETURN result;
  EXCEPTION WHEN data_exception THEN RETURN false;
  END $$`;

/** The condition under which the column of the source `a` has the value `b`. */
type Equality = (column: Column, b: string) => string;

const postgresEquality: Equality = ({ name, kind, output }, b) => {
  if (output) return `same_cast(a.${name}::text, ${b}, '${output}')`;
  const isSame = `same(a.${name}, ${b}, '${widest(kind)}')`;
  // Without a schema, an array arrives as JSON.
  const isSameJson = `pg_typeof(${b}) = 'jsonb'::regtype AND to_jsonb(a.${name}) = to_jsonb(${b})`;
  return kind.type.endsWith('[]') ? `${isSame} OR ${isSameJson}` : isSame;
};

/** Several bits are bytes in a column that the sink has created, and one is a boolean. */
const mysqlEquality: Equality = ({ name, kind }, b) =>
  'ND'.includes(kind.category) || /^bit(?:\(1\))?$/.test(kind.type)
    ? `a.${name} <=> ${b}`
    : `CAST(a.${name} AS BINARY) <=> CAST(${b} AS BINARY)`;

/** Without a schema, the sink creates columns of text for bytes and times. The server reads them back. */
function parsed({ kind: { type } }: Column, b: string, isMysql: boolean): string {
  if (!isMysql) return type === 'bytea' ? `decode(${b}, 'base64')` : b;
  if (/^(?:datetime|timestamp)/.test(type)) return `CONVERT_TZ(REPLACE(${b}, 'Z', ''), '+00:00', @@time_zone)`;
  return /binary|blob|^bit\((?!1\))/.test(type) ? `FROM_BASE64(${b})` : b;
}

/** Returns the names of the columns of each table that has rows of the copy. */
async function copiesOf(session: Session, history: History, name: string, isMysql: boolean) {
  // The source may report the rows under the names of the partitions.
  const tables = history.draws.has('whole-schema')
    ? `'copy.' || relname FROM pg_class WHERE oid = to_regclass('${name}')
        OR oid IN (SELECT relid FROM pg_partition_tree(to_regclass('${name}')))`
    : `'${history.copy}'`;
  const rows = await session.query<{ copy: string; name: string }>(
    isMysql
      ? `SELECT table_name AS copy, column_name AS name FROM information_schema.columns
          WHERE table_schema = 'test' AND table_name = ${tables}`
      : `SELECT copy, attname AS name FROM unnest(ARRAY(SELECT ${tables})) copy
          JOIN pg_attribute ON attrelid = to_regclass(copy)`,
  );
  return Map.groupBy(rows, ({ copy }) => copy);
}

/** Describes a difference between a table and its copy after a round. Returns undefined if they are equal. */
export async function differenceOf(
  session: Session,
  history: History,
  round: number,
  isMysql: boolean,
): Promise<string | undefined> {
  const state = history.states[round];
  if (state === undefined) return undefined;
  const { name, key, columns } = state;
  const copies = await copiesOf(session, history, name, isMysql);
  const text = (sql: string): string => `left(coalesce(CAST(${sql} AS ${isMysql ? 'char' : 'text'}), 'null'), 40)`;
  const ids = [...copies.keys()].map((copy) => `SELECT id FROM ${copy}`);
  const foreign = history.draws.has('shared-copy') ? ` UNION ALL SELECT ${foreignId}, 1` : '';
  const hasTexts = history.draws.has('schemaless') && !history.draws.has('own-copy');
  const selects = [
    `SELECT concat('the id ', id, CASE WHEN sum(n) > 0 THEN ' is missing' ELSE ' is extra' END) AS text FROM (
      SELECT id, 1 AS n FROM ${name}${foreign}
      ${ids.map((one) => `UNION ALL SELECT CAST(id AS decimal), -1 FROM (${one}) copied`).join(' ')}
    ) ids GROUP BY id HAVING sum(n) <> 0`,
  ];
  for (const [copy, copied] of copies) {
    // The sink creates a column only for a record that has it.
    const valueFor = (one: string): string =>
      copied.some((other) => other.name === one) ? `b.${one}` : "nullif('', '')";
    const isPair = key.map((one) => `concat(a.${one}) = concat(${valueFor(one)})`).join(' AND ');
    selects.push(`SELECT concat('the key of the id ', id, ' differs') FROM ${copy} b
      WHERE id <> ${foreignId} AND NOT EXISTS (SELECT 1 FROM ${name} a WHERE ${isPair})`);
    for (const column of columns.filter(({ isSecret }) => !isSecret)) {
      const b = hasTexts ? parsed(column, valueFor(column.name), isMysql) : valueFor(column.name);
      const label = `${column.name} ${column.kind.type}`.replaceAll("'", '');
      selects.push(`SELECT concat('${label}: ', ${text(`a.${column.name}`)}, ' became ', ${text(b)})
        FROM ${name} a JOIN ${copy} b ON ${isPair}
        WHERE (${(isMysql ? mysqlEquality : postgresEquality)(column, b)}) IS NOT TRUE`);
    }
  }
  for (const select of selects) {
    const [row] = await session.query<object>(`${select} LIMIT 1`).catch((error) => [{ error }]);
    if (row) return String(Object.values(row)[0]);
  }
  return undefined;
}
