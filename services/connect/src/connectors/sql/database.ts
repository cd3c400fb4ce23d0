// What the sink and the source need from a database. `dialects/` has one implementation for each product.

/** The types that the connectors distinguish. */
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
  /** The fixed scale of a decimal. */
  readonly scale?: number | undefined;
  readonly precision?: number | undefined;
  /** The kind of the elements if the value is an array. A database without arrays stores it as JSON. */
  readonly items?: Kind | undefined;
}

export interface TableName {
  /** A schema of PostgreSQL or a database of MySQL. The default is that of the session. */
  readonly schema?: string | undefined;
  readonly name: string;
}

export interface TableColumn {
  readonly name: string;
  readonly isKey: boolean;
  /** For a column that holds only integers: its values are below 2 to this power. */
  readonly integerBits?: number | undefined;
  readonly isArray?: boolean;
  /** Returns the clause of ALTER TABLE that changes the type and nothing else, if there is one. */
  readonly retype?: ((type: string) => string) | undefined;
}

/** Rows with the values of the driver: text, numbers, bigints, bytes or null. */
export interface Rows {
  readonly columns: readonly (SqlType & { readonly name: string })[];
  readonly rows: readonly (readonly unknown[])[];
}

/** A session. It throws a `DataError` if a row is refused, and a `RetriableError` if a new session may succeed. */
export interface Database {
  readonly dialect: Dialect;
  /** Returns the number of rows that the statement has matched. */
  run(sql: string, values?: readonly unknown[]): Promise<number>;
  select(sql: string, values?: readonly unknown[]): Promise<unknown[][]>;
  /** Reads a result of any size outside of a transaction. A caller that stops early must close the session. */
  stream(sql: string, values: readonly unknown[], batchRows: number): AsyncIterable<Rows>;
  /** Returns nothing if the table does not exist. */
  columns(table: TableName): Promise<TableColumn[]>;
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
  typeName(type: SqlType, isKey: boolean): string;
  /** The clause that makes an INSERT replace the columns of an existing row. The names are quoted. */
  onConflict(keys: readonly string[], columns: readonly string[]): string;
  readonly begin: string;
  /** The clause that locks the selected rows. */
  readonly forUpdate: string;
  /** Selects the schema, the name, and `TABLE` or `VIEW` for the tables of users. */
  readonly tables: string;
  /** Makes a column of times comparable with `time` and `wholeSecondBefore`. */
  timeOf(column: string): string;
  /** The parameter for milliseconds since 1970. */
  time(ms: number): string | number;
  /** An expression for the database's time minus a delay, rounded down to a second. */
  wholeSecondBefore(delayMs: number): string;
}

export function quoteTable({ quote }: Dialect, { schema, name }: TableName): string {
  return schema === undefined ? quote(name) : `${quote(schema)}.${quote(name)}`;
}

/** Prefers the exact name to one that differs in case. */
export function findColumn(columns: readonly TableColumn[], name: string): TableColumn | undefined {
  return (
    columns.find((one) => one.name === name) ?? columns.find((one) => one.name.toLowerCase() === name.toLowerCase())
  );
}

/** Collects the parameters of a statement. `bind` must be called in the order of the text. */
export function parameters(dialect: Dialect): { readonly values: unknown[]; bind(value: unknown): string } {
  const values: unknown[] = [];
  return { values, bind: (value) => dialect.parameter(values.push(value)) };
}
