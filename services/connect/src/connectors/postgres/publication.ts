import type pg from 'pg';
import { ConnectError } from '../../api/errors.ts';
import type { Warning } from '../../api/warnings.ts';
import type { Capture } from './capture.ts';
import { type CatalogTable, catchAllOf, fullName, insertsOf, sqlName } from './catalog.ts';
import { isRefusal, quoteName, quoteText } from './client.ts';
import { GapError } from './gap.ts';
import { type Config, hasTableFilter } from './settings.ts';
import { requestTables } from './table-requests.ts';

export interface Publication {
  readonly id: number;
  readonly hasAllTables: boolean;
  readonly isViaRoot: boolean;
  readonly hasUpdates: boolean;
  /** The operations that it leaves out. */
  readonly omitted: readonly ('c' | 'u' | 'd' | 't')[];
  /** Whether the publication of `insertsOf` exists too. */
  readonly hasCompanion: boolean;
  /** Whether a connector has created it as a list of tables. */
  readonly isOwn: boolean;
  /** Whether the connector's role has the privileges of the owner. */
  readonly mayAlter: boolean;
  /** Whether the connector reads the publication of `catchAllOf` too, or would if that existed. */
  readonly catchAll: 'used' | 'missing' | 'unwanted';
  readonly catchAllExists: boolean;
  /** TimescaleDB refuses to create hypertables while any publication has all tables. */
  readonly hasTimescale: boolean;
}

/** Marks a publication whose tables the connector lists, even if `publication.autocreate.mode` is `all_tables`. */
const ownComment = 'Naru Connect adds the captured tables to this publication.';

/**
 * The server merges the publications of a stream. The catch-all would override what an operator has left out of this
 * one, conflict with its columns, or report a partition that is listed alone under the name of its root.
 */
const toleratesCatchAll = `pubinsert AND pubtruncate AND coalesce(to_json(b) ->> 'pubgencols', 'n') = 'n' AND NOT EXISTS (
  WITH listed AS (SELECT r.* FROM pg_publication_rel r JOIN pg_publication q ON q.oid = prpubid WHERE pubname IN ($1, $2))
  SELECT FROM listed WHERE coalesce(to_json(listed) ->> 'prqual', to_json(listed) ->> 'prattrs') IS NOT NULL
    OR pubviaroot AND pg_partition_root(prrelid)::oid NOT IN (SELECT prrelid FROM listed))`;

export async function queryPublication(client: pg.Client, config: Config): Promise<Publication | undefined> {
  const { 'publication.name': name, 'publication.autocreate.mode': mode } = config;
  const sql = `
    SELECT oid AS id, puballtables AS "hasAllTables", pubviaroot AS "isViaRoot", pubupdate OR pubdelete AS "hasUpdates",
      ARRAY(SELECT op FROM (VALUES ('c', pubinsert), ('u', pubupdate), ('d', pubdelete), ('t', pubtruncate)) o(op, has)
        WHERE NOT has) AS omitted,
      "isOwn", pg_has_role(pubowner, 'USAGE') AS "mayAlter",
      CASE WHEN NOT ($5 AND "isOwn" AND ${toleratesCatchAll}) THEN 'unwanted'
        WHEN EXISTS (SELECT FROM pg_publication WHERE pubname = $4 AND puballtables AND pubviaroot = b.pubviaroot)
        THEN 'used' ELSE 'missing' END AS "catchAll",
      EXISTS (SELECT FROM pg_publication WHERE pubname = $4 AND puballtables) AS "catchAllExists",
      EXISTS (SELECT FROM pg_extension WHERE extname = 'timescaledb') AS "hasTimescale",
      EXISTS (SELECT FROM pg_publication WHERE pubname = $2) AS "hasCompanion"
    FROM pg_publication b, LATERAL (SELECT (obj_description(b.oid, 'pg_publication') = $3) IS TRUE AS "isOwn") own
    WHERE pubname = $1`;
  const values = [name, insertsOf(name), ownComment, catchAllOf(name), mode === 'all_tables'];
  return (await client.query<Publication>({ name: 'publication', text: sql, values })).rows[0];
}

export function readPublication({ withCatalog, config }: Capture): Promise<Publication | undefined> {
  return withCatalog((client) => queryPublication(client, config));
}

/** Returns the option `publication_names` of the decoder. */
export function publicationNames({ config }: Capture, hasCompanion: boolean, hasCatchAll: boolean): string {
  const name = config['publication.name'];
  return [name, ...(hasCompanion ? [insertsOf(name)] : []), ...(hasCatchAll ? [catchAllOf(name)] : [])]
    .map(quoteName)
    .join();
}

/** Whether the owner's connector adds tables for other connectors. The removal for TimescaleDB does not end that. */
const isShared = ({ catchAll, hasTimescale }: Publication): boolean =>
  catchAll === 'used' || (catchAll === 'missing' && hasTimescale);

/** Whether the connector depends on another role to publish its tables. */
export const isBorrowed = (publication: Publication | undefined): boolean =>
  publication !== undefined && isShared(publication) && !publication.mayAlter;

/** Whether the catch-all reports changes under the name of this table. */
export const isCaught = ({ ancestors, isPartitioned }: CatalogTable, publication: Publication | undefined): boolean =>
  publication?.catchAll === 'used' && (publication.isViaRoot ? ancestors.length === 0 : !isPartitioned);

/** The server decodes a change with the catalog of its time, so a new publication does not close this gap. */
export function publicationGap(capture: Capture): GapError {
  const name = capture.config['publication.name'];
  const problem = `changes cannot be read, because the publication ${name} did not exist at their time`;
  return new GapError(capture, problem, { mustDropSlot: true });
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
  // Such a publication also takes in later tables without a key, but only it has the first updates of a new table.
  const isExplicit = 'publication.autocreate.mode' in capture.properties;
  const wantsAll = mode === 'all_tables' && (isExplicit || !hasTableFilter(config));
  const harm = wantsAll ? harmOf(tables, tables) : undefined;
  const root = `publish_via_partition_root = ${isViaRoot}`;
  // The second publication must be older than the slot, so it cannot be created when a later table needs it.
  const [main, inserts] = [name, insertsOf(name)].map(quoteName);
  const forAll = `CREATE PUBLICATION ${main} FOR ALL TABLES WITH (${root})`;
  // Only a superuser may do that.
  if (wantsAll && harm === undefined && (await attempt(capture, forAll)) === undefined) return;
  const failure = await attempt(
    capture,
    `CREATE PUBLICATION ${main} WITH (${root}); COMMENT ON PUBLICATION ${main} IS ${quoteText(ownComment)}; ` +
      `DROP PUBLICATION IF EXISTS ${inserts}; CREATE PUBLICATION ${inserts} WITH (publish = 'insert, truncate', ${root})`,
  );
  if (failure !== undefined) throw new ConnectError(failure);
  if (harm) log.warn({}, `the publication ${name} has only the selected tables, because with all tables ${harm}`);
}

const noFirstInserts = 'the first inserts of a table that is created later will have no events';
const timescaleConflict = 'TimescaleDB cannot create hypertables while a publication has all tables';

/** Only a superuser can create it, and the connector also works without it. */
export async function ensureCatchAll(capture: Capture): Promise<void> {
  const publication = await readPublication(capture);
  if (publication?.catchAll !== 'missing') return;
  if (publication.hasTimescale) return capture.warnOnce(`${noFirstInserts}: ${timescaleConflict}`);
  const name = quoteName(catchAllOf(capture.config['publication.name']));
  const options = `publish = 'insert, truncate', publish_via_partition_root = ${publication.isViaRoot}`;
  const sql = `DROP PUBLICATION IF EXISTS ${name}; CREATE PUBLICATION ${name} FOR ALL TABLES WITH (${options})`;
  const failure = await attempt(capture, sql);
  if (failure) capture.log.warn({}, `${noFirstInserts}: ${failure}`);
}

/** Drops a catch-all that is older than TimescaleDB, or that 0.6.0 has created beside it. Warns if it remains. */
export async function yieldToTimescale(capture: Capture, publication: Publication | undefined): Promise<Warning[]> {
  if (!publication?.hasTimescale || !publication.catchAllExists) return [];
  const name = catchAllOf(capture.config['publication.name']);
  const text = `DROP PUBLICATION IF EXISTS ${quoteName(name)}`;
  const failure = await attempt(capture, text);
  if (failure)
    return [{ id: 'timescaledb', message: `${timescaleConflict}; ${failure}`, steps: [{ kind: 'sql', text }] }];
  capture.log.warn({}, `the publication ${name} was dropped, so ${noFirstInserts}: ${timescaleConflict}`);
  return [];
}

/**
 * Adds the selected tables if the connector maintains the publication. Tables that are no longer selected stay, because
 * other connectors may need them. The warnings explain the tables that are still missing.
 */
export async function extendPublication(
  capture: Capture,
  tables: readonly CatalogTable[],
): Promise<{ hasChanged: boolean; hasRequests: boolean; warnings: Warning[] }> {
  const { config, warnOnce } = capture;
  const { 'publication.name': name, 'publication.autocreate.mode': mode } = config;
  const publication = await readPublication(capture);
  if (publication === undefined) throw publicationGap(capture);
  const isMaintained = mode === 'filtered' || (mode === 'all_tables' && publication.isOwn);
  const alter = `ALTER PUBLICATION ${quoteName(name)}`;
  const warnings: Warning[] = [];
  const report = (table: CatalogTable, message: string, text?: string): void => {
    const step = text
      ? ({ kind: 'sql', text } as const)
      : ({ kind: 'manual', text: 'Give it a primary key.' } as const);
    warnings.push({ id: `unpublished:${fullName(table)}`, message, steps: [step] });
  };
  const requests: number[] = [];
  const added = new Set<number>();
  for (const table of unpublished(wantedTables(capture, tables), tables)) {
    if (table.ancestors.some((id) => added.has(id))) continue;
    const add = `${alter} ADD TABLE ${sqlName(table)}`;
    const isMember = table.isListed || publication.hasAllTables;
    if (isMaintained && !isMember) {
      const refusal = publication.hasUpdates && refusalOf([table], tables);
      const sql = refusal ? addInserts(name, table) : add;
      if (refusal && !publication.hasCompanion) report(table, refusal);
      else if (isBorrowed(publication)) {
        requests.push(table.id);
        const cause = `the role does not own the publication ${name}`;
        const fix = `start a connector with the owner's role, or run ${sql}`;
        const changes = publication.catchAll === 'used' ? 'updates and deletes' : 'changes';
        report(table, `${changes} of ${fullName(table)} are not captured, because ${cause}: ${fix}`, sql);
      } else {
        const failure = await attempt(capture, sql);
        if (failure === undefined) added.add(table.id);
        else report(table, `${fullName(table)} is not published: ${failure}`, sql);
      }
    } else if (config['table.include.list'].length > 0 || !capture.isSelected(table)) {
      const fix = isMember ? `${alter} SET (publish_via_partition_root = ${!publication.isViaRoot})` : add;
      const problem = `the connector selects ${fullName(table)}, but its publication has no changes by that name`;
      report(table, `${problem}: run ${fix}`, fix);
    }
  }
  if (isBorrowed(publication)) await requestTables(capture, publication.id, requests);
  const isProvider = isShared(publication) && publication.mayAlter;
  capture.requestedTables = isProvider ? (capture.requestedTables ?? new Set()) : undefined;
  for (const table of isProvider ? furtherTables(capture, tables, publication) : []) {
    if ([table.id, ...table.ancestors].some((id) => added.has(id))) continue;
    const sql = harmOf([table], tables) ? addInserts(name, table) : `${alter} ADD TABLE ${sqlName(table)}`;
    const failure = await attempt(capture, sql);
    if (failure === undefined) added.add(table.id);
    else warnOnce(`${fullName(table)} is not added to the publication: ${failure}`);
  }
  const mayWithdraw = isMaintained && publication.isOwn && publication.hasCompanion && publication.hasUpdates;
  const hasChanged = (mayWithdraw && (await withdrawHarmed(capture, tables))) || added.size > 0;
  if (!hasChanged && requests.length === 0 && !tables.some((table) => table.published && capture.isSelected(table)))
    warnOnce('no table is captured yet; table.include.list needs names such as public.orders');
  return { hasChanged, hasRequests: requests.length > 0, warnings };
}

/**
 * Returns the tables that other connectors ask for, and the parents of selected partitions. A parent publishes all
 * changes of its later partitions, which is safe if they inherit a key. They are still listed, as they may be detached.
 */
function furtherTables(capture: Capture, tables: readonly CatalogTable[], { isViaRoot }: Publication): CatalogTable[] {
  const requested = tables.filter(({ id }) => capture.requestedTables?.has(id));
  const wanted = isViaRoot ? [] : wantedTables(capture, tables);
  const wantedIds = new Set(wanted.map(({ id }) => id));
  const partitions = wanted.filter(
    ({ ancestors }) => ancestors.length > 0 && !ancestors.some((id) => wantedIds.has(id)),
  );
  const parentIds = new Set(partitions.flatMap(({ ancestors }) => ancestors));
  const parents = tables.filter(({ id, hasPrimaryIdentity }) => parentIds.has(id) && hasPrimaryIdentity);
  const family = [...partitions, ...parents].filter((table) => !table.isListed && !harmOf([table], tables));
  return [...unpublished(requested, tables), ...family];
}

/** Lets the application write again to tables that have lost their key. Returns whether it has moved any. */
async function withdrawHarmed(capture: Capture, tables: readonly CatalogTable[]): Promise<boolean> {
  const name = capture.config['publication.name'];
  const listed = tables.filter(({ isListed }) => isListed);
  const ids = new Set(harmedTables(listed, tables).flatMap(({ id, ancestors }) => [id, ...ancestors]));
  let hasMoved = false;
  for (const table of listed.filter(({ id }) => ids.has(id))) {
    const drop = `ALTER PUBLICATION ${quoteName(name)} DROP TABLE ${sqlName(table)}`;
    const failure = await attempt(capture, table.isListedForInserts ? drop : `${drop}; ${addInserts(name, table)}`);
    hasMoved ||= failure === undefined;
  }
  return hasMoved;
}

const addInserts = (publication: string, table: CatalogTable): string =>
  `ALTER PUBLICATION ${quoteName(insertsOf(publication))} ADD TABLE ${sqlName(table)}`;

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

/** Returns the tables and partitions whose updates and deletes fail while the given tables are published. */
export function harmedTables(published: readonly CatalogTable[], all: readonly CatalogTable[]): CatalogTable[] {
  const ids = new Set(published.map(({ id }) => id));
  return all
    .filter((table) => !table.isPartitioned && (!table.hasIdentity || table.hidesIdentity))
    .filter(({ id, ancestors }) => [id, ...ancestors].some((one) => ids.has(one)));
}

/** Describes these failures. */
export function harmOf(published: readonly CatalogTable[], all: readonly CatalogTable[]): string | undefined {
  const harmed = harmedTables(published, all).map((table) =>
    table.hasIdentity
      ? `${fullName(table)} (its replica identity has a generated column)`
      : `${fullName(table)} (it needs a primary key that is not deferrable, or REPLICA IDENTITY FULL)`,
  );
  return harmed.length === 0 ? undefined : `PostgreSQL refuses updates and deletes in ${harmed.join(', ')}`;
}

/** A partitioned table is published either under its own name or under the names of its partitions. */
function unpublished(tables: readonly CatalogTable[], all: readonly CatalogTable[]): CatalogTable[] {
  // A table that has received a replica identity moves to the complete publication.
  const published = tables.filter((table) => table.published && (!table.hasOnlyInserts || harmOf([table], all)));
  const ids = new Set(published.map(({ id }) => id));
  const above = new Set(published.flatMap(({ ancestors }) => ancestors));
  return tables
    .filter(({ id, ancestors }) => !ids.has(id) && !above.has(id) && !ancestors.some((one) => ids.has(one)))
    .sort((a, b) => a.ancestors.length - b.ancestors.length);
}
