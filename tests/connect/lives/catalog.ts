// The generators and the comparison have no model of a database. They ask its catalog.
import pg from 'pg';

export interface Column {
  readonly name: string;
  /** The type with its modifiers, such as `numeric(10,2)[]`. */
  readonly declared: string;
  /** The internal name of the type of a single value, such as `int4`. */
  readonly base: string;
  readonly isArray: boolean;
  readonly labels: readonly string[];
  readonly isKey: boolean;
  readonly isRequired: boolean;
  readonly isSerial: boolean;
  readonly isGenerated: boolean;
  readonly reference: { readonly table: string; readonly column: string } | null;
}

export interface Table {
  readonly schema: string;
  readonly name: string;
  /** The name for a statement, as are those of the partitions and of the key's constraint. */
  readonly sql: string;
  readonly partitions: readonly string[];
  readonly keyConstraint: string | null;
  readonly columns: readonly Column[];
}

export const quote: (name: string) => string = pg.escapeIdentifier;
export const literal: (text: string) => string = pg.escapeLiteral;

const columnsSql = `
  SELECT attname AS name, format_type(atttypid, atttypmod) AS declared, base.typname AS base,
    own.typcategory = 'A' AS "isArray",
    ARRAY(SELECT enumlabel FROM pg_enum WHERE enumtypid = base.oid ORDER BY enumsortorder) AS labels,
    coalesce(attnum = ANY (k.conkey), false) AS "isKey", attnotnull AS "isRequired",
    pg_get_serial_sequence(c.oid::regclass::text, attname) IS NOT NULL AND (atthasdef OR attidentity <> '') AS "isSerial",
    attgenerated <> '' AS "isGenerated",
    (SELECT json_build_object('table', f.confrelid::regclass, 'column', p.attname)
      FROM pg_constraint f JOIN pg_attribute p
        ON p.attrelid = f.confrelid AND p.attnum = f.confkey[array_position(f.conkey, a.attnum)]
      WHERE f.conrelid = c.oid ORDER BY f.conname LIMIT 1) AS reference
  FROM pg_attribute a JOIN pg_type own ON own.oid = atttypid
    JOIN pg_type base ON base.oid = CASE WHEN own.typtype = 'd' THEN own.typbasetype
      WHEN own.typcategory = 'A' THEN own.typelem ELSE own.oid END
  WHERE attrelid = c.oid AND attnum > 0 ORDER BY attnum`;

const tablesSql = `
  SELECT nspname AS schema, relname AS name, c.oid::regclass::text AS sql, quote_ident(k.conname) AS "keyConstraint",
    ARRAY(SELECT inhrelid::regclass::text FROM pg_inherits WHERE inhparent = c.oid ORDER BY 1) AS partitions,
    (SELECT coalesce(json_agg(one), '[]') FROM (${columnsSql}) one) AS columns
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    LEFT JOIN pg_constraint k ON k.conrelid = c.oid AND k.contype = 'p'
  WHERE relkind IN ('r', 'p') AND NOT relispartition AND nspname !~ '^(pg_|information_schema$)'
    AND nspname LIKE $1 ORDER BY c.oid`;

/** Returns the tables in the order of their creation, in which a table usually follows those that it refers to. */
export async function readTables(session: pg.Client, schemas = '%'): Promise<Table[]> {
  return (await session.query<Table>({ name: 'tables', text: tablesSql, values: [schemas] })).rows;
}
