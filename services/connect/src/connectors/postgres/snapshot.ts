import { isDeepStrictEqual } from 'node:util';
import type pg from 'pg';
import type { SourceItem } from '../../api/connector.ts';
import { type Capture, isRefusal } from './capture.ts';
import { indexed, readDefinitions, sqlName } from './catalog.ts';
import { quoteName, quoteText } from './client.ts';
import { copyOut } from './copy.ts';
import { checkEarlyRows } from './early-check.ts';
import type { Origin } from './envelope.ts';
import { parseLsn, type Tuple } from './pgoutput.ts';
import { beginRepair } from './repair.ts';
import type { Roster } from './roster.ts';
import type { SurveyedTable } from './survey.ts';
import { type CapturedTable, describeTable } from './table.ts';
import type { TableState } from './table-state.ts';
import { parseCopyRow } from './text.ts';

/**
 * Only the creation of a slot ties a snapshot to a position in the log. A temporary slot is used, so that the
 * connector's slot keeps its changes. It waits for each running transaction, for at most `waitMs` unless that is 0.
 */
export async function openSnapshot(capture: Capture, roster: Roster, waitMs: number): Promise<Snapshot> {
  const exporter = await capture.connect({ replication: 'database' });
  try {
    await exporter.query(`SET lock_timeout = ${waitMs}`);
    const [{ pid }] = (await exporter.query('SELECT pg_backend_pid() AS pid')).rows;
    const create = `CREATE_REPLICATION_SLOT naru_snapshot_${Number(pid)} TEMPORARY LOGICAL pgoutput EXPORT_SNAPSHOT`;
    const [slot] = (await exporter.query(create)).rows;
    const client = await capture.connect();
    // A sort would read the rest of the table for each part of it.
    await client.query(`BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY;
      SET TRANSACTION SNAPSHOT ${quoteText(slot.snapshot_name)};
      SET lock_timeout = ${waitMs}; SET enable_sort = off; SAVEPOINT unlocked`);
    return new Snapshot(capture, roster, client, parseLsn(slot.consistent_point));
  } finally {
    await exporter.end();
  }
}

/**
 * A transaction that sees exactly the transactions that committed before `lsn`. Its rows are written at that position
 * of the stream, so a table can be read in parts from different snapshots: the changes in between cover all keys.
 */
export class Snapshot {
  readonly lsn: number;
  readonly #capture: Capture;
  readonly #roster: Roster;
  readonly #client: pg.Client;
  readonly #items: SourceItem[] = [];
  /** Each row waits for the next one, because the last row of the initial snapshot is marked. */
  #held: { readonly table: CapturedTable; readonly after: Tuple; readonly order: readonly number[] } | undefined;
  /** The tables that are complete as soon as that row is written. */
  readonly #finished: TableState[] = [];

  constructor(capture: Capture, roster: Roster, client: pg.Client, lsn: number) {
    this.lsn = lsn;
    this.#capture = capture;
    this.#roster = roster;
    this.#client = client;
  }

  /** Yields the rows that the tables still lack, and ends the snapshot. Returns whether it has made progress. */
  async *read(states: readonly TableState[], isInitial: boolean): AsyncGenerator<SourceItem[], boolean> {
    const { clock, config } = this.#capture;
    const snapshot = isInitial ? 'true' : 'incremental';
    const origin: Origin = { timeUs: clock.wallMs() * 1_000, xid: null, snapshot, commitLsn: null };
    const endMs = isInitial ? Number.POSITIVE_INFINITY : clock.monotonicMs() + config['incremental.snapshot.part.ms'];
    let begun = 0;
    for (const state of states) {
      const table = state.surveyed;
      if (table === undefined || !state.isPending || !(await this.#lock(table))) continue;
      const early =
        state.memory.hasEarlyRows &&
        (yield* checkEarlyRows(this.#client, await this.#describe(state, table), table, this.lsn, origin));
      if (early === 'postponed') continue;
      begun++;
      if (
        early === 'complete' ||
        (await this.#isStreamed(state, table)) ||
        (yield* this.#readTable(state, table, origin, endMs))
      )
        this.#finished.push(state);
      if (clock.monotonicMs() >= endMs) break;
    }
    await this.#client.end();
    this.#release(isInitial && begun === states.length ? { ...origin, snapshot: 'last' } : origin);
    yield this.#items;
    return begun > 0;
  }

  /**
   * Locks one table at a time, which cannot deadlock with a migration. Returns false if the table must wait for the
   * next survey: one that has been rewritten, for example, appears empty to an older snapshot.
   */
  async #lock({ definition }: SurveyedTable): Promise<boolean> {
    try {
      await this.#client.query(`ROLLBACK TO unlocked; SELECT FROM ${sqlName(definition)} LIMIT 0`);
    } catch (error) {
      // The table or its schema is gone, or it stays locked.
      if (isRefusal(error) && /^(?:42P01|3F000|55P03)$/.test(error.code ?? '')) return false;
      throw error;
    }
    const [then] = await readDefinitions(this.#client, [definition.id], this.#capture.config['publication.name']);
    const now = await this.#capture.definitionOf(definition.id);
    return isDeepStrictEqual(then, definition) && isDeepStrictEqual(now, definition);
  }

  #describe(state: TableState, { definition, columns }: SurveyedTable): Promise<CapturedTable> {
    return describeTable(this.#capture, state, {
      relation: { ...definition, columns },
      xid: null,
      current: definition,
    });
  }

  /** A table that was published while it was empty has as many rows as its events have left, and needs no snapshot. */
  async #isStreamed(state: TableState, { definition, filter }: SurveyedTable): Promise<boolean> {
    const { streamedRows } = state;
    if (state.after !== null || state.isInRepair || streamedRows <= 0) return false;
    const rows = `SELECT FROM ${sqlName(definition)} WHERE ${filter} LIMIT ${streamedRows + 1}`;
    const count = Number((await this.#client.query(`SELECT count(*) FROM (${rows}) t`)).rows[0].count);
    if (count < streamedRows) state.invalidate('it has fewer rows than its events have left');
    const isAsCreated =
      !state.hadOtherColumns &&
      definition.columns.length === definition.lastNumber &&
      Object.entries(definition.files).every(([id, file]) => file === id || file === '0');
    return state.snapshot === 'new' && isAsCreated && count === streamedRows;
  }

  /** Returns whether the table is complete. One without a key has no place to continue from, and is read whole. */
  async *#readTable(
    state: TableState,
    surveyed: SurveyedTable,
    origin: Origin,
    endMs: number,
  ): AsyncGenerator<SourceItem[], boolean> {
    const { definition, columns, filter } = surveyed;
    const table = await this.#describe(state, surveyed);
    const key = indexed(definition, 'orderIndex', columns);
    const order = key.map((column) => columns.indexOf(column));
    const names = key.map(({ name }) => quoteName(name));
    if (state.repair === 'due' || (!table.hasKey && this.#mustReplaceRows(state))) {
      this.#release(origin);
      yield this.#items.splice(0);
      yield* beginRepair(this.#capture, this.#roster, state);
    }
    const last: string[] = JSON.parse(state.after ?? '[]');
    const bounds = last.map((text, i) => `${quoteText(text)}::${key[i]?.sqlType}`);
    const select = `SELECT ${columns.map(({ name }) => quoteName(name))} FROM ${sqlName(definition)} WHERE (${filter})
      ${last.length > 0 ? `AND (${names}) > (${bounds})` : ''} ${key.length > 0 ? `ORDER BY ${names}` : ''}`;
    let rows = 0;
    for await (const tuples of copyOut(this.#client, `COPY (${select}) TO STDOUT`, parseCopyRow)) {
      // A further batch shows that the table has more rows.
      if (rows > 0 && key.length > 0 && this.#capture.clock.monotonicMs() >= endMs) return false;
      for (const after of tuples) {
        if (state.snapshot === 'new' && state.earlyRows?.takeEqual(table, after)) continue;
        rows++;
        this.#release(origin);
        this.#held = { table, after, order };
      }
      yield this.#items.splice(0);
    }
    return true;
  }

  /** Without a key, a sink cannot tell the rows of a snapshot from those that it has already received. */
  #mustReplaceRows({ memory, isInRepair }: TableState): boolean {
    const isAllowed = this.#capture.config['auto.repair'] || isInRepair;
    return isAllowed && this.#roster.writersOf(memory.topic).length === 1;
  }

  #release(origin: Origin): void {
    if (this.#held !== undefined) {
      const { table, after, order } = this.#held;
      this.#held = undefined;
      table.append({ op: 'r', lsn: this.lsn, after }, origin, this.#items);
      if (order.length > 0) {
        table.state.after = JSON.stringify(order.map((position) => after[position]));
        this.#items.push(table.state.position);
      }
    }
    if (this.#finished.length === 0) return;
    for (const state of this.#finished.splice(0)) {
      state.completeSnapshot();
      this.#capture.log.info({ table: state.name }, 'the snapshot of a table is complete');
    }
    this.#roster.drain(this.#items);
  }
}
