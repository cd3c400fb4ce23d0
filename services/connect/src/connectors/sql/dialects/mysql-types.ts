import type mysql from 'mysql2';
import type { Kind as ValueKind } from '../../../data/types.ts';
import type { ColumnType, Kind, Rows, TableColumn, ValueType } from '../database.ts';
import { quoted } from './common.ts';

/** What differs between MySQL and MariaDB. */
export interface Flavor {
  /** A collation that tells all texts apart, also by their trailing spaces. MySQL has one since 8.0.17. */
  readonly exactCollation?: string | undefined;
  readonly isMariaDb: boolean;
  /** Whether the server refuses a table without a primary key, or adds one. */
  readonly needsKeys?: boolean;
}

export const quote = (name: string): string => quoted(name, '`', name.length > 64);

const text = 'LONGTEXT CHARACTER SET utf8mb4';
const precisionMax = 65;
const scaleMax = ({ isMariaDb }: Flavor): number => (isMariaDb ? 38 : 30);

/** MySQL's JSON would round the numbers of a document, and reorder its names. */
const typeNames: Readonly<Record<ValueKind, string>> = {
  ...{ int8: 'SMALLINT', int16: 'SMALLINT', int32: 'INT', int64: 'BIGINT', boolean: 'BOOLEAN' },
  ...{ float: 'FLOAT', double: 'DOUBLE', decimal: 'DECIMAL(65,30)' },
  ...{ string: text, uuid: 'CHAR(36)', bytes: 'LONGBLOB', bits: text },
  ...{ date: 'DATE', time: 'TIME(6)', zonedTime: text, timestamp: 'DATETIME(6)', instant: 'DATETIME(6)' },
  ...{ duration: 'BIGINT', interval: text },
  ...{ json: text, array: 'JSON', map: 'JSON', struct: 'JSON' },
};

export function typeName({ kind, scale }: ValueType, isKey: boolean, flavor: Flavor): string {
  const name = typeNames[kind];
  if (isKey && (name === text || name === 'JSON'))
    return `VARCHAR(255) COLLATE ${flavor.exactCollation ?? 'utf8mb4_bin'}`;
  if (isKey && kind === 'bytes') return 'VARBINARY(255)';
  return scale === undefined ? name : `DECIMAL(${precisionMax},${Math.min(Math.max(scale, 0), scaleMax(flavor))})`;
}

const keyBytesMax = 3_072;
/** The sizes of the fixed types that do not have 8 bytes. */
const keyBytes: Partial<Record<ValueKind, number>> = {
  ...{ int8: 2, int16: 2, int32: 4, boolean: 1, float: 4, decimal: 30, uuid: 144, date: 3, time: 6 },
};

/** Divides the size of an index equally among the columns of a key that have a variable length. */
export function keyTypeNames(types: readonly ValueType[], flavor: Flavor, lengthMax = keyBytesMax): string[] {
  const names = types.map((type) => typeName(type, true, flavor));
  let [free, bytesPerUnit] = [keyBytesMax, 0];
  for (const [i, name] of names.entries()) {
    if (name.startsWith('VAR')) bytesPerUnit += name.startsWith('VARCHAR') ? 4 : 1;
    else free -= keyBytes[types[i]!.kind] ?? 8;
  }
  const length = Math.min(lengthMax, Math.floor(free / bytesPerUnit));
  return names.map((name) => name.replace('(255)', `(${length})`));
}

const counter = 'BIGINT UNSIGNED NOT NULL AUTO_INCREMENT';
/** The column that `sql_generate_invisible_primary_key` adds. */
export const rowId: string = `my_row_id ${counter} INVISIBLE PRIMARY KEY`;

/** A key can be written twice, and can be too long for an index. So the index is not unique, and has prefixes. */
export function tableOfKeys(keys: readonly TableColumn[]): string {
  const share = Math.floor(keyBytesMax / 4 / keys.length);
  const parts = keys.map(({ name, declared, collation, type }) => {
    // The catalog cannot spell every label of an enum.
    const ownType = declared.includes('?') ? 'text' : declared;
    const length = Math.min(share, type.length ?? Math.floor((type.byteLength ?? keyBytesMax) / 4));
    return {
      column: `${quote(name)} ${ownType}${collation ? ` COLLATE ${collation}` : ''} NULL`,
      indexed: quote(name) + (/^\w*(?:char|text|binary|blob)/.test(ownType) ? `(${length})` : ''),
    };
  });
  const [columns, index] = [parts.map((one) => one.column), parts.map((one) => one.indexed)];
  return `(naru_connect_row ${counter} PRIMARY KEY, ${columns}, KEY (${index}))`;
}

export const columnsSql = `
  SELECT column_name, column_type, column_key, is_nullable, extra, collation_name, character_maximum_length,
    CONCAT(extra, column_comment, IF(column_default <> 'NULL', 'default', ''))
  FROM information_schema.columns WHERE table_schema = COALESCE(?, DATABASE()) AND table_name = ?
  ORDER BY ordinal_position`;

export function tableColumn(row: readonly unknown[], flavor: Flavor): TableColumn {
  const [name = '', declared = '', key, nullable, extra = '', collation = '', length, attributes] = row.map((value) =>
    String(value ?? ''),
  );
  const type = columnType(declared, Number(length), collation);
  const isRequired = nullable === 'NO';
  // MODIFY discards the attributes that it does not repeat.
  const modify = (wider: string | undefined): string | undefined =>
    wider && attributes === '' ? `MODIFY ${quote(name)} ${wider} ${isRequired ? 'NOT ' : ''}NULL` : undefined;
  const widerName = (wider: ValueType): string | undefined => {
    const { kind, scale = 0, precision = 0 } = wider;
    const isFloat = type.kind === 'float' || type.kind === 'double';
    if (kind === 'decimal' && (isFloat || scale > scaleMax(flavor) || precision > precisionMax)) return undefined;
    const result = type.kind === 'timestamptz' && kind === 'instant' ? 'TIMESTAMP(6)' : typeName(wider, false, flavor);
    // An index cannot have values of any length.
    if (kind === 'bits' || kind === 'zonedTime' || (key !== '' && result.startsWith('LONG'))) return undefined;
    return collation ? `LONGTEXT COLLATE ${collation}` : result;
  };
  const isVarying = declared.startsWith('varchar');
  return {
    ...{ name, declared, collation, type, isKey: key === 'PRI', isRequired, isCustom: attributes !== '' },
    isRowId: name === 'my_row_id' && key === 'PRI' && /auto_increment.*INVISIBLE/.test(extra),
    generation: /(?:VIRTUAL|STORED) GENERATED/.test(extra) ? 'expression' : undefined,
    widen: (wider) => modify(widerName(wider)),
    unpad:
      key === 'PRI' && isVarying && flavor.exactCollation && collation === 'utf8mb4_bin'
        ? modify(`${declared} COLLATE ${flavor.exactCollation}`)
        : undefined,
    cast: type.kind === 'bits' ? (mark) => `CAST(CONV(${mark}, 2, 10) AS UNSIGNED)` : undefined,
    round: (mark) => `CAST(${mark} AS ${type.kind === 'time' ? 'TIME' : 'DATETIME'}(${type.scale}))`,
    // A CHAR has no trailing spaces.
    exact:
      type.kind === 'string' && collation !== flavor.exactCollation
        ? (sql) => `CAST(${declared.startsWith('char') ? 'RTRIM' : ''}(CONVERT(${sql} USING utf8mb4)) AS BINARY)`
        : undefined,
  };
}

const integerBits = new Map(Object.entries({ tinyint: 7, smallint: 15, mediumint: 23, int: 31, bigint: 63 }));

function columnType(declared: string, length: number, collation: string): ColumnType {
  const [, name = '', ...numbers] = /^(\w*)(?:\((\d+)(?:,(\d+))?\))?/.exec(declared)!;
  const [size, scale] = numbers.map((digits) => (digits === undefined ? undefined : Number(digits)));
  const [bits, isUnsigned] = [integerBits.get(name), declared.includes('unsigned')];
  if (bits !== undefined) return { kind: 'integer', bits: bits + Number(isUnsigned), isUnsigned };
  if (/binary|blob/.test(name)) return { kind: 'bytes', length, isFixed: name === 'binary' };
  if (name.endsWith('text') && collation.startsWith('utf8')) return { kind: 'string', byteLength: length };
  if (/char|text/.test(name)) return { kind: 'string', length };
  switch (name) {
    case 'decimal':
    case 'float':
    case 'double':
      return { kind: name, precision: size, scale };
    case 'year':
    case 'date':
    case 'time':
      return { kind: name, scale: size ?? 0 };
    case 'datetime':
    case 'timestamp':
      return { kind: name === 'datetime' ? 'timestamp' : 'timestamptz', scale: size ?? 0 };
    case 'enum':
    case 'set': {
      const labels = Array.from(declared.matchAll(/'((?:[^']|'')*)'/g), ([, one]) => one!.replace(/(['\\])\1/g, '$1'));
      // The catalog has a question mark for a character outside of the Basic Multilingual Plane.
      return declared.includes('?') ? { kind: 'other' } : { kind: name, labels };
    }
    case 'bit':
      return { kind: 'bits', length: size, isFixed: true };
    default:
      return name === 'json' ? { kind: name, bits: 64 } : { kind: 'other' };
  }
}

/** The protocol's codes of the types that are neither text nor bytes. */
const codes = {
  ...{ int16: [1, 2, 13], int32: [3, 9], int64: [8], float: [4], double: [5], decimal: [0, 246] },
  ...{ date: [10], time: [11], timestamp: [12], timestamptz: [7], json: [245, 255] },
};
const kinds = new Map(Object.entries(codes).flatMap(([kind, all]) => all.map((code) => [code, kind as Kind])));

const [unsignedFlag, binaryCharacterSet, tinyType, bitType] = [32, 63, 1, 16];
const unsignedKinds: Partial<Record<Kind, Kind>> = { int16: 'int32', int32: 'int64' };

export function resultColumn(field: mysql.FieldPacket): Rows['columns'][number] {
  const { name, columnType = -1, columnLength = 0, decimals: scale } = field;
  const isUnsigned = (Number(field.flags) & unsignedFlag) !== 0;
  const kind = kinds.get(columnType) ?? (field.characterSet === binaryCharacterSet ? 'bytes' : 'string');
  if (columnType === bitType && columnLength === 1) return { name, kind: 'boolean' };
  if (kind === 'time' || (kind === 'int64' && isUnsigned)) return { name, kind, isWide: true };
  // The length includes the sign and the decimal point.
  if (kind === 'decimal')
    return { name, kind, scale, precision: columnLength - Number(!isUnsigned) - Number(scale > 0) };
  return { name, kind: (isUnsigned && columnType !== tinyType && unsignedKinds[kind]) || kind };
}
