import type pg from 'pg';
import type { SourceItem } from '../../api/connector.ts';
import { RetriableError } from '../../api/errors.ts';
import type { Capture } from './capture.ts';
import { type CatalogTable, readColumns, readTables, sqlName } from './catalog.ts';
import { quoteName } from './client.ts';
import { copyOut } from './copy.ts';
import type { Origin } from './envelope.ts';
import { type Change, parseLsn } from './pgoutput.ts';
import type { CapturedTable } from './table.ts';
import { parseCopyRow } from './text.ts';

/** A transaction that sees exactly the transactions that committed before `lsn`. */
export interface Snapshot {
  readonly client: pg.Client;
  readonly lsn: number;
  readonly tables: readonly CatalogTable[];
}

/**
 * Only the creation of a slot ties a snapshot to a position in the log. A temporary slot is used, so that the
 * connector's slot keeps its changes when a snapshot is repeated.
 */
export async function openSnapshot(capture: Capture): Promise<Snapshot> {
  const { config } = capture;
  const client = await capture.connect();
  const exporter = await capture.connect({ replication: 'database' });
  const [{ pid }] = (await exporter.query('SELECT pg_backend_pid() AS pid')).rows;
  const create = `CREATE_REPLICATION_SLOT naru_snapshot_${Number(pid)} TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT`;
  const [slot] = (await exporter.query(create)).rows;
  // Without `row_security`, a policy that hides rows is an error.
  await client.query(`BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;
    SET TRANSACTION SNAPSHOT ${client.escapeLiteral(slot.snapshot_name)}; SET row_security = off`);
  await exporter.end();
  const selected = (await readTables(client, config['publication.name'])).filter(capture.isSelected);
  const ids = new Set(selected.map(({ id }) => id));
  const tables = selected.filter(({ id, root, published }) =>
    config['snapshot.mode'] === 'initial_only' ? id === root || !ids.has(root) : published,
  );
  // A table that ALTER TABLE rewrites appears empty to an older snapshot. Reading it takes a lock that prevents this.
  for (const table of tables) await client.query(`SELECT FROM ${sqlName(table)} LIMIT 0`);
  const rewritten = `SELECT relname FROM pg_class
    WHERE coalesce(pg_partition_root(oid)::oid, oid) = ANY ($1) AND relfilenode <> pg_relation_filenode(oid)`;
  const [first] = (await client.query(rewritten, [tables.map(({ root }) => root)])).rows;
  if (first) throw new RetriableError(`the table ${first.relname} was rewritten while the snapshot began`);
  return { client, lsn: parseLsn(slot.consistent_point), tables };
}

/** Yields the rows of all captured tables, and ends the snapshot. */
export async function* readSnapshot(capture: Capture, { client, lsn, tables }: Snapshot): AsyncGenerator<SourceItem[]> {
  const origin: Origin = { timeUs: Date.now() * 1_000, xid: null, snapshot: 'true', commitLsn: null };
  const items: SourceItem[] = [];
  // Each row waits for the next one, because the last row of the snapshot is marked.
  let held: (Change & { readonly captured: CapturedTable }) | undefined;
  let rows = 0;
  for (const table of tables) {
    const { attnames, rowfilter } = table.published ?? {};
    const all = await readColumns(client, table.id);
    const columns = all.filter(({ name, isGenerated }) => !isGenerated && (attnames?.includes(name) ?? true));
    const captured = await capture.describe({ ...table, columns });
    const select = `SELECT ${columns.map(({ name }) => quoteName(name))} FROM ${sqlName(table)}`;
    for await (const tuples of copyOut(client, `COPY (${select} WHERE ${rowfilter ?? true}) TO STDOUT`, parseCopyRow)) {
      for (const after of tuples) {
        held?.captured.append(held, origin, items);
        held = { op: 'r', lsn, after, captured };
      }
      rows += tuples.length;
      yield items.splice(0);
    }
  }
  await client.end();
  held?.captured.append(held, { ...origin, snapshot: 'last' }, items);
  yield items;
  capture.log.info({ tables: tables.length, rows }, 'the snapshot is complete');
}
