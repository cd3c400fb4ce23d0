// The log contains no DDL, so the catalog is read at regular intervals.
import type { Capture } from './capture.ts';
import { type CatalogColumn, type CatalogTable, type Definition, readDefinitions, readTables } from './catalog.ts';
import { parseLsn } from './pgoutput.ts';

export interface SurveyedTable {
  readonly definition: Definition;
  /** The columns that changes contain. */
  readonly columns: readonly CatalogColumn[];
  /** The publication's condition for rows, as SQL. */
  readonly filter: string;
}

/** The catalog at one moment. */
export interface Survey {
  /** The changes that are older than the survey end before this position. */
  readonly lsn: number;
  readonly all: readonly CatalogTable[];
  readonly captured: readonly SurveyedTable[];
}

/** A `lockTimeoutMs` of 0 waits for locked tables. */
export function takeSurvey(capture: Capture, lockTimeoutMs = 0): Promise<Survey> {
  const { 'publication.name': publication, 'snapshot.mode': mode } = capture.config;
  return capture.withCatalog(async (client) => {
    await client.query(`BEGIN ISOLATION LEVEL REPEATABLE READ; SET LOCAL lock_timeout = ${lockTimeoutMs}`);
    try {
      const all = await readTables(client, publication);
      const selected = new Map(all.filter(capture.isSelected).map((table) => [table.id, table]));
      const isCaptured = ({ ancestors, published }: CatalogTable): boolean =>
        mode === 'initial_only' ? !ancestors.some((id) => selected.has(id)) : published !== null;
      const ids = [...selected.values()].filter(isCaptured).map(({ id }) => id);
      const captured = (await readDefinitions(client, ids, publication)).map((definition): SurveyedTable => {
        const { attnames, rowfilter } = selected.get(definition.id)?.published ?? {};
        // Before version 18, the list can have generated columns although they are never sent.
        const isSent = ({ name, isGenerated }: CatalogColumn): boolean =>
          (attnames?.includes(name) ?? !isGenerated) && (capture.version >= 18 || !isGenerated);
        return { definition, columns: definition.columns.filter(isSent), filter: rowfilter ?? 'true' };
      });
      const [{ lsn }] = (await client.query('SELECT pg_current_wal_flush_lsn() AS lsn')).rows;
      return { lsn: parseLsn(lsn), all, captured };
    } finally {
      await client.query('ROLLBACK');
    }
  });
}
