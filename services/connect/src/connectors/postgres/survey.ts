// The log contains no DDL, so the catalog is read at regular intervals.
import type { Capture } from './capture.ts';
import {
  type CatalogColumn,
  type CatalogTable,
  type Definition,
  indexed,
  markInvalidNames,
  readDefinitions,
  readTables,
} from './catalog.ts';
import { isRefusal } from './client.ts';
import { parseLsn } from './pgoutput.ts';
import { isBorrowed, isCaught, type Publication, queryPublication } from './publication.ts';

export interface SurveyedTable {
  readonly definition: Definition;
  /** The columns that changes contain. */
  readonly columns: readonly CatalogColumn[];
  /** The unique columns that order a snapshot, if there are any. */
  readonly order: readonly CatalogColumn[];
  /** The publication's condition for rows, as SQL. */
  readonly filter: string;
  /** Whether a new file can stem from an unpublished truncate, or from `SET UNLOGGED`, which a listed table refuses. */
  readonly mayHideWrites: boolean;
  readonly isListedLate: boolean;
}

/** The catalog at one moment. */
export interface Survey {
  /** The changes that are older than the survey end before this position. */
  readonly lsn: number;
  /** The tables that a publication can contain. */
  readonly all: readonly CatalogTable[];
  readonly unlogged: readonly CatalogTable[];
  readonly publication: Publication | undefined;
  /** The server's `synchronized_standby_slots`, or null before version 17. */
  readonly standbySlots: string | null;
  readonly captured: readonly SurveyedTable[];
}

const invalidEncoding = /^(?:22021|22P05)$/;

/** A `lockTimeoutMs` of 0 waits for locked tables. */
export async function takeSurvey(capture: Capture, lockTimeoutMs = 0): Promise<Survey> {
  try {
    return await readSurvey(capture, lockTimeoutMs);
  } catch (error) {
    if (!isRefusal(error) || !invalidEncoding.test(error.code ?? '')) throw error;
    capture.hasInvalidNames = true;
    return readSurvey(capture, lockTimeoutMs);
  }
}

function readSurvey(capture: Capture, lockTimeoutMs: number): Promise<Survey> {
  const { 'publication.name': publication, 'snapshot.mode': mode } = capture.config;
  return capture.withCatalog(async (client) => {
    await client.query(`BEGIN ISOLATION LEVEL REPEATABLE READ; SET LOCAL lock_timeout = ${lockTimeoutMs}`);
    try {
      if (capture.hasInvalidNames) await markInvalidNames(client);
      const tables = await readTables(client, publication);
      await capture.names.readAll(client);
      const all = tables.filter(({ isLogged }) => isLogged);
      const selected = new Map(all.filter(capture.isSelected).map((table) => [table.id, table]));
      const found = await queryPublication(client, capture.config);
      const isCaptured = (table: CatalogTable): boolean =>
        mode === 'initial_only'
          ? !table.ancestors.some((id) => selected.has(id))
          : table.published !== null || (isBorrowed(found) && isCaught(table, found));
      const ids = [...selected.values()].filter(isCaptured).map(({ id }) => id);
      const captured = (await readDefinitions(client, ids, publication)).map((definition): SurveyedTable => {
        const { published, isListed, isListedForInserts, isListedLate } = selected.get(definition.id) as CatalogTable;
        const { attnames, rowfilter } = published ?? {};
        const mayHideWrites = (!isListed && !isListedForInserts) || found?.omitted.includes('t') === true;
        // Before version 18, the list can have generated columns although they are never sent.
        const isSent = ({ name, isGenerated }: CatalogColumn): boolean =>
          (attnames?.includes(name) ?? !isGenerated) && (capture.version >= 18 || !isGenerated);
        const columns = definition.columns.filter(isSent);
        // The offsets have the last key of a snapshot.
        const visible = columns.filter(({ name, number }) => capture.names.isIncluded(definition, name, number));
        return {
          definition,
          columns,
          order: indexed(definition, 'orderIndex', visible),
          filter: rowfilter ?? 'true',
          mayHideWrites,
          isListedLate,
        };
      });
      const sql =
        "SELECT pg_current_wal_flush_lsn() AS lsn, current_setting('synchronized_standby_slots', true) AS slots";
      const [{ lsn, slots }] = (await client.query(sql)).rows;
      return {
        lsn: parseLsn(lsn),
        all,
        captured,
        unlogged: tables.filter(({ isLogged }) => !isLogged),
        publication: found,
        standbySlots: slots,
      };
    } finally {
      await client.query('ROLLBACK');
    }
  });
}
