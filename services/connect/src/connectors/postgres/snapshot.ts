import type pg from 'pg';
import type { SourceItem } from '../../api/connector.ts';
import type { Capture } from './capture.ts';
import { readDefinitions, sqlName } from './catalog.ts';
import { isRefusal } from './client.ts';
import { checkEarlyRows } from './early-check.ts';
import type { Origin } from './envelope.ts';
import type { Tuple } from './pgoutput.ts';
import { beginRepair } from './repair.ts';
import type { Roster } from './roster.ts';
import { SnapshotSessions } from './snapshot-sessions.ts';
import type { SurveyedTable } from './survey.ts';
import { type CapturedTable, describeTable } from './table.ts';
import { TableScan } from './table-scan.ts';
import type { TableState } from './table-state.ts';

/** Work that an interruption undoes must end some time, however many migrations there are. */
const interruptionsMax = { comparison: 10, keyless: 3 };

/** An `unfinished` table has made progress, and a `postponed` one has not. */
type Outcome = 'complete' | 'unfinished' | 'postponed';

interface Part {
  readonly origin: Origin;
  readonly endMs: number;
}

/** It waits at most `waitMs` for each running transaction and each locked table, unless that is 0. */
export async function openSnapshot(capture: Capture, roster: Roster, waitMs: number): Promise<Snapshot> {
  return new Snapshot(capture, roster, await SnapshotSessions.open(capture, waitMs), waitMs);
}

/**
 * A view of exactly the transactions that committed before `lsn`. Its rows are written at that position
 * of the stream, so a table can be read in parts from different snapshots: the changes in between cover all keys.
 */
export class Snapshot {
  readonly lsn: number;
  readonly #capture: Capture;
  readonly #roster: Roster;
  readonly #sessions: SnapshotSessions;
  readonly #waitMs: number;
  /** Without a slot, no changes would make the parts from different snapshots consistent. */
  readonly #isAlone: boolean;
  readonly #items: SourceItem[] = [];
  /** Each row waits for the next one, because the last row of the initial snapshot is marked. */
  #held: { readonly table: CapturedTable; readonly after: Tuple; readonly order: readonly number[] } | undefined;
  /** The tables that are complete as soon as that row is written. */
  readonly #finished: TableState[] = [];

  constructor(capture: Capture, roster: Roster, sessions: SnapshotSessions, waitMs: number) {
    this.lsn = sessions.lsn;
    this.#capture = capture;
    this.#roster = roster;
    this.#sessions = sessions;
    this.#waitMs = waitMs;
    this.#isAlone = capture.config['snapshot.mode'] === 'initial_only';
  }

  /** Yields the rows that the tables still lack, and ends the snapshot. Returns whether it has made progress. */
  async *read(states: readonly TableState[], isInitial: boolean): AsyncGenerator<SourceItem[], boolean> {
    const { clock, config } = this.#capture;
    const snapshot = isInitial ? 'true' : 'incremental';
    const origin: Origin = { timeUs: clock.wallMs() * 1_000, xid: null, snapshot, commitLsn: null };
    const endMs = isInitial ? Number.POSITIVE_INFINITY : clock.monotonicMs() + config['incremental.snapshot.part.ms'];
    let complete = 0;
    let hasProgress = false;
    for (const state of states) {
      if (state.surveyed === undefined || !state.isPending) continue;
      const scan = new TableScan(state.surveyed);
      const outcome = yield* this.#readTable(state, scan, { origin, endMs });
      this.#sessions.isPinned &&= this.#isAlone;
      if (outcome === 'postponed') continue;
      hasProgress = true;
      if (outcome === 'complete') {
        complete++;
        this.#finished.push(state);
      } else if (scan.order.length === 0) {
        state.abandonedScans++;
        if (!(await this.#describe(state, scan.surveyed)).hasKey)
          state.invalidate('it has no key, and a migration has made its snapshot start again');
      }
      if (clock.monotonicMs() >= endMs) break;
    }
    await this.#sessions.end();
    this.#release(isInitial && complete === states.length ? { ...origin, snapshot: 'last' } : origin);
    yield this.#items;
    return hasProgress;
  }

  /** Continues after each migration that it has given way to, as far as the table allows that. */
  async *#readTable(state: TableState, scan: TableScan, part: Part): AsyncGenerator<SourceItem[], Outcome> {
    let table: CapturedTable | undefined;
    for (let interruptions = 0; ; interruptions++) {
      const client = await this.#sessions.reader();
      this.#capture.isSurveyDue ||= client === undefined;
      if (client === undefined) break;
      try {
        if (!(await this.#lock(client, scan))) break;
        if (table === undefined) {
          const outcome = yield* this.#compare(client, state, scan.surveyed, part.origin);
          if (outcome !== undefined) return outcome;
          table = yield* this.#begin(state, scan, part.origin);
        }
        return yield* this.#readRows(client, table, scan, part);
      } catch (error) {
        if (!(await this.#sessions.hasGivenWay(client, error))) throw error;
      }
      if (table === undefined && interruptions === interruptionsMax.comparison) {
        if (state.memory.hasEarlyRows) state.invalidate('migrations have kept its first rows from being compared');
        state.forgetStreamed();
      }
    }
    return scan.count > 0 ? 'unfinished' : 'postponed';
  }

  /** Locks one table at a time. Returns false if the table must wait for the next survey. */
  async #lock(client: pg.Client, scan: TableScan): Promise<boolean> {
    const capture = this.#capture;
    const { definition } = scan.surveyed;
    const cannotLeave = scan.order.length === 0 && scan.count > 0;
    await client.query(`ROLLBACK TO unlocked; SET LOCAL lock_timeout = ${cannotLeave ? 0 : this.#waitMs}`);
    const [then] =
      scan.count > 0
        ? [definition]
        : await readDefinitions(client, [definition.id], capture.config['publication.name']);
    try {
      await client.query(`SELECT FROM ${sqlName(definition)} LIMIT 0`);
    } catch (error) {
      // The table or its schema is gone, or it stays locked.
      if (isRefusal(error) && /^(?:42P01|3F000|55P03)$/.test(error.code ?? '')) return false;
      throw error;
    }
    const isAsSurveyed = scan.matches(then) && scan.survives(await capture.definitionOf(definition.id));
    capture.isSurveyDue ||= !isAsSurveyed;
    return isAsSurveyed;
  }

  /** Compares the table with the events that it has had. Returns undefined if its rows must be read. */
  async *#compare(
    client: pg.Client,
    state: TableState,
    surveyed: SurveyedTable,
    origin: Origin,
  ): AsyncGenerator<SourceItem[], Outcome | undefined> {
    if (state.memory.hasEarlyRows) {
      const early = yield* checkEarlyRows(client, await this.#describe(state, surveyed), surveyed, this.lsn, origin);
      if (early !== 'checked') return early;
    }
    return (await this.#isStreamed(client, state, surveyed)) ? 'complete' : undefined;
  }

  #describe(state: TableState, { definition, columns }: SurveyedTable): Promise<CapturedTable> {
    return describeTable(this.#capture, state, {
      relation: { ...definition, columns },
      xid: null,
      current: definition,
    });
  }

  /** A table that was published while it was empty has as many rows as its events have left, and needs no snapshot. */
  async #isStreamed(client: pg.Client, state: TableState, { definition, filter }: SurveyedTable): Promise<boolean> {
    const { streamedRows } = state;
    if (state.after !== null || state.isInRepair || streamedRows <= 0) return false;
    const rows = `SELECT FROM ${sqlName(definition)} WHERE ${filter} LIMIT ${streamedRows + 1}`;
    const count = Number((await client.query(`SELECT count(*) FROM (${rows}) t`)).rows[0].count);
    if (count < streamedRows) state.invalidate('it has fewer rows than its events have left');
    const isAsCreated =
      !state.hadOtherColumns &&
      definition.columns.length === definition.lastNumber &&
      Object.entries(definition.files).every(([id, file]) => file === id || file === '0');
    return state.snapshot === 'new' && isAsCreated && count === streamedRows;
  }

  async *#begin(state: TableState, scan: TableScan, origin: Origin): AsyncGenerator<SourceItem[], CapturedTable> {
    const table = await this.#describe(state, scan.surveyed);
    const replacesRows = !table.hasKey && this.#roster.writersOf(state.memory.topic).length === 1;
    if (replacesRows && (state.isInRepair || (await this.#repeatsEvents(table)))) state.requestRepair('rows');
    if (state.repair === 'due') {
      this.#release(origin);
      yield this.#items.splice(0);
      yield* beginRepair(this.#capture, this.#roster, table);
    }
    const mayRestart = (table.hasKey || replacesRows) && state.abandonedScans < interruptionsMax.keyless;
    this.#sessions.isPinned = this.#isAlone || (scan.order.length === 0 && !mayRestart);
    return table;
  }

  /** A table without a key is read whole, because the next snapshot would have no place to continue from. */
  async *#readRows(
    client: pg.Client,
    table: CapturedTable,
    scan: TableScan,
    { origin, endMs }: Part,
  ): AsyncGenerator<SourceItem[], Outcome> {
    const { state } = table;
    const { order } = scan;
    for await (const tuples of scan.rows(client, state.after)) {
      // A further batch shows that the table has more rows.
      if (this.#held?.table === table && order.length > 0 && this.#capture.clock.monotonicMs() >= endMs)
        return 'unfinished';
      for (const after of tuples) {
        if (state.snapshot === 'new' && state.earlyRows?.takeEqual(table, after)) continue;
        this.#release(origin);
        this.#held = { table, after, order };
      }
      yield this.#items.splice(0);
    }
    return 'complete';
  }

  /** Without a key, a sink cannot tell the rows of a snapshot from those that it has already received. */
  async #repeatsEvents(table: CapturedTable): Promise<boolean> {
    const { snapshot, earlyRows, streamedRows, route } = table.state;
    if (snapshot === 'new' && earlyRows?.fits(table)) return false;
    return streamedRows !== 0 || this.#capture.repairs.hasRecords(route);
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
