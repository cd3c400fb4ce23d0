import type { Dialect, TableColumn, ValueType } from '../database.ts';
import type { Config } from './settings.ts';

/** Reduces the names that a catalog and a statement have for a type to one, without sizes and collations. */
const spellings: readonly (readonly [RegExp, string])[] = [
  [/^tinyint\(1\)/, 'boolean'],
  [/\(.*\)| without time zone| character set .*| collate .*/g, ''],
  [/ with time zone/, 'tz'],
  [/^bit varying/, 'varbit'],
  [/^jsonb/, 'json'],
  [/^(?:character varying|varchar|\w+text\b)/, 'text'],
  [/^(?:varbinary|\w+blob\b)/, 'blob'],
];

const plain = (name: string): string =>
  spellings.reduce((text, [from, to]) => text.replace(from, to), name.toLowerCase());

/** Whether the sink would create the column with its present type, apart from the size. */
export function hasType({ declared, isKey }: TableColumn, type: ValueType, { typeName }: Dialect): boolean {
  const name = typeName(type, isKey);
  // In MariaDB, JSON is another name for text.
  return plain(declared) === plain(name) || (name === 'JSON' && declared === 'longtext');
}

const families = [/^(?:int\d+|float|double|decimal)$/, /^(?:date|timestamp|instant)$/, /^(?:time|zonedTime)$/];

/** Whether a value of the new type that fits a column for the old one keeps its meaning there. */
export function areRelated(old: ValueType, next: ValueType): boolean {
  const [from, to] = [old.items ?? old.kind, next.items ?? next.kind];
  if ((old.items === undefined) !== (next.items === undefined)) return false;
  // The text of these types is not the text of the values that their columns hold.
  if (to === 'string') return !['bytes', 'array', 'bits', 'duration'].includes(from);
  return families.some((one) => one.test(from) && one.test(to));
}

const numeric = new Set(['integer', 'decimal', 'float', 'double', 'money', 'year']);
const temporal = new Set(['date', 'time', 'timestamp', 'instant', 'duration']);

/** Whether a numeric column receives the number that represents a time, although no setting has asked for that. */
export function receivesCount(column: TableColumn, type: ValueType, config: Config, dialect: Dialect): boolean {
  if (!numeric.has(column.type.kind) || !temporal.has(type.items ?? type.kind)) return false;
  if (config['lossy.conversions'] === 'allow' || config['column.format'] === '0.3.0') return false;
  // A database without intervals has no other type for a duration.
  return !hasType(column, type, dialect);
}
