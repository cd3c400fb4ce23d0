import type pg from 'pg';
import type { Kind as ValueKind } from '../../../data/types.ts';
import { quoteName } from '../../postgres/client.ts';
import { numericSize } from '../../postgres/text.ts';
import type { ColumnType, Kind, Rows, TableColumn, ValueType } from '../database.ts';

const typeNames: Readonly<Record<ValueKind, string>> = {
  ...{ int8: 'smallint', int16: 'smallint', int32: 'integer', int64: 'bigint', boolean: 'boolean' },
  ...{ float: 'real', double: 'double precision', decimal: 'numeric' },
  ...{ string: 'text', uuid: 'uuid', bytes: 'bytea', bits: 'varbit' },
  ...{ date: 'date', time: 'time', zonedTime: 'timetz', timestamp: 'timestamp', instant: 'timestamptz' },
  ...{ duration: 'interval', interval: 'interval' },
  ...{ json: 'json', array: 'jsonb', map: 'jsonb', struct: 'jsonb' },
};

/** Only `json` keeps the text of a document, but only `jsonb` can be a key. */
export function typeName({ kind, items }: ValueType, isKey: boolean): string {
  return `${isKey && (items ?? kind) === 'json' ? 'jsonb' : typeNames[items ?? kind]}${items ? '[]' : ''}`;
}

/** Follows domains and arrays down to the type of a single value. */
export const columnsSql = (literal: string): string => `
  WITH RECURSIVE step AS (
    SELECT attnum AS number, atttypid AS type, atttypmod AS modifier, false AS is_array, false AS is_domain, 0 AS depth
    FROM pg_attribute WHERE attrelid = to_regclass(${literal}) AND attnum > 0
    UNION ALL
    SELECT number, CASE typtype WHEN 'd' THEN typbasetype ELSE typelem END, greatest(modifier, typtypmod),
      is_array OR typtype <> 'd', is_domain OR typtype = 'd', depth + 1
    FROM step JOIN pg_type ON oid = type WHERE typtype = 'd' OR typinput = 'array_in'::regproc)
  SELECT DISTINCT ON (number) attname, format_type(atttypid, atttypmod), typname, modifier, is_array,
    attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1]), attnotnull, attidentity = 'a', attgenerated <> '',
    is_domain OR attcollation <> typcollation
  FROM step JOIN pg_type t ON t.oid = type JOIN pg_attribute ON attrelid = to_regclass(${literal}) AND attnum = number
    LEFT JOIN pg_index ON indrelid = attrelid AND indisprimary
  ORDER BY number, depth DESC`;

export function tableColumn(row: readonly string[], moneyScale: number): TableColumn {
  const [name = '', declared = '', base = '', modifier, ...flags] = row;
  const [isArray, isKey = false, isRequired, isIdentity, isComputed, isCustom] = flags.map((flag) => flag === 't');
  const type = { ...columnType(base, Number(modifier), moneyScale), isArray };
  const brackets = isArray ? '[]' : '';
  const widen = (wider: ValueType): string => {
    const target = typeName(wider, isKey) + brackets;
    // The direct cast of a float keeps only 15 digits, and an oid has none.
    const needsText = wider.kind === 'decimal' && /^(?:float|oid)/.test(base);
    return `ALTER ${quoteName(name)} TYPE ${target}${needsText ? ` USING ${quoteName(name)}::text::${target}` : ''}`;
  };
  return {
    ...{ name, declared, type, isKey, isRequired, isCustom },
    generation: isComputed ? 'expression' : isIdentity ? 'identity' : undefined,
    widen: isCustom ? undefined : widen,
    round: (mark) => `${mark}::${declared}`,
    // The text of money depends on the locale.
    cast: base === 'money' ? (mark) => `${mark}::numeric${brackets}::money${brackets}` : undefined,
  };
}

/** The bits of years, months, days, hours, minutes and seconds in the modifier of an interval. */
const intervalBits = [18, 17, 19, 26, 27, 28];

function columnType(name: string, modifier: number, moneyScale: number): ColumnType {
  const size = modifier < 0 ? undefined : modifier;
  switch (name) {
    case 'int2':
    case 'int4':
    case 'int8':
      return { kind: 'integer', bits: 8 * Number(name.at(-1)) - 1 };
    case 'numeric':
      return { kind: 'decimal', ...(size !== undefined && numericSize(size)) };
    case 'money':
      return { kind: name, scale: moneyScale };
    case 'bpchar':
    case 'varchar':
      return { kind: 'string', length: size && size - 4 };
    case 'bit':
    case 'varbit':
      return { kind: 'bits', length: size, isFixed: name === 'bit' };
    case 'date':
    case 'time':
    case 'timetz':
    case 'timestamp':
    case 'timestamptz':
      return { kind: name, scale: size };
    case 'interval': {
      const intervalFields = intervalBits.findLastIndex((bit) => (modifier >> bit) & 1) + 1;
      return { kind: name, scale: Math.min(modifier & 0xffff, 6), intervalFields };
    }
    default:
      return plainTypes.get(name) ?? { kind: 'other' };
  }
}

const plainTypes = new Map<string, ColumnType>([
  ['bool', { kind: 'boolean' }],
  ['oid', { kind: 'integer', bits: 32, isUnsigned: true }],
  ['float4', { kind: 'float' }],
  ['float8', { kind: 'double' }],
  ['text', { kind: 'string' }],
  ['json', { kind: 'string', syntax: 'json' }],
  ['uuid', { kind: 'other', syntax: 'uuid' }],
  ['name', { kind: 'string', byteLength: 63 }],
  ['char', { kind: 'string', byteLength: 1 }],
  ['jsonb', { kind: 'json' }],
  ['bytea', { kind: 'bytes' }],
]);

export const oids: Readonly<Record<Kind, number>> = {
  ...{ boolean: 16, int16: 21, int32: 23, int64: 20, float: 700, double: 701, decimal: 1700, string: 25, bytes: 17 },
  ...{ date: 1082, time: 1083, timestamp: 1114, timestamptz: 1184, json: 3802, uuid: 2950 },
};
const kinds = new Map(Object.entries(oids).map(([kind, oid]) => [oid, kind as Kind]));

export function resultColumn({ name, dataTypeID, dataTypeModifier }: pg.FieldDef): Rows['columns'][number] {
  const kind = kinds.get(dataTypeID) ?? 'string';
  return { name, kind, ...(kind === 'decimal' && dataTypeModifier >= 0 && numericSize(dataTypeModifier)) };
}
