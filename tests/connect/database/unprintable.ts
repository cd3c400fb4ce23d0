/** The byte 0x81 is not UTF-8, and has no character in WIN1252. Both encodings of databases store it. */
export const invalidText = "E'caf\\x81'";
export const encodings = ['SQL_ASCII', 'WIN1252'] as const;

/** Runs a statement in which `%1$I` is a name with that byte. */
export const withInvalidName = (sql: string, suffix = ''): string =>
  `DO $$ BEGIN EXECUTE format($q$${sql}$q$, ${invalidText} || '${suffix}'); END $$`;

/** Creates a type of integers whose output function is one of the server's. The default refuses every value. */
export const typeWithOutput = (name: string, output = 'trigger_out'): string => `
  CREATE TYPE ${name};
  CREATE FUNCTION ${name}_in(cstring) RETURNS ${name} LANGUAGE internal STRICT IMMUTABLE AS 'int4in';
  CREATE FUNCTION ${name}_out(${name}) RETURNS cstring LANGUAGE internal STRICT IMMUTABLE AS '${output}';
  CREATE TYPE ${name} (INPUT = ${name}_in, OUTPUT = ${name}_out, LIKE = int4)`;

/** Each creates a table that PostgreSQL cannot send in UTF-8, and inserts rows. The type `mute` must exist. */
export const unprintableTables: Readonly<Record<string, (name: string) => string>> = {
  value: (name) => `CREATE TABLE ${name} AS VALUES ('valid'), (${invalidText})`,
  array: (name) => `CREATE TABLE ${name} AS SELECT ARRAY[${invalidText}]`,
  'output function': (name) => `CREATE TABLE ${name} AS SELECT '1'::mute`,
  'column name': (name) => withInvalidName(`CREATE TABLE ${name} AS SELECT 1 AS %1$I`),
  'type name': (name) => withInvalidName(`CREATE DOMAIN %1$I int; CREATE TABLE ${name} AS SELECT 1::%1$I AS v`, name),
  'table name': (name) => withInvalidName('CREATE TABLE %1$I AS SELECT 1', name),
  'schema name': (name) => withInvalidName('CREATE SCHEMA %1$I; CREATE TABLE %1$I.t AS SELECT 1', name),
};
