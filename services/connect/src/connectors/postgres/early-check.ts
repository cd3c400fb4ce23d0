// Compares a table in its first snapshot with the rows that copies have received through the catch-all publication.
import type pg from 'pg';
import type { SourceItem } from '../../api/connector.ts';
import { type CatalogColumn, sqlName } from './catalog.ts';
import { isRefusal, quoteName, quoteText } from './client.ts';
import { copyOut } from './copy.ts';
import { RowSums } from './early-rows.ts';
import type { Origin } from './envelope.ts';
import type { SurveyedTable } from './survey.ts';
import type { CapturedTable } from './table.ts';
import { parseCopyRow } from './text.ts';

const deletesPerPoll = 1_000;

/** Yields the deletes that were not published. A `complete` table needs no snapshot, and a `postponed` one another. */
export async function* checkEarlyRows(
  client: pg.Client,
  table: CapturedTable,
  surveyed: SurveyedTable,
  lsn: number,
  origin: Origin,
): AsyncGenerator<SourceItem[], 'complete' | 'checked' | 'postponed'> {
  const { state } = table;
  const rows = state.isInRepair ? undefined : state.earlyRows;
  if (rows?.fits(table)) {
    const missing = await missingKeys(client, table, surveyed, rows.keys);
    if (missing === undefined) {
      rows.discard();
      return 'postponed';
    }
    const items: SourceItem[] = [];
    for (const key of missing) {
      const early = rows.take(key);
      early.table.appendDelete(early.row, lsn, { ...origin, snapshot: 'false' }, items);
      if (items.length >= deletesPerPoll) yield items.splice(0);
    }
    yield items;
    // The number of rows does not show an update that was not published.
    state.streamedRows = 0;
  } else if (surveyed.isListedLate) {
    const sums = rows && (await sumsOf(client, table, surveyed, Math.max(rows.sums.count, 0) + 1));
    state.forgetStreamed();
    if (!rows || sums?.keys !== rows.sums.keys) state.invalidate('its inserts were published before its deletes');
    else if (sums.values === rows.sums.values && state.snapshot === 'new') return 'complete';
  }
  state.remember({ hasEarlyRows: undefined });
  return 'checked';
}

/** Returns undefined if the server cannot compare the keys, as after a label of an enum was renamed. */
async function missingKeys(
  client: pg.Client,
  { form }: CapturedTable,
  { definition, columns }: SurveyedTable,
  keys: readonly string[],
): Promise<Set<string> | undefined> {
  const key = form.positions.map((index) => columns[index] as CatalogColumn);
  const names = key.map(({ name }) => quoteName(name));
  const values = key.map(({ sqlType }, i) => `(k.value ->> ${i})::${sqlType}`);
  const condition =
    form.isUnique && key.every(({ isRequired }) => isRequired)
      ? `(${names}) IN (SELECT ${values} FROM json_array_elements(${quoteText(`[${keys}]`)}) k)`
      : 'true';
  const sql = `COPY (SELECT ${names} FROM ${sqlName(definition)} WHERE ${condition}) TO STDOUT`;
  const missing = new Set(keys);
  try {
    for await (const rows of copyOut(client, sql, parseCopyRow))
      for (const row of rows) missing.delete(JSON.stringify(row));
    return missing;
  } catch (error) {
    if (isRefusal(error)) return undefined;
    throw error;
  }
}

async function sumsOf(
  client: pg.Client,
  { form }: CapturedTable,
  { definition, columns }: SurveyedTable,
  limit: number,
): Promise<RowSums> {
  const select = `SELECT ${columns.map(({ name }) => quoteName(name))} FROM ${sqlName(definition)} LIMIT ${limit}`;
  const sums = new RowSums();
  for await (const rows of copyOut(client, `COPY (${select}) TO STDOUT`, parseCopyRow))
    for (const row of rows) sums.add(form, row);
  return sums;
}
