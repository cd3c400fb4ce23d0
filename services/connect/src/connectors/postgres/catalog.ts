import type pg from 'pg';
import { quoteName } from './client.ts';
import type { Relation, RelationColumn } from './pgoutput.ts';
import type { CatalogType } from './types.ts';

export type Named = Pick<Relation, 'schema' | 'name'>;

/** A table and its relation to the publication. */
export interface CatalogTable extends Named {
  readonly id: number;
  /** The partitioned tables that this table belongs to. */
  readonly ancestors: readonly number[];
  readonly isPartitioned: boolean;
  readonly isLogged: boolean;
  /** Whether it is a partition with rows that began as a table of its own. */
  readonly isAttached: boolean;
  /** Whether the publication lists the table. Its changes may still have the name of an ancestor or a partition. */
  readonly isListed: boolean;
  /** Whether the publication of `insertsOf` lists the table. */
  readonly isListedForInserts: boolean;
  /** Whether only the publication of `insertsOf` has the table. */
  readonly hasOnlyInserts: boolean;
  /** Whether the publication lists the table or an ancestor, but did not when the table's creation was committed. */
  readonly isListedLate: boolean;
  readonly hasIdentity: boolean;
  /** Whether the replica identity is the primary key, which new partitions inherit. */
  readonly hasPrimaryIdentity: boolean;
  /** Whether the replica identity has a generated column that the publication omits, which PostgreSQL 18 refuses. */
  readonly hidesIdentity: boolean;
  /** Null if the table is not in the publication. Column lists and row filters exist since PostgreSQL 15. */
  readonly published: { readonly attnames?: readonly string[]; readonly rowfilter?: string | null } | null;
}

export interface CatalogColumn extends RelationColumn {
  /** Stays the same when the column is renamed, and is never used again. */
  readonly number: number;
  /** The transaction that altered the column last. */
  readonly xid: string;
  readonly sqlType: string;
  readonly collation: number;
  /** The labels of an enum, in the order of their creation. */
  readonly labels: string;
  /** The text of the value in the rows that are older than the column, until the table is rewritten. */
  readonly initial: string | null;
  readonly isRequired: boolean;
  readonly isGenerated: boolean;
  readonly isReadable: boolean;
  /** Whether the log has the old value when it changes. The replica identity of each partition decides that. */
  readonly isTraced: boolean;
  /** The position in the primary key. */
  readonly keyIndex: number | null;
  /** The position in the unique index that orders a snapshot. */
  readonly orderIndex: number | null;
}

export interface Definition extends Relation {
  readonly columns: readonly CatalogColumn[];
  readonly lastNumber: number;
  readonly isPartitioned: boolean;
  readonly isKeyDeferrable: boolean;
  /** The transaction that created the primary key. */
  readonly keyXid: string | null;
  /** The file of the table or of each partition, by their ids. A rewrite and a truncate replace it. */
  readonly files: Readonly<Record<string, string>>;
  /** The transaction that altered all of these last, if it was the same one. */
  readonly filesXid: string | null;
  /** Changes when the table leaves and joins the publication, or when the published operations change. */
  readonly membership: string | null;
  /**
   * The last transaction of each further entry of the catalog through which the rows are published. It shows that an
   * entry was removed and restored, such as that of a partition or of a published schema.
   */
  readonly links: Readonly<Record<string, string>>;
  /** Whether one of its partitions was attached in a later transaction than the one that created it. */
  readonly hasAttachedPartition: boolean;
}

/** Names the publication for tables whose updates and deletes would fail if they were published. */
export const insertsOf = (publication: string): string => `${publication.slice(0, 50)}_naru_inserts`;
/** Names the catch-all publication. It has the inserts and truncates of all tables, for which they need no key. */
export const catchAllOf = (publication: string): string => `${publication.slice(0, 50)}_naru_all`;

export const fullName = ({ schema, name }: Named): string => `${schema}.${name}`;
/** Names a table in SQL, with its partitions but without the tables that inherit from it. */
export const sqlName = ({ schema, name, isPartitioned }: CatalogTable | Definition): string =>
  `${isPartitioned ? '' : 'ONLY '}${quoteName(schema)}.${quoteName(name)}`;

/** Returns the columns of an index in its order, or none unless `columns` has all of them. */
export function indexed(
  table: Definition,
  index: 'keyIndex' | 'orderIndex',
  columns: readonly CatalogColumn[],
): CatalogColumn[] {
  const all = table.columns.filter((one) => one[index] !== null).sort((a, b) => Number(a[index]) - Number(b[index]));
  return all.every((one) => columns.includes(one)) ? all : [];
}

const identityIndex = `i.indrelid = c.oid AND i.indimmediate
  AND CASE c.relreplident WHEN 'd' THEN i.indisprimary ELSE i.indisreplident END`;
const indexedColumns = (index: string): string => `(${index}.indkey::int2[])[0:${index}.indnkeyatts - 1]`;
const isIdentity = `(c.relreplident = 'f' OR a.attnum = ANY (${indexedColumns('i')})) IS TRUE`;

/** Finds the names that have no form in UTF-8. In this transaction, `readTables` then gives them octal escapes. */
export async function markInvalidNames(client: pg.Client): Promise<void> {
  await client.query(`DO $$ DECLARE one text; invalid text[] = '{}'; BEGIN
    FOR one IN SELECT nspname FROM pg_namespace UNION SELECT relname FROM pg_class
      UNION SELECT attname FROM pg_attribute LOOP
      BEGIN PERFORM convert_to(one, 'UTF8'); EXCEPTION WHEN data_exception THEN invalid = invalid || one; END;
    END LOOP;
    PERFORM set_config('naru.invalid_names', invalid::text, true);
  END $$`);
}

const invalidNames = "(SELECT nullif(current_setting('naru.invalid_names', true), '')::name[])::name[]";
const validName = (name: string): string =>
  `CASE WHEN ${name} = ANY (${invalidNames}) THEN encode(convert_to(${name}, 'SQL_ASCII'), 'escape')
    ELSE ${name}::text END`;
const hasInvalidName = `${invalidNames} IS NOT NULL
  AND ARRAY[nspname, relname] || ARRAY(SELECT attname FROM pg_attribute WHERE attrelid = c.oid) && ${invalidNames}`;

/** Attaching and detaching a partition update all its columns in the catalog, except the system's negative ones. */
const hasUnalteredColumn = `EXISTS (SELECT FROM pg_attribute a JOIN pg_attribute s USING (attrelid)
  WHERE attrelid = c.oid AND a.attnum > 0 AND s.attnum = -1 AND a.xmin = s.xmin AND a.cmin = s.cmin)`;

/** Returns the tables that are not temporary. It can wait for their locks. */
export async function readTables(client: pg.Client, publication: string): Promise<CatalogTable[]> {
  const sql = `
    WITH p AS MATERIALIZED (
      SELECT DISTINCT ON (schemaname, tablename) * FROM pg_publication_tables WHERE pubname IN ($1, $2)
      ORDER BY schemaname, tablename, pubname <> $1)
    SELECT c.oid AS id, ${validName('nspname')} AS schema, ${validName('relname')} AS name,
      CASE WHEN p.pubname IS NOT NULL AND ${hasInvalidName} THEN '{}' ELSE to_json(p) END AS published,
      relkind = 'p' AS "isPartitioned",
      (p.pubname = $2) IS TRUE AS "hasOnlyInserts", relpersistence = 'p' AS "isLogged",
      EXISTS (SELECT FROM pg_publication_rel JOIN pg_publication q ON q.oid = prpubid
        WHERE (q.pubname, prrelid) = ($2, c.oid)) AS "isListedForInserts",
      ARRAY(SELECT relid::oid FROM pg_partition_ancestors(c.oid) WHERE relid <> c.oid) AS ancestors,
      EXISTS (SELECT FROM pg_publication_rel WHERE (prpubid, prrelid) = (b.oid, c.oid)) AS "isListed",
      relreplident = 'f' OR i.indrelid IS NOT NULL AS "hasIdentity", i.indisprimary IS TRUE AS "hasPrimaryIdentity",
      (SELECT bool_and(NOT (r.xmin = s.xmin OR r.oid < c.oid AND (h.xmin = s.xmin) IS TRUE))
        FROM pg_publication_rel r, pg_attribute s LEFT JOIN pg_inherits h ON inhrelid = attrelid
        WHERE (attrelid, attnum) = (c.oid, -1) AND prpubid = b.oid
          AND prrelid = ANY (c.oid || ARRAY(SELECT pg_partition_ancestors(c.oid)::oid))) IS TRUE AS "isListedLate",
      current_setting('server_version_num')::int >= 180000 AND EXISTS (
        SELECT FROM pg_attribute a WHERE attrelid = c.oid AND NOT attisdropped AND ${isIdentity}
          AND attgenerated::text NOT IN ('', coalesce(to_json(b) ->> 'pubgencols', ''))) AS "hidesIdentity",
      CASE WHEN relispartition AND b.pubviaroot AND NOT ${hasUnalteredColumn}
        THEN pg_relation_size(c.oid) > 0 END IS TRUE AS "isAttached"
    FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace LEFT JOIN pg_index i ON ${identityIndex}
      LEFT JOIN p ON (schemaname, tablename) = (nspname, relname) LEFT JOIN pg_publication b ON b.pubname = $1
    WHERE relkind IN ('r', 'p') AND relpersistence <> 't' AND nspname NOT IN ('pg_catalog', 'information_schema')
    ORDER BY nspname, relname`;
  return (await client.query<CatalogTable>(sql, [publication, insertsOf(publication)])).rows;
}

/** A table with the others that share its rows or its columns. */
export interface Kin {
  readonly id: number;
  readonly schemaId: number;
  readonly name: string;
  readonly isPartition: boolean;
  readonly isPartitioned: boolean;
  /** Whether it is no partition, and all its columns were altered after their creation, as `DETACH PARTITION` does. */
  readonly seemsDetached: boolean;
  /** The name after which its primary key is called. A rename of the table does not change that. */
  readonly firstName: string | null;
  /** All tables from which it inherits, as a partition also does. */
  readonly parents: readonly number[];
  readonly partitions: readonly number[];
  /** The names by their numbers. */
  readonly columns: Readonly<Record<number, string>>;
}

/** Returns all tables, or one with its relatives. Without `hasColumns`, only partitioned and detached ones have any. */
export async function readKin(client: pg.Client, id: number | undefined, hasColumns: boolean): Promise<Kin[]> {
  const sql = `
    WITH RECURSIVE line(child, parent) AS (
      SELECT inhrelid, inhparent FROM pg_inherits
      UNION SELECT child, inhparent FROM line JOIN pg_inherits ON inhrelid = parent),
    up AS (SELECT child AS id, array_agg(parent ORDER BY parent) AS ids FROM line GROUP BY child),
    down AS (SELECT parent AS id, array_agg(child ORDER BY child) AS ids FROM line GROUP BY parent)
    SELECT c.oid AS id, relnamespace AS "schemaId", ${validName('relname')} AS name, relispartition AS "isPartition",
      relkind = 'p' AS "isPartitioned", coalesce(up.ids, '{}') AS parents,
      coalesce(CASE relkind WHEN 'p' THEN down.ids END, '{}') AS partitions, "seemsDetached",
      (SELECT substring(conname::text FROM '^(.+)_pkey[0-9]*$') FROM pg_constraint
        WHERE conrelid = c.oid AND contype = 'p' AND conname ~ '^[ -~]*$') AS "firstName",
      (SELECT coalesce(json_object_agg(attnum, ${validName('attname')}), '{}') FROM pg_attribute
        WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped AND ($2 OR relkind = 'p' OR "seemsDetached")) AS columns
    FROM pg_class c LEFT JOIN up ON up.id = c.oid LEFT JOIN down ON down.id = c.oid,
      LATERAL (SELECT up.ids IS NULL AND NOT ${hasUnalteredColumn} AS "seemsDetached") detached
    WHERE relkind IN ('r', 'p') AND relpersistence <> 't'
      AND relnamespace NOT IN (SELECT oid FROM pg_namespace WHERE nspname IN ('pg_catalog', 'information_schema'))
      AND ($1::oid IS NULL OR $1 = ANY (c.oid || up.ids || down.ids))`;
  return (await client.query<Kin>(sql, [id, hasColumns])).rows;
}

/** Returns the given schemas, or all. */
export async function readSchemas(client: pg.Client, ids?: readonly number[]): Promise<{ id: number; name: string }[]> {
  const sql = `SELECT oid AS id, ${validName('nspname')} AS name FROM pg_namespace
    WHERE nspname !~ '^pg_(toast_)?temp_' AND ($1::oid[] IS NULL OR oid = ANY ($1))`;
  return (await client.query(sql, [ids])).rows;
}

const isTraced = `NOT EXISTS (
  SELECT FROM (SELECT a.attname AS name) own JOIN pg_class c ON c.oid = ANY (parts.ids) AND c.relkind = 'r'
    JOIN pg_attribute a ON (a.attrelid, a.attname) = (c.oid, own.name) LEFT JOIN pg_index i ON ${identityIndex}
  WHERE NOT (${isIdentity}))`;

/** Published schemas are found through `pg_depend`, because their catalog exists only since version 15. */
const schemasSql = `
  SELECT s.refclassid, s.refobjid, s.xmin AS xid
  FROM pg_publication b JOIN pg_depend p ON (p.refclassid, p.refobjid) = ('pg_publication'::regclass, b.oid)
    JOIN pg_depend s USING (classid, objid)
  WHERE pubname = $2 AND classid = to_regclass('pg_publication_namespace') AND s.refclassid = 'pg_namespace'::regclass`;

/** Without `OFFSET 0`, the planner can search all tables of the schema for each of them. */
const linksSql = `
  WITH b AS (SELECT oid, xmin AS xid FROM pg_publication WHERE pubname = $2),
    family AS (SELECT parts.ids || ARRAY(SELECT pg_partition_ancestors(c.oid)::oid) AS ids)
  SELECT 'publication' AS name, xid::text FROM b
  UNION ALL SELECT 'entry', r.oid::text FROM pg_publication_rel r, b WHERE (prpubid, prrelid) = (b.oid, c.oid)
  UNION ALL SELECT 'partition ' || inhrelid, h.xmin::text FROM pg_inherits h, family
    WHERE inhrelid = ANY (family.ids) AND (c.relispartition OR c.relkind = 'p')
  UNION ALL SELECT 'schema ' || id, concat(t.xmin, ' ', s.xid) FROM family, unnest(family.ids) id,
    LATERAL (SELECT xmin, refclassid, refobjid FROM pg_depend
      WHERE (classid, objid) = ('pg_class'::regclass, id) OFFSET 0) t
    JOIN schemas s USING (refclassid, refobjid)`;

const columnsSql = `
  SELECT attname AS name, atttypid::int8 AS type, atttypmod AS modifier, attnum AS number, a.xmin AS xid,
    format_type(atttypid, atttypmod) AS "sqlType", attcollation::int8 AS collation, attnotnull AS "isRequired",
    attgenerated <> '' AS "isGenerated", ${isIdentity} AS "isIdentity",
    CASE c.relkind WHEN 'p' THEN ${isTraced} ELSE ${isIdentity} END AS "isTraced",
    array_position(${indexedColumns('k')}, attnum) AS "keyIndex",
    array_position(${indexedColumns('o')}, attnum) AS "orderIndex",
    (has_schema_privilege(n.oid, 'USAGE') AND has_column_privilege(c.oid, attnum, 'SELECT')
      AND NOT row_security_active(c.oid)) IS NOT FALSE AS "isReadable",
    (SELECT coalesce(string_agg(quote_literal(enumlabel) || ',', '' ORDER BY e.oid), '') FROM pg_type t
      JOIN pg_enum e ON enumtypid IN (t.oid, typelem, typbasetype) WHERE t.oid = atttypid) AS labels,
    (SELECT min(array_to_string(attmissingval, '')) FROM pg_attribute
      WHERE attrelid = ANY (parts.ids) AND attname = a.attname AND atthasmissing) AS initial
  FROM pg_attribute a WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped`;

/** An index cannot order a snapshot if its operators are outside of the search path, where `>` would not find them. */
const definitionsSql = `
  WITH schemas AS MATERIALIZED (${schemasSql})
  SELECT c.oid AS id, nspname AS schema, relname AS name, relreplident AS identity, relnatts AS "lastNumber",
    relkind = 'p' AS "isPartitioned", k.indimmediate IS FALSE AS "isKeyDeferrable", parts.files,
    (SELECT min(xmin::text) FROM pg_class WHERE oid = ANY (parts.ids) AND relkind = 'r'
      HAVING count(DISTINCT xmin::text) = 1) AS "filesXid",
    (SELECT xmin FROM pg_constraint WHERE conrelid = c.oid AND contype = 'p') AS "keyXid",
    (SELECT coalesce(json_agg(x ORDER BY number), '[]') FROM (${columnsSql}) x) AS columns,
    (SELECT coalesce(json_object_agg(name, xid ORDER BY name), '{}') FROM (${linksSql}) x) AS links,
    relkind = 'p' AND EXISTS (SELECT FROM pg_inherits h JOIN pg_attribute s ON (s.attrelid, s.attnum) = (inhrelid, -1)
      WHERE inhrelid = ANY (parts.ids) AND NOT h.xmin = s.xmin) AS "hasAttachedPartition",
    (SELECT concat(b.oid, pubinsert, pubupdate, pubdelete, (SELECT min(oid) FROM pg_publication_rel
      WHERE prpubid = b.oid AND prrelid = ANY (c.oid || ARRAY(SELECT pg_partition_ancestors(c.oid)::oid))))
      FROM pg_publication b WHERE pubname = $2) AS membership
  FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    LEFT JOIN pg_index k ON k.indrelid = c.oid AND k.indisprimary LEFT JOIN pg_index i ON ${identityIndex}
    LEFT JOIN pg_index o ON o.indexrelid = coalesce(k.indexrelid, i.indexrelid)
      AND (SELECT bool_and(pg_opclass_is_visible(class)) FROM unnest(o.indclass::oid[]) class),
    LATERAL (
      WITH RECURSIVE tree(id) AS (
        SELECT c.oid UNION ALL SELECT inhrelid FROM pg_inherits JOIN tree ON inhparent = id WHERE c.relkind = 'p')
      SELECT array_agg(id) AS ids, json_object_agg(id, (SELECT relfilenode FROM pg_class WHERE oid = id)) AS files
      FROM tree) parts
  WHERE c.oid = ANY ($1) ORDER BY nspname, relname`;

/** Returns the definitions of those tables that exist. It takes no lock on them. */
export async function readDefinitions(
  client: pg.Client,
  ids: readonly number[],
  publication: string,
): Promise<Definition[]> {
  return (await client.query({ name: 'definitions', text: definitionsSql, values: [ids, publication] })).rows;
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
