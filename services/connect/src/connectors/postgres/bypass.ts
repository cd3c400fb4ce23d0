// The server prints every published row, even of an unselected table, and ends the stream at one that it cannot print.
import type pg from 'pg';
import { ConnectError } from '../../api/errors.ts';
import { repairCommand } from '../../api/repairs.ts';
import type { Capture } from './capture.ts';
import { catchAllOf, fullName } from './catalog.ts';
import { isTransient } from './client.ts';
import { formatLsn, type Message, parseLsn } from './pgoutput.ts';
import { isCaught } from './publication.ts';
import type { Roster } from './roster.ts';
import { type Survey, takeSurvey } from './survey.ts';

/** The end of a session after `changes` changes of the transaction that commits at `lsn`. */
export interface Failure {
  readonly lsn: number;
  readonly changes: number;
  readonly error: Error;
  /** Known if the server had just described the table. */
  readonly table: string | undefined;
}

/** The last failure of each slot that looked transient. It outlives the task, which a crash of the server ends. */
const suspects = new Map<string, Failure & { readonly isRepeated: boolean }>();
const suspectsMax = 1_000;

const problemOf = ({ table, error }: Failure): string =>
  `PostgreSQL cannot send a row${table ? ` of ${table}` : ''} (${error.message})`;

/** Whether the value itself is at fault: it is invalid, too large, or has no text. A missing library is not. */
export function isUnprintable(error: Error): boolean {
  const { code = '', where = '' } = error as pg.DatabaseError;
  return where.includes('pgoutput') && /^(?:0A|22|54|XX000)/.test(code);
}

/** Explains a failure at a selected row, which stays in the log whatever happens to its table. */
export function unreadableTransaction({ config, connector, slot }: Capture, failure: Failure): ConnectError {
  const advance = `SELECT pg_replication_slot_advance('${slot}', '${formatLsn(failure.lsn + 1)}')`;
  return new ConnectError(
    `${problemOf(failure)} in the publication ${config['publication.name']}: to skip its transaction and copy all ` +
      `tables again, correct the row, and run \`${advance}\` and \`${repairCommand(connector)}\``,
    { cause: failure.error },
  );
}

/** Decides how the stream gets past such a row, and reports what selected tables can lack as a result. */
export class Bypass {
  readonly #capture: Capture;
  readonly #roster: Roster;
  readonly #slot: string;
  /** A survey that knows the tables of all transactions before `lsn`. */
  #known: { readonly lsn: number; readonly survey: Survey } | undefined;
  #nextWarningMs = 0;

  constructor(capture: Capture, roster: Roster) {
    const { config } = capture;
    this.#capture = capture;
    this.#roster = roster;
    this.#slot = [config['database.hostname'], config['database.port'], capture.slot].join();
  }

  /** The repeated failure that has ended an earlier task before it could be bypassed. */
  get inherited(): Failure | undefined {
    const failure = suspects.get(this.#slot);
    return failure?.isRepeated ? failure : undefined;
  }

  /**
   * Notes where the session breaks off. The stream may never get there, because a crash of the server fails its other
   * queries first. The returned function must see each message as it arrives.
   */
  watch(client: pg.Client, hasCatchAll: () => boolean): (message: Message) => Message {
    let open: { lsn: number; changes: number } | undefined;
    client.once('error', (error) => {
      if (open && hasCatchAll() && !this.#capture.signal.aborted) this.isLasting({ ...open, error, table: undefined });
    });
    return (message) => {
      if (message.kind === 'begin') open = { lsn: message.commitLsn, changes: 0 };
      else if (message.kind === 'commit') open = undefined;
      else if (message.kind === 'change' && open) open.changes++;
      return message;
    };
  }

  /** Notes a failure, and returns whether another attempt would meet it again. */
  isLasting(failure: Failure): boolean {
    if (!isTransient(failure.error)) return true;
    const last = suspects.get(this.#slot);
    const isRepeated = last?.lsn === failure.lsn && last.changes === failure.changes;
    if (suspects.size >= suspectsMax) suspects.clear();
    suspects.set(this.#slot, { ...failure, isRepeated });
    return isRepeated;
  }

  /**
   * Returns the position at which a stream that is at `fromLsn` returns to the catch-all. Each return decodes the
   * retained log again, so the whole backlog is bypassed unless a selected table depends on the catch-all.
   */
  async plan(failure: Failure, fromLsn: number): Promise<number> {
    const { config, clock, heartbeatMs, withCatalog } = this.#capture;
    if (this.#known === undefined || this.#known.lsn <= failure.lsn) {
      const { rows } = await withCatalog((client) => client.query('SELECT pg_current_wal_flush_lsn() AS lsn'));
      this.#known = { lsn: parseLsn(rows[0].lsn), survey: await takeSurvey(this.#capture) };
    }
    const cause = `changes were read without the publication ${catchAllOf(config['publication.name'])}`;
    if (clock.monotonicMs() >= this.#nextWarningMs) {
      this.#nextWarningMs = clock.monotonicMs() + heartbeatMs;
      const effect = `Only selected tables that were not yet in ${config['publication.name']} can lack inserts`;
      const fix = 'If this recurs, set publication.autocreate.mode=filtered';
      await this.#warn('bypassed:publication', `${problemOf(failure)}, so ${cause}. ${effect}. ${fix}`);
    }
    const dependents = this.#dependents(this.#known.survey, fromLsn);
    for (const name of dependents)
      await this.#warn(`bypassed:${name}`, `the topic of ${name} may lack inserts, because ${cause}`);
    // The other tables still have their whole snapshot ahead.
    for (const state of this.#roster.states)
      if (dependents.has(state.name) && state.memory.layout && (!state.isPending || state.after !== null))
        state.outdate(cause);
    suspects.delete(this.#slot);
    return dependents.size > 0 ? failure.lsn + 1 : this.#known.lsn;
  }

  /** Reports a transaction whose unselected row is in the main publication, so that no session can read its rest. */
  async noteSkipped(failure: Failure): Promise<void> {
    const name = this.#capture.config['publication.name'];
    const cause = `the rest of the transaction at ${formatLsn(failure.lsn)} was skipped`;
    const fix = `Remove the tables that the connector does not select from the publication ${name}`;
    await this.#warn('bypassed:transaction', `${problemOf(failure)}, so ${cause}, and topics may lack events. ${fix}`);
    for (const state of this.#roster.states) state.invalidate(cause);
  }

  /** Returns the selected tables that the other publications may lack at this position or later. */
  #dependents({ all, captured, publication }: Survey, lsn: number): Set<string> {
    const memories = new Map(this.#roster.states.map(({ memory }) => [memory.id, memory]));
    const memberships = new Map(captured.map(({ definition }) => [definition.id, definition.membership]));
    const wasPublished = (id: number): boolean => {
      const { layout, publishedLsn = 0 } = memories.get(id) ?? {};
      return layout !== undefined && layout.membership === memberships.get(id) && lsn >= publishedLsn;
    };
    const caught = all.filter((table) => this.#capture.isSelected(table) && isCaught(table, publication));
    return new Set(caught.filter(({ id, published }) => !published || !wasPublished(id)).map(fullName));
  }

  #warn(id: string, message: string): Promise<void> {
    const text = repairCommand(this.#capture.connector, ['--dismiss', id]);
    return this.#capture.warnings.raise({ id, message, steps: [{ kind: 'command', text }] });
  }
}
