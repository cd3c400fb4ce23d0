import { ConnectError } from '../../api/errors.ts';
import { type Capture, isRefusal } from './capture.ts';
import { type CatalogTable, fullName, insertsOf, sqlName } from './catalog.ts';
import { quoteName, quoteText } from './client.ts';

interface Publication {
  readonly hasAllTables: boolean;
  readonly isViaRoot: boolean;
  readonly hasUpdates: boolean;
  readonly isComplete: boolean;
  /** Whether the publication of `insertsOf` exists too. */
  readonly hasCompanion: boolean;
  readonly comment: string | null;
}

/** Marks a publication that lists its tables although `publication.autocreate.mode` is `all_tables`. */
const substituteComment = 'Naru Connect adds the captured tables to this publication.';

export async function readPublication({ withCatalog, config }: Capture): Promise<Publication | undefined> {
  const sql = `
    SELECT puballtables AS "hasAllTables", pubviaroot AS "isViaRoot", pubupdate OR pubdelete AS "hasUpdates",
      pubinsert AND pubupdate AND pubdelete AS "isComplete", obj_description(oid, 'pg_publication') AS comment,
      EXISTS (SELECT FROM pg_publication WHERE pubname = $2) AS "hasCompanion"
    FROM pg_publication WHERE pubname = $1`;
  const name = config['publication.name'];
  return (await withCatalog((client) => client.query<Publication>(sql, [name, insertsOf(name)]))).rows[0];
}

/** The server decodes a change with the catalog of its time, so a new publication does not close this gap. */
export function publicationGap({ config }: Capture): ConnectError {
  return new ConnectError(
    `changes cannot be read, because the publication ${config['publication.name']} did not exist at their time: ` +
      `run SELECT pg_drop_replication_slot('${config['slot.name']}'), and to take a new snapshot, ` +
      "reset the connector's offsets or set snapshot.mode=when_needed",
  );
}

export async function createPublication(capture: Capture, tables: readonly CatalogTable[]): Promise<void> {
  const { config, log } = capture;
  const { 'publication.name': name, 'publication.autocreate.mode': mode } = config;
  if (mode === 'disabled')
    throw new ConnectError(`the publication ${name} does not exist: create it, or set publication.autocreate.mode`);
  const wanted = wantedTables(capture, tables);
  const refusal = refusalOf(
    wanted,
    tables.filter(({ hidesIdentity }) => hidesIdentity),
  );
  if (refusal !== undefined) throw new ConnectError(refusal);
  const isNamedAlone = ({ id, isPartitioned }: CatalogTable): boolean =>
    isPartitioned && config['table.include.list'].length > 0 && !wanted.some((one) => one.ancestors.includes(id));
  const isViaRoot = config['publish.via.partition.root'] || wanted.some(isNamedAlone);
  const harm = mode === 'all_tables' ? harmOf(tables, tables) : undefined;
  const scope = mode === 'all_tables' && harm === undefined ? ' FOR ALL TABLES' : '';
  const options = isViaRoot ? ' WITH (publish_via_partition_root)' : '';
  const comment = harm ? `; COMMENT ON PUBLICATION ${quoteName(name)} IS ${quoteText(substituteComment)}` : '';
  // It must be older than the slot, so it cannot be created when a later table needs it.
  const inserts = quoteName(insertsOf(name));
  const companion = harmOf(wanted, tables)
    ? `; DROP PUBLICATION IF EXISTS ${inserts}; CREATE PUBLICATION ${inserts} ` +
      `WITH (publish = 'insert, truncate', publish_via_partition_root = ${isViaRoot})`
    : '';
  const failure = await attempt(
    capture,
    `CREATE PUBLICATION ${quoteName(name)}${scope}${options}${comment}${companion}`,
  );
  if (failure !== undefined) throw new ConnectError(failure);
  if (harm) log.warn({}, `the publication ${name} has only the selected tables, because with all tables ${harm}`);
}

/**
 * Adds the selected tables if the connector maintains the publication, and returns whether it has added any. Tables
 * are never removed, because other connectors may need them. `report` receives the reason why a table is missing.
 */
export async function extendPublication(
  capture: Capture,
  tables: readonly CatalogTable[],
  report: (problem: string) => void,
): Promise<boolean> {
  const { config, warnOnce } = capture;
  const { 'publication.name': name, 'publication.autocreate.mode': mode } = config;
  const publication = await readPublication(capture);
  if (publication === undefined) throw publicationGap(capture);
  const isMaintained = mode === 'filtered' || (mode === 'all_tables' && publication.comment === substituteComment);
  const alter = `ALTER PUBLICATION ${quoteName(name)}`;
  // A table that has received a replica identity moves to the complete publication.
  const wanted = wantedTables(capture, tables).map((table) =>
    table.hasOnlyInserts && !harmOf([table], tables) ? { ...table, published: null } : table,
  );
  const added = new Set<number>();
  for (const table of unpublished(wanted)) {
    if (table.ancestors.some((id) => added.has(id))) continue;
    const add = `${alter} ADD TABLE ${sqlName(table)}`;
    const isMember = table.isListed || publication.hasAllTables;
    if (isMaintained && !isMember) {
      const refusal = publication.hasUpdates && refusalOf([table], tables);
      const addInserts = `ALTER PUBLICATION ${quoteName(insertsOf(name))} ADD TABLE ${sqlName(table)}`;
      const problem =
        refusal && !publication.hasCompanion ? refusal : await attempt(capture, refusal ? addInserts : add);
      if (problem === undefined) added.add(table.id);
      else report(problem);
    } else if (config['table.include.list'].length > 0 || !capture.isSelected(table)) {
      const fix = isMember ? `${alter} SET (publish_via_partition_root = ${!publication.isViaRoot})` : add;
      report(`the connector selects ${fullName(table)}, but its publication has no changes by that name: run ${fix}`);
    }
  }
  if (added.size > 0) return true;
  const published = tables.filter((table) => table.published);
  const partial = harmOf(
    wanted.filter(({ hasOnlyInserts }) => hasOnlyInserts),
    tables,
  );
  if (partial) warnOnce(`updates and deletes of some tables are not captured, because otherwise ${partial}`);
  const harm =
    publication.hasUpdates &&
    harmOf(
      published.filter(({ hasOnlyInserts }) => !hasOnlyInserts),
      tables,
    );
  if (harm) warnOnce(`because of the publication ${name}, ${harm}`);
  if (!publication.isComplete) warnOnce(`the publication ${name} leaves out inserts, updates or deletes`);
  if (!published.some(capture.isSelected))
    warnOnce('no table is captured yet; table.include.list needs names such as public.orders');
  return false;
}

function wantedTables({ isSelected, config }: Capture, tables: readonly CatalogTable[]): CatalogTable[] {
  return tables.filter((table) => isSelected(table) || fullName(table) === config['signal.data.collection']);
}

/** Returns why the statement has failed. The limit is above `deadlock_timeout`, after which autovacuum gives way. */
async function attempt({ withCatalog }: Capture, sql: string): Promise<string | undefined> {
  try {
    await withCatalog((client) => client.query(`SET LOCAL lock_timeout = '3s'; ${sql}`));
    return undefined;
  } catch (error) {
    if (isRefusal(error)) return `${error.message}: let a role with the privilege run ${sql}`;
    throw error;
  }
}

function refusalOf(added: readonly CatalogTable[], all: readonly CatalogTable[]): string | undefined {
  const harm = harmOf(added, all);
  const fix = 'change the replica identity, exclude the table, or publish it yourself if it receives only inserts';
  return harm && `a selected table is not published, because then ${harm}: ${fix}`;
}

/** Describes the writes of the application that fail while the given tables are published. */
function harmOf(published: readonly CatalogTable[], all: readonly CatalogTable[]): string | undefined {
  const ids = new Set(published.map(({ id }) => id));
  const harmed = all
    .filter((table) => !table.isPartitioned && (!table.hasIdentity || table.hidesIdentity))
    .filter(({ id, ancestors }) => [id, ...ancestors].some((one) => ids.has(one)))
    .map((table) =>
      table.hasIdentity
        ? `${fullName(table)} (its replica identity has a generated column)`
        : `${fullName(table)} (it needs a primary key that is not deferrable, or REPLICA IDENTITY FULL)`,
    );
  return harmed.length === 0 ? undefined : `PostgreSQL refuses updates and deletes in ${harmed.join(', ')}`;
}

/** A partitioned table is published either under its own name or under the names of its partitions. */
function unpublished(tables: readonly CatalogTable[]): CatalogTable[] {
  const published = tables.filter((table) => table.published);
  const ids = new Set(published.map(({ id }) => id));
  const above = new Set(published.flatMap(({ ancestors }) => ancestors));
  return tables
    .filter(({ id, ancestors }) => !ids.has(id) && !above.has(id) && !ancestors.some((one) => ids.has(one)))
    .sort((a, b) => a.ancestors.length - b.ancestors.length);
}
