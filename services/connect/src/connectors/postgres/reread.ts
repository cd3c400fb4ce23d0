import type { Capture } from './capture.ts';
import { sqlName } from './catalog.ts';
import { isRefusal, quoteName, quoteText } from './client.ts';
import { positionOf, type Versions } from './keys.ts';
import type { Tuple } from './pgoutput.ts';
import type { TableState } from './table-state.ts';

const asText = { getTypeParser: () => String };
const lockWaitMs = 200;
const literal = (text: Tuple[number]): string => (typeof text === 'string' ? quoteText(text) : 'NULL');

/**
 * Reads values that a change lacks from the table. They can be newer than the change, but then a later change has
 * them too, so a copy ends up equal.
 */
export class RowReader {
  readonly #capture: Capture;
  readonly #versions: Versions;
  readonly #state: TableState;
  readonly #key: readonly number[];
  /** The current name of each column of the tuples, unless it has been dropped or has another type. */
  readonly #names = new Map<number, string>();
  #failure: string | undefined;

  constructor(capture: Capture, versions: Versions, state: TableState, key: readonly number[]) {
    this.#capture = capture;
    this.#versions = versions;
    this.#state = state;
    this.#key = key;
    for (const column of versions.current?.columns ?? []) {
      const position = positionOf(versions, column);
      const { type, modifier } = versions.relation.columns[position] ?? {};
      if (type === column.type && modifier === column.modifier) this.#names.set(position, quoteName(column.name));
    }
  }

  /**
   * Returns the tuple with the current values at the given positions, or null if a later change has removed its key.
   * The result is undefined if the row cannot be read, which makes the table outdated.
   */
  async read(tuple: Tuple, positions: readonly number[], xid: number | null): Promise<Tuple | null | undefined> {
    const result = await this.#select(tuple, positions, xid).catch((error) => {
      if (isRefusal(error)) return error.message;
      throw error;
    });
    if (typeof result !== 'string') return result;
    const { snapshot, after } = this.#state;
    if (result !== this.#failure || snapshot === 'done' || after !== null)
      this.#state.outdate(`a value that a change lacks cannot be read (${result})`);
    this.#failure = result;
    return undefined;
  }

  /** A string is the reason for a failure. */
  async #select(tuple: Tuple, positions: readonly number[], xid: number | null): Promise<Tuple | null | string> {
    const { current, relation } = this.#versions;
    const names = this.#names;
    if (current === undefined || this.#key.length === 0 || [...positions, ...this.#key].some((at) => !names.has(at)))
      return 'the table has been altered since';
    if (!(await this.#capture.untilVisible(xid))) return 'its transaction still waits for a synchronous standby';
    const types = positions.map((at) => `pg_typeof(${names.get(at)})::oid = ${relation.columns[at]?.type}`);
    const key = this.#key.map((at) => `${names.get(at)} = ${literal(tuple[at])}`);
    const text = `SELECT ${positions.map((at) => names.get(at))}, ${types.join(' AND ')} FROM ${sqlName(current)}
      WHERE ${key.join(' AND ')} AND (${this.#state.surveyed?.filter ?? true})`;
    const row = await this.#firstRow(text);
    if (row === undefined) return null;
    if (row.at(-1) !== 't') return 'the table has been altered since';
    return tuple.map((value, at) => (positions.includes(at) ? row[positions.indexOf(at)] : value));
  }

  /** A query holds the lock of its table while it waits for a partition or an index, which can deadlock a migration. */
  async #firstRow(select: string): Promise<Tuple | undefined> {
    const { withCatalog, clock, warnOnce } = this.#capture;
    const query = {
      text: `SET LOCAL lock_timeout = ${lockWaitMs}; ${select}`,
      rowMode: 'array' as const,
      types: asText,
    };
    for (; ; await clock.sleep(4 * lockWaitMs)) {
      try {
        return [await withCatalog((client) => client.query<Tuple>(query))].flat().at(-1)?.rows[0];
      } catch (error) {
        if (!isRefusal(error) || error.code !== '55P03') throw error;
        warnOnce(`changes wait while ${this.#state.name} is locked, because a value must be read from it`);
      }
    }
  }
}
