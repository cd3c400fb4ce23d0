// What the sink and the source need from a database. `dialects/` has one implementation for each product.
import { ConnectError, DataError } from '../../api/errors.ts';
import type { Kind as ValueKind } from '../../data/types.ts';

/** The types in the result of a query. */
export type Kind =
  | 'boolean'
  | 'int16'
  | 'int32'
  | 'int64'
  | 'float'
  | 'double'
  | 'decimal'
  | 'string'
  | 'bytes'
  | 'date'
  | 'time'
  | 'timestamp'
  | 'timestamptz'
  | 'json'
  | 'uuid';

export interface SqlType {
  readonly kind: Kind;
  /** The fixed scale of a decimal, or the digits of a time's fraction if they are known. */
  readonly scale?: number | undefined;
  readonly precision?: number | undefined;
  /** MySQL's `BIGINT UNSIGNED` exceeds an `int64`, and its `TIME` exceeds a day. */
  readonly isWide?: boolean;
}

/** What a new or widened column must hold. */
export interface ValueType extends Pick<SqlType, 'scale' | 'precision'> {
  readonly kind: ValueKind;
  /** The kind of the elements if the value is an array. A database without arrays stores it as JSON. */
  readonly items?: ValueKind | undefined;
}

/** The limits of a column, or of its elements. The database alone checks the values of the kind `other`. */
export interface ColumnType {
  readonly kind:
    | Exclude<Kind, `int${number}` | 'uuid'>
    | ('integer' | 'year' | 'money' | 'affinity' | 'bits' | 'enum' | 'set' | 'timetz' | 'interval' | 'other');
  readonly isArray?: boolean | undefined;
  /** Integers are below 2 to this power. */
  readonly bits?: number | undefined;
  readonly isUnsigned?: boolean;
  readonly precision?: number | undefined;
  /** The digits after the decimal point of a number or of seconds. */
  readonly scale?: number | undefined;
  /** The characters, bytes or bits. */
  readonly length?: number | undefined;
  readonly isFixed?: boolean;
  readonly byteLength?: number;
  readonly labels?: readonly string[];
  /** What the text of a value must be, if the kind does not say it. */
  readonly syntax?: 'uuid' | 'json';
  /** How many of years, months, days, hours, minutes and seconds are kept. */
  readonly intervalFields?: number;
}

export interface TableName {
  /** A schema of PostgreSQL or a database of MySQL. The default is that of the session. */
  readonly schema?: string | undefined;
  readonly name: string;
}

export interface TableColumn {
  readonly name: string;
  readonly isKey: boolean;
  readonly isRequired: boolean | undefined;
  /** The type in the words of the database. */
  readonly declared: string;
  readonly collation?: string;
  readonly type: ColumnType;
  /** An identity accepts a value only in a new row, and an expression never. */
  readonly generation?: 'identity' | 'expression' | undefined;
  /** Whether a change of the type would discard something else, such as a domain or a comment. */
  readonly isCustom?: boolean | undefined;
  /** Whether this is the invisible primary key that MySQL needs in place of a real one. */
  readonly isRowId?: boolean;
  /** Returns the clause of ALTER TABLE that changes the type and nothing else, if there is one. */
  readonly widen?: ((type: ValueType) => string | undefined) | undefined;
  /** The clause after which a key no longer ignores trailing spaces. */
  readonly unpad?: string | undefined;
  /** Wraps a parameter that the database would misread. */
  readonly cast?: ((mark: string) => string) | undefined;
  /** Wraps the parameter of a time, so that it has the fraction of a second that the column would store. */
  readonly round?: ((mark: string) => string) | undefined;
  /** Wraps each side of a comparison in which the collation would equate different texts. */
  readonly exact?: ((sql: string) => string) | undefined;
}

export interface NewColumn {
  readonly name: string;
  readonly type: ValueType;
}

/** A change of a table that drops no column but a row id. */
export interface Alteration {
  /** The columns that receive another type, or are added. */
  readonly typed: readonly NewColumn[];
  /** The columns that may then be null. */
  readonly optional: readonly TableColumn[];
  /** The primary key, which may be empty, if its columns or their types change. It shares its objects with `typed`. */
  readonly key?: readonly NewColumn[] | undefined;
}

/** Reads and changes the constraints of tables. */
export interface Constraints {
  /** Returns the name of an index and of a column for each column of each unique index. */
  uniqueColumns(table: TableName): Promise<unknown[][]>;
  /** Whether a foreign key refers to the table. */
  isReferenced(table: TableName): Promise<boolean>;
  /** Returns the statement with which an operator lifts the constraint that an error names. */
  remedyFor?(table: TableName, message: string): Promise<string | undefined>;
  /** Returns the statements for a change, or none if the database cannot make it. They cast the stored values. */
  statementsFor(table: TableName, columns: readonly TableColumn[], change: Alteration): Promise<string[]>;
}

/** The role lacks a privilege. */
export class PrivilegeError extends ConnectError {}

/** MySQL refuses the names or the size of columns, whichever rows the table has. */
export class DefinitionError extends DataError {}

/** A row refers to a row that is missing, or another row refers to a deleted one. */
export class ForeignKeyError extends DataError {}

/** Another row has the same values in a unique index. */
export class UniqueError extends DataError {}

/** An upsert conflicts with a row that has another key. */
export class OtherKeyError extends UniqueError {}

/** A column that must have a value has none. */
export class NullError extends DataError {
  readonly column: string | undefined;

  constructor(message: string, column: string | undefined) {
    super(message);
    this.column = column;
  }
}

/** Rows with the values of the driver: text, numbers, bigints, bytes or null. */
export interface Rows {
  readonly columns: readonly (SqlType & { readonly name: string })[];
  readonly rows: readonly (readonly unknown[])[];
}

/** A session. It throws a `DataError` if a row is refused, and a `RetriableError` if a new session may succeed. */
export interface Database {
  readonly dialect: Dialect;
  readonly constraints: Constraints;
  /** The zone of the sessions of other clients, as a name or an offset. This session is in UTC. */
  readonly timeZone?: string;
  /** Applies `NAME = VALUE` to all later statements. It must run outside of a transaction. */
  set(setting: string): Promise<unknown>;
  /** Returns the number of rows that the statement has matched. */
  run(sql: string, values?: readonly unknown[]): Promise<number>;
  select(sql: string, values?: readonly unknown[]): Promise<unknown[][]>;
  /** Reads a result of any size outside of a transaction. A caller that stops early must close the session. */
  stream(sql: string, values: readonly unknown[], batchRows: number): AsyncIterable<Rows>;
  /** Returns the columns of a query that has no rows. */
  describe(sql: string): Promise<Rows['columns']>;
  /** Returns nothing if the table does not exist. */
  columns(table: TableName): Promise<TableColumn[]>;
  /** Returns a publication that a new table of the schema would join. Its subscribers stop unless they have it too. */
  publicationOfNewTables?(schema: string | undefined): Promise<string | undefined>;
  /** Also rolls back an open transaction. */
  close(): Promise<void>;
}

export interface Dialect {
  /** Quotes a name. Throws a `DataError` if the database would refuse or shorten it. */
  quote(name: string): string;
  /** The name that an unquoted name stands for. */
  fold(name: string): string;
  /** The placeholder of a parameter, counted from 1. */
  parameter(number: number): string;
  typeName(type: ValueType, isKey: boolean): string;
  /** The types of the columns of a primary key, if they must share a limited size. */
  keyTypeNames?(types: readonly ValueType[]): string[];
  /** The column that a table without a key needs, if the server accepts no such table. */
  readonly rowId?: string | undefined;
  /** Defines an indexed table for values of these columns, if `CREATE TABLE AS` depends on the server's settings. */
  tableOfKeys?(keys: readonly TableColumn[]): string;
  /** The clause with which an UPDATE or a DELETE changes only one of the rows that meet a condition. */
  whereFirst(table: string, condition: string): string;
  /** A condition that holds if a column of any type has exactly the value of a parameter. */
  identical(column: TableColumn, mark: string): string;
  /** The clause that makes an INSERT update an existing row. `isExact` refuses a row with another key. */
  onConflict(keys: readonly TableColumn[], columns: readonly TableColumn[], isExact: boolean): string;
  /** Returns an integer of up to 32 bits for the values of quoted columns. It must be the same in every release. */
  hash(columns: readonly string[]): string;
  /** The words before the rows of an INSERT. */
  readonly values: string;
  /** The setting that turns off the checks of foreign keys. */
  readonly ignoreForeignKeys: string;
  /** Whether a query can read the rows that its own INSERT returns, beside the table as it was before. */
  readonly hasWritingQueries?: boolean;
  /** Whether a column keeps values of other types than its own. */
  readonly hasDynamicTypes?: boolean;
  /** The statements around a transaction that the server ends after it was idle for so long. 0 sets no limit. */
  transaction(idleMs: number): { readonly begin: readonly string[]; readonly after?: string };
  /** The statements that lock hexadecimal ids for one transaction, in this order. `take` selects 1 if it succeeds. */
  locks?(ids: readonly string[]): { readonly take: string; readonly release?: string };
  /** If each transaction locks the whole database instead, selects a value that the commits of others change. */
  readonly dataVersion?: string;
  /** Selects the user of the session in the form that GRANT takes. */
  readonly currentUser?: string;
  /** The clause that locks the selected rows. */
  readonly forUpdate: string;
  /** Selects the schema, the name, and `TABLE` or `VIEW` for the tables of users. */
  readonly tables: string;
  /** Makes a column of times comparable with `time`. */
  timeOf(column: string): string;
  /** The parameter for milliseconds since 1970. */
  time(ms: number): string | number;
  /** Selects the whole seconds since 1970. */
  readonly now: string;
}

export function quoteTable({ quote }: Pick<Dialect, 'quote'>, { schema, name }: TableName): string {
  return schema === undefined ? quote(name) : `${quote(schema)}.${quote(name)}`;
}

/** Prefers the exact name to one that differs in case. */
export function findColumn<Column extends { readonly name: string }>(
  columns: readonly Column[],
  name: string,
): Column | undefined {
  return (
    columns.find((one) => one.name === name) ?? columns.find((one) => one.name.toLowerCase() === name.toLowerCase())
  );
}

export function primaryKeyOf(columns: readonly TableColumn[]): TableColumn[] {
  return columns.filter(({ isKey }) => isKey);
}

export function haveSameNames(some: readonly { name: string }[], others: readonly { name: string }[]): boolean {
  return some.length === others.length && some.every(({ name }) => findColumn(others, name));
}

/** Collects the parameters of a statement. `bind` must be called in the order of the text. */
export function parameters(dialect: Dialect): { readonly values: unknown[]; bind(value: unknown): string } {
  const values: unknown[] = [];
  return { values, bind: (value) => dialect.parameter(values.push(value)) };
}
