import { ConnectError, DataError, RetriableError } from '../../../api/errors.ts';
import { CopyError, FencedError, type KeyedContext } from '../../../api/keyed-sink.ts';
import type { SinkRecord } from '../../../api/record.ts';
import type { RepairStep } from '../../../api/warnings.ts';
import { type Database, ForeignKeyError, findColumn, NullError, OtherKeyError, UniqueError } from '../database.ts';
import { isChangeEvent, mismatchOf, type Row } from './rows.ts';
import { type Config, keepsCopies } from './settings.ts';
import { evolveStep, UnfitError } from './tables.ts';

/** Reports the records that cannot be written. For a copy, it says how to make it equal again. */
export class Refusals {
  readonly skipsRecords: boolean;
  readonly #context: KeyedContext<Config>;
  readonly #isRepairing: (topic: string) => boolean;

  constructor(context: KeyedContext<Config>, isRepairing: (topic: string) => boolean) {
    this.#isRepairing = isRepairing;
    this.skipsRecords = context.host?.skipsRecords ?? true;
    this.#context = context;
  }

  /** Skips the record or throws. */
  async ofRecord(record: SinkRecord, error: unknown, known: readonly RepairStep[] = []): Promise<void> {
    if (!(error instanceof ConnectError) || error instanceof RetriableError || error instanceof FencedError)
      throw error;
    const { config, errors } = this.#context;
    const needsEvolve = error instanceof UnfitError && !config['auto.evolve'];
    const steps = [...known, ...(error instanceof CopyError ? error.steps : needsEvolve ? [evolveStep] : [])];
    // Another repair alone would fail in the same way.
    if (steps.length === 0 && this.#isRepairing(record.origin.topic))
      steps.push({ kind: 'manual', text: 'Correct the cause in the table, in the settings or in the source.' });
    const isSkipped = error instanceof DataError && this.skipsRecords;
    if (this.#isOfCopy(record) && !isSkipped) throw new CopyError(error.message, steps, record.origin);
    if (!(error instanceof DataError)) throw error;
    errors.report(record, error);
    // The text of the error can contain a value.
    const message = `change events of ${record.origin.topic} were skipped, as errors.tolerance allows`;
    if (this.#isOfCopy(record)) await this.#context.host?.warn(record.origin.topic, { id: 'skipped', message, steps });
  }

  /** Adds the fix to a refusal, and turns one that is not the fault of its record into a permanent error. */
  async ofRow(row: Row, error: ConnectError, { columns, constraints }: Database): Promise<void> {
    const { record, table, keys, cells } = row;
    if (error instanceof ForeignKeyError) {
      const message = `${error.message}; topics have no order among each other, so a copy needs foreign.key.checks=false`;
      return this.ofRecord(record, mismatchOf(row, message), [{ kind: 'setting', text: 'foreign.key.checks=false' }]);
    }
    if (error instanceof NullError && error.column !== undefined) {
      const all = this.#isOfCopy(record) ? await columns(table) : [];
      const column = findColumn(all, error.column);
      const statements =
        column && !column.isKey ? await constraints.statementsFor(table, all, { typed: [], optional: [column] }) : [];
      const cause = cells.some(({ name }) => name === error.column) ? error : mismatchOf(row, error.message);
      return this.ofRecord(
        record,
        cause,
        statements.map((text) => ({ kind: 'sql', text })),
      );
    }
    const names = keys.map(({ name }) => name);
    if (error instanceof OtherKeyError)
      error.message =
        `the record would overwrite a row of ${table.name} that differs in the column ${names.join(' or ')}: ` +
        'give a text key a binary collation without padding, and check the other unique indexes';
    else if (error.message.includes('ON CONFLICT'))
      error.message = `the table ${table.name} has no unique index on the key (${names.join(', ')}): ${error.message}`;
    // A stale row can violate an index that the source still has, so a repair comes first.
    const isLasting = !(error instanceof UniqueError) || this.#isRepairing(record.origin.topic);
    const needsRemedy = isLasting && this.#isOfCopy(record) && !this.skipsRecords;
    const text = needsRemedy ? await constraints.remedyFor?.(table, error.message) : undefined;
    return this.ofRecord(record, error, text === undefined ? [] : [{ kind: 'sql', text }]);
  }

  #isOfCopy({ value, origin }: SinkRecord): boolean {
    const { host, config } = this.#context;
    return host !== undefined && keepsCopies(config) && (isChangeEvent(value) || host.hasRepair(origin.topic));
  }
}
