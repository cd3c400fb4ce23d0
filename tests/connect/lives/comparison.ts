// The source's server reads the text of each copied value as the type of its own column, and compares both tables.
// No code of Connect or of `naru verify` takes part.
import type pg from 'pg';
import { type Column, literal, quote, type Table } from './catalog.ts';
import type { Target } from './targets.ts';

/** Types without a modifier, so that the cast cannot round a wrong value to the right one. */
const comparedTypes: readonly (readonly [RegExp, string])[] = [
  [/^(int\d|numeric|money)$/, 'numeric'],
  [/^(date|timestamp|timestamptz)$/, 'timestamptz'],
  [/^(bool|float\d|bytea|uuid|time|timetz|interval|jsonb|bpchar|inet)$/, '$1'],
];

function comparedType({ base, isArray }: Column): string {
  const [pattern, type] = comparedTypes.find(([one]) => one.test(base)) ?? [/.+/, 'text'];
  return base.replace(pattern, type) + (isArray ? '[]' : '');
}

const textOf = ({ name }: Column): string => `(copied ->> ${literal(name)})`;
/** An earlier release has written intervals to MySQL as microseconds. */
const microseconds = "'^-?[0-9]+$'";

/** The sink creates a column only for a record that has it, so a missing column counts as null. */
function copiedValue(column: Column, mayHaveMicroseconds: boolean): string {
  const text = textOf(column);
  if (column.isArray)
    return `CASE WHEN ${text} ^@ '[' THEN ARRAY(SELECT json_array_elements_text(${text}::json)) ELSE ${text}::text[] END`;
  return mayHaveMicroseconds ? `regexp_replace(${text}, ${microseconds}, '\\& microseconds')` : text;
}

/**
 * Returns a row that only the source has and one that only the copy has, or undefined if the tables are equal. An
 * earlier release has captured the source's transactions before `upgradeXid`.
 */
export async function differenceOf(
  source: pg.Client,
  table: Table,
  target: Pick<Target, 'product' | 'read'>,
  upgradeXid = 0,
): Promise<string | undefined> {
  const list = (valueFor: (column: Column) => string): string =>
    table.columns.map((one) => `${valueFor(one)}::${comparedType(one)} AS ${quote(one.name)}`).join();
  const durations = table.columns.filter((one) => target.product === 'MySQL' && one.base === 'interval');
  const hasMicroseconds = ['false', ...durations.map((one) => `${textOf(one)} ~ ${microseconds}`)].join(' OR ');
  const original = `SELECT ${list(({ name }) => quote(name))} FROM ${table.sql}`;
  const copied = `SELECT ${list((one) => copiedValue(one, durations.includes(one)))} FROM json_array_elements($1) copied`;
  const sql = `
    WITH naru_source AS (${original}), naru_copy AS (${copied})
    SELECT side || ' alone has ' || count(*) || ' such as ' || min(content) AS text FROM (
      SELECT 'the source' AS side, to_json(one.*)::text AS content FROM (TABLE naru_source EXCEPT ALL TABLE naru_copy) one
      UNION ALL SELECT 'the copy', to_json(one.*)::text FROM (TABLE naru_copy EXCEPT ALL TABLE naru_source) one
      UNION ALL SELECT 'the copy, with microseconds in later rows,', to_json(one.*)::text
        FROM (${copied} WHERE ${hasMicroseconds} EXCEPT ALL ${original} WHERE xmin::text::bigint < ${upgradeXid}) one
    ) unmatched GROUP BY side`;
  try {
    const { rows } = await source.query(sql, [JSON.stringify(await target.read(table.name))]);
    return rows.map(({ text }) => text.replace(/(\w{40})\w+/g, '$1...')).join(', and ') || undefined;
  } catch (error) {
    return `the copy cannot be read with the types of the source: ${error}`;
  }
}
