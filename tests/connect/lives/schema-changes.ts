// Generates tables and their migrations.
import type { Dice } from '../../schema-registry/oracle/dice.ts';
import type { Column, Table } from './catalog.ts';
import { anyWrite, insertInto } from './writes.ts';

/** The types that a column can have, and those that it can be changed to. `$` stands for the column. */
const typeChanges: Readonly<Record<string, readonly string[]>> = {
  boolean: ['smallint USING $::int', 'text'],
  smallint: ['integer', 'boolean USING $ > 0'],
  integer: [
    'bigint',
    'text',
    'numeric(10,2)',
    'uuid USING md5($::text)::uuid',
    "date USING date '2024-02-01' + $",
    "interval USING $ * interval '1 s'",
    'integer USING $ + 1',
  ],
  bigint: ['numeric', 'timestamptz USING to_timestamp($ % 2000000000)', 'integer USING $ % 1000'],
  'numeric(10,2)': ['numeric(12,4)', 'bigint USING $ * 100', 'double precision'],
  'numeric(12,4)': ['numeric(10,2)', 'numeric'],
  numeric: ['numeric(30,4)'],
  real: ['double precision'],
  'double precision': ['numeric(12,4)'],
  'character(8)': ['text'],
  'character varying(20)': ['text', 'varchar(40)'],
  text: ["bytea USING convert_to($, 'UTF8')", 'varchar(20) USING left($, 20)', 'jsonb USING to_jsonb($)'],
  bytea: ["text USING encode($, 'hex')"],
  uuid: ['text'],
  date: ['timestamp', 'text'],
  'timestamp(3) without time zone': ['timestamp'],
  'timestamp without time zone': ['timestamptz', "timestamptz USING $ AT TIME ZONE 'Asia/Seoul'", 'date'],
  'timestamp with time zone': ['timestamp(3)', 'bigint USING extract(epoch FROM $)'],
  interval: ['integer USING extract(epoch FROM $)'],
  json: ['jsonb'],
  jsonb: ['text'],
  'text[]': ['jsonb USING to_jsonb($)'],
  'integer[]': ['bigint[]'],
  mood: ['text'],
};

const types = Object.keys(typeChanges);
const keys: readonly (readonly string[])[] = [
  ['integer'],
  ['integer'],
  ['bigint'],
  ['uuid'],
  ['varchar(20)'],
  ['numeric(10,2)'],
  ['integer', 'mood'],
  ['integer', 'timestamp'],
  ['text', 'text', 'text', 'text'],
];
const defaults = ['integer DEFAULT 7', "text DEFAULT 'new'", 'boolean DEFAULT true', "date DEFAULT '2024-02-29'"];
const bounds = (remainder: number): string => `FOR VALUES WITH (MODULUS 2, REMAINDER ${remainder})`;

export const createTypes = "CREATE TYPE mood AS ENUM ('sad', 'calm', 'glad')";

export function createTable(name: string, dice: Dice): string {
  const key = dice.pick(keys).map((type, i) => ({ name: `k${i}`, type }));
  const others = [0, 1, 2].map((i) => `v${i} ${dice.pick(types)}${dice.chance(0.3) ? ' NOT NULL' : ''}`);
  const columns = [...key.map(({ name, type }) => `${name} ${type}`), ...others];
  const create = `CREATE TABLE ${name} (${columns}, PRIMARY KEY (${key.map(({ name }) => name)}))`;
  if (dice.chance(0.85)) return create;
  const partitions = [0, 1].map((i) => `CREATE TABLE ${name}_part${i} PARTITION OF ${name} ${bounds(i)}`);
  return [`${create} PARTITION BY HASH (k0)`, ...partitions].join('; ');
}

/** Migrations by their names. One that the table does not allow is false or undefined. */
type Migrations = Readonly<Record<string, string | false | undefined>>;

function changeType({ sql }: Table, { name, declared }: Column, dice: Dice): string {
  const type = dice.pick(typeChanges[declared] ?? ['text']).replaceAll('$', name);
  return `ALTER TABLE ${sql} ALTER ${name} DROP DEFAULT, ALTER ${name} TYPE ${type}`;
}

/** `fresh` is a name that the database has not used yet. */
export function columnMigrations(table: Table, dice: Dice, fresh: string): Migrations {
  const alter = `ALTER TABLE ${table.sql}`;
  const [one, other] = dice.shuffled(table.columns.filter(({ isKey, isSerial }) => !isKey && !isSerial));
  const rename = (from: string, to: string): string => `${alter} RENAME ${from} TO ${to}`;
  const added = {
    add: `${alter} ADD ${fresh} ${dice.pick(types)}`,
    'add-default': `${alter} ADD ${fresh} ${dice.pick(defaults)} ${dice.pick(['NULL', 'NOT NULL'])}`,
  };
  if (one === undefined) return added;
  if (dice.chance(0.35)) return { type: changeType(table, one, dice) };
  const { name, declared } = one;
  return {
    ...added,
    drop: `${alter} DROP ${name}`,
    rename: rename(name, fresh),
    swap: other && `${rename(name, fresh)}; ${rename(other.name, name)}; ${rename(fresh, other.name)}`,
    replace: `${alter} DROP ${name}, ADD ${name} ${dice.pick([declared, dice.pick(types)])}`,
    backfill: `${alter} ADD ${fresh} text; UPDATE ${table.sql} SET ${fresh} = ${name}; ${alter} DROP ${name}; ${rename(fresh, name)}`,
    nullability: one.isRequired
      ? `${alter} ALTER ${name} DROP NOT NULL`
      : `DELETE FROM ${table.sql} WHERE ${name} IS NULL; ${alter} ALTER ${name} SET NOT NULL`,
  };
}

export function keyMigrations(table: Table, dice: Dice, fresh: string): Migrations {
  const alter = `ALTER TABLE ${table.sql}`;
  const key = table.columns.filter(({ isKey }) => isKey);
  const [one, names] = [dice.pick(key), key.map(({ name }) => name)];
  const rekey = (columns: readonly string[]): string =>
    `${alter} DROP CONSTRAINT ${table.keyConstraint}, ADD PRIMARY KEY (${columns})`;
  const isPlain = table.partitions.length === 0;
  return {
    'rename-key': `${alter} RENAME ${one.name} TO ${fresh}`,
    'key-type': isPlain && changeType(table, one, dice),
    'extend-key': `${alter} ADD ${fresh} integer NOT NULL DEFAULT 1; ${rekey([...names, fresh])}`,
    'shorten-key': isPlain && key.length > 1 && rekey(names.slice(0, -1)),
    'surrogate-key': isPlain && `${alter} ADD ${fresh} serial; ${rekey([fresh])}`,
  };
}

export function tableMigrations(table: Table, dice: Dice, fresh: string, publishesAll: boolean): Migrations {
  const { sql, partitions } = table;
  const alter = `ALTER TABLE ${sql}`;
  const [partition] = partitions;
  const label = table.columns.find(({ labels }) => labels.length > 0)?.labels[0];
  const writes = `${anyWrite(table, dice)}; ${insertInto(table, dice, 2)}`;
  return {
    create: createTable(fresh, dice),
    recreate: `DROP TABLE ${sql}; ${createTable(sql, dice)}`,
    'rename-table': `${alter} RENAME TO ${fresh}`,
    rebuild:
      !partition &&
      `CREATE TABLE ${fresh} (LIKE ${sql} INCLUDING INDEXES); INSERT INTO ${fresh} TABLE ${sql} ORDER BY ${table.columns.find(({ isKey }) => isKey)?.name} OFFSET 2; DROP TABLE ${sql}; ALTER TABLE ${fresh} RENAME TO ${sql}`,
    truncate: `TRUNCATE ${partition ?? sql}`,
    identity: [sql, ...partitions].map((name) => `ALTER TABLE ${name} REPLICA IDENTITY FULL`).join('; '),
    'add-label': label && `ALTER TYPE mood ADD VALUE '${fresh}'`,
    'rename-label': label && `ALTER TYPE mood RENAME VALUE '${label}' TO '${fresh}'`,
    // PostgreSQL refuses this for a table that a publication names.
    unlogged: publishesAll && !partition && `${alter} SET UNLOGGED; ${writes}; ${alter} SET LOGGED`,
    detach:
      partition &&
      `${alter} DETACH PARTITION ${partition}; DELETE FROM ${partition}; ${alter} ATTACH PARTITION ${partition} ${bounds(0)}`,
  };
}
