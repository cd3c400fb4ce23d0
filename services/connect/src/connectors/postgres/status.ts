import { repairCommand } from '../../api/repairs.ts';
import type { Warning } from '../../api/warnings.ts';
import type { Capture } from './capture.ts';
import { isRefusal, quoteName } from './client.ts';
import { coverageWarnings, manual, quotedName, sql } from './coverage.ts';
import type { Roster } from './roster.ts';
import type { Survey } from './survey.ts';
import type { TableState } from './table-state.ts';

/** These warnings record an event, so they cannot be derived again. */
const recorded = /^(?:bypassed|changed|early|gone|late|moved|skipped|unannounced):/;

/** Keeps the warnings in the connector's status equal to those that follow from the offsets and the catalog. */
export class Status {
  readonly #capture: Capture;
  readonly #roster: Roster;
  /** The text of each stored warning, by its id. */
  #shown: Map<string, string> | undefined;

  constructor(capture: Capture, roster: Roster) {
    this.#capture = capture;
    this.#roster = roster;
  }

  /** `further` has the warnings about changes of the publications that have failed. */
  async update(survey: Survey, further: readonly Warning[]): Promise<void> {
    const capture = this.#capture;
    const { warnings } = capture;
    const { states, departures, latecomers } = this.#roster;
    this.#shown ??= new Map((await warnings.list()).map(({ id }) => [id, '']));
    const current = [
      ...further,
      ...coverageWarnings(capture, survey),
      ...failoverWarnings(capture, survey),
      ...states.flatMap((state) => [...tableWarnings(capture, state)]),
      ...departures.splice(0).map((table) => departureWarning(capture, table)),
    ];
    for (const state of latecomers.splice(0))
      if (await wasWritten(capture, state)) current.push(earlyWarning(capture, state));
    for (const warning of current) {
      const text = JSON.stringify(warning);
      if (this.#shown.get(warning.id) !== text) await warnings.raise(warning);
      this.#shown.set(warning.id, text);
    }
    const ids = new Set(current.map(({ id }) => id));
    const returned = new Set(states.map(({ name }) => `gone:${name}`));
    for (const id of this.#shown.keys()) {
      if (ids.has(id) || (recorded.test(id) && !returned.has(id))) continue;
      await warnings.clear(id);
      this.#shown.delete(id);
    }
  }
}

function* tableWarnings({ config }: Capture, state: TableState): Generator<Warning> {
  const { name, surveyed } = state;
  if (state.isInRepair) yield { id: `repairing:${name}`, message: `${name} is being copied again` };
  if (surveyed && state.isPending && !state.isReadable)
    yield {
      id: `privilege:${name}`,
      message: `the snapshot of ${name} waits until the role may read all of its rows, despite any row-level security`,
      steps: [sql(`GRANT SELECT ON ${quotedName(surveyed.definition)} TO ${quoteName(config['database.user'])}`)],
    };
}

/** Deleted rows still take space. A table that stays locked counts as written. */
async function wasWritten({ withCatalog }: Capture, { memory }: TableState): Promise<boolean> {
  if (memory.hasEarlyRows) return true;
  const ids = Object.keys(memory.layout?.files ?? {}).map(Number);
  const text = `SET LOCAL lock_timeout = 200; SELECT FROM unnest('{${ids}}'::oid[]) id WHERE pg_relation_size(id) > 0`;
  try {
    return [await withCatalog((client) => client.query(text))].flat().at(-1)?.rowCount !== 0;
  } catch (error) {
    if (isRefusal(error)) return true;
    throw error;
  }
}

/** No repair restores these events, so the warning can only be dismissed. */
function earlyWarning({ connector, config }: Capture, { name, memory }: TableState): Warning {
  const id = `early:${name}`;
  const changes = memory.hasEarlyRows ? 'updates and deletes' : 'inserts, updates and deletes';
  return {
    id,
    message:
      `${name} was written before it joined the publication ${config['publication.name']}, so its topic may lack ` +
      `the first ${changes}. To avoid this, publish a table in the transaction that creates it, or use a publication ` +
      "FOR ALL TABLES. With publication.autocreate.mode=all_tables, a superuser's new publication is of that kind " +
      'if all tables have keys',
    steps: [{ kind: 'command', text: repairCommand(connector, ['--dismiss', id]) }],
  };
}

function departureWarning({ connector }: Capture, table: string): Warning {
  const id = `gone:${table}`;
  return {
    id,
    message: `${table} was dropped, renamed or removed from the publication; its copies may keep rows that it had`,
    steps: [{ kind: 'command', text: repairCommand(connector, ['--dismiss', id]) }],
  };
}

function failoverWarnings({ config }: Capture, { standbySlots }: Survey): Warning[] {
  if (!config['slot.failover'] || standbySlots !== '') return [];
  const message =
    'synchronized_standby_slots is empty, so a failover can leave a gap that needs a repair of all tables';
  return [{ id: 'failover', message, steps: [manual("Set it on the primary to the standby's physical slot.")] }];
}
