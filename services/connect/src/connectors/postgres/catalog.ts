import type pg from 'pg';
import { quoteName } from './client.ts';
import type { Relation, RelationColumn } from './pgoutput.ts';
import type { CatalogType } from './types.ts';

export interface CatalogTable extends Omit<Relation, 'columns'> {
  /** The partitioned table that this table belongs to, or its own id. */
  readonly root: number;
  readonly isPartitioned: boolean;
  readonly hasIdentity: boolean;
  /** Null if the table is not in the publication. Column lists and row filters exist since PostgreSQL 15. */
  readonly published: { readonly attnames?: readonly string[]; readonly rowfilter?: string | null } | null;
}

export interface CatalogColumn extends RelationColumn {
  readonly isRequired: boolean;
  readonly isGenerated: boolean;
  /** The position in the primary key. */
  readonly keyIndex: number | null;
}

type Named = Pick<Relation, 'schema' | 'name'>;

export const fullName = ({ schema, name }: Named): string => `${schema}.${name}`;
/** Names a table in SQL, with its partitions but without the tables that inherit from it. */
export const sqlName = ({ schema, name, isPartitioned }: CatalogTable): string =>
  `${isPartitioned ? '' : 'ONLY '}${quoteName(schema)}.${quoteName(name)}`;

const identityIndex = `i.indrelid = c.oid AND i.indimmediate
  AND CASE c.relreplident WHEN 'd' THEN i.indisprimary ELSE i.indisreplident END`;
const indexedColumns = (index: string): string => `(${index}.indkey::int2[])[0:${index}.indnkeyatts - 1]`;

/** Returns the tables that a publication can contain. */
export async function readTables(client: pg.Client, publication: string): Promise<CatalogTable[]> {
  const sql = `
    SELECT c.oid AS id, nspname AS schema, relname AS name, relreplident AS identity, to_json(p) AS published,
      coalesce(pg_partition_root(c.oid)::oid, c.oid) AS root, relkind = 'p' AS "isPartitioned",
      relreplident = 'f' OR EXISTS (SELECT FROM pg_index i WHERE ${identityIndex}) AS "hasIdentity"
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
      LEFT JOIN pg_publication_tables p ON (pubname, schemaname, tablename) = ($1, nspname, relname)
    WHERE relkind IN ('r', 'p') AND relpersistence = 'p' AND nspname NOT IN ('pg_catalog', 'information_schema')
    ORDER BY nspname, relname`;
  return (await client.query<CatalogTable>(sql, [publication])).rows;
}

export async function readColumns(client: pg.Client, table: number): Promise<CatalogColumn[]> {
  const sql = `
    SELECT attname AS name, atttypid AS type, atttypmod AS modifier, attnotnull AS "isRequired",
      attgenerated <> '' AS "isGenerated", array_position(${indexedColumns('k')}, attnum) AS "keyIndex",
      (relreplident = 'f' OR attnum = ANY (${indexedColumns('i')})) IS TRUE AS "isIdentity"
    FROM pg_class c JOIN pg_attribute ON attrelid = c.oid
      LEFT JOIN pg_index k ON k.indrelid = c.oid AND k.indisprimary LEFT JOIN pg_index i ON ${identityIndex}
    WHERE c.oid = $1 AND attnum > 0 AND NOT attisdropped ORDER BY attnum`;
  return (await client.query<CatalogColumn>(sql, [table])).rows;
}

/** Returns the types of the columns. A type that has been dropped has an empty name. */
export async function readTypes(client: pg.Client, columns: readonly RelationColumn[]): Promise<CatalogType[]> {
  const sql = `
    WITH RECURSIVE used(oid) AS (
      SELECT unnest($1::oid[]) UNION SELECT unnest(ARRAY[typbasetype, typelem]) FROM pg_type JOIN used USING (oid))
    SELECT oid, typname, typbasetype, typtypmod, typelem, typinput = 'array_in'::regproc AND typdelim = ',' AS is_array,
      (SELECT json_agg(enumlabel ORDER BY enumsortorder) FROM pg_enum WHERE enumtypid = used.oid) AS labels
    FROM used JOIN pg_type USING (oid)`;
  const { rows } = await client.query(sql, [columns.map(({ type }) => type)]);
  const resolve = (id: number, modifier: number): CatalogType => {
    const row = rows.find(({ oid }) => oid === id) ?? { typname: '' };
    if (row.typbasetype) return resolve(row.typbasetype, row.typtypmod);
    const type = { name: row.typname, modifier, labels: row.labels };
    return row.is_array ? { ...type, element: resolve(row.typelem, modifier) } : type;
  };
  return columns.map(({ type, modifier }) => resolve(type, modifier));
}
