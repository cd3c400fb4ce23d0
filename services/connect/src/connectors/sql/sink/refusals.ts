import { ConnectError, DataError, RetriableError } from '../../../api/errors.ts';
import { CopyError, FencedError, type KeyedContext } from '../../../api/keyed-sink.ts';
import type { SinkRecord } from '../../../api/record.ts';
import type { RepairStep } from '../../../api/warnings.ts';
import { type Database, ForeignKeyError, findColumn, NullError, OtherKeyError, UniqueError } from '../database.ts';
import { isChangeEvent, mismatchOf, type Row } from './rows.ts';
import { type Config, keepsCopies } from './settings.ts';
import { evolveStep, UnfitError } from './tables.ts';

/** Reports the records that are not written in full. For a copy, it says how to make it equal again. */
export class Refusals {
  readonly skipsRecords: boolean;
  readonly #context: KeyedContext<Config>;
  readonly #warn: (message: string) => void;
  readonly #isRepairing: (topic: string) => boolean;
  readonly #counts = { unmatched_records: 0, incomplete_records: 0 };

  constructor(context: KeyedContext<Config>, warn: (message: string) => void, isRepairing: (topic: string) => boolean) {
    this.#isRepairing = isRepairing;
    this.skipsRecords = context.host?.skipsRecords ?? true;
    this.#context = context;
    this.#warn = warn;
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
    await this.#differs(
      record,
      'skipped',
      `change events of ${record.origin.topic} were skipped, as errors.tolerance allows`,
      steps,
    );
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

  async incomplete({ action, table, cells, record }: Row): Promise<void> {
    const gauge = action === 'update' || action === 'delete' ? 'unmatched_records' : 'incomplete_records';
    this.#context.gauge(gauge, ++this.#counts[gauge]);
    if (action === 'update')
      return this.#reportGap('insert.mode=update skips records whose row is missing', `the table ${table.name}`);
    const absent = cells.filter(({ isUnchanged }) => isUnchanged);
    const result = absent.some(({ column }) => column?.isRequired) ? 'is skipped' : 'has null there';
    const message =
      action === 'delete'
        ? `the table ${table.name} has no key, and lacks a row that its source has changed`
        : `a new row of ${table.name} lacks the unchanged large value of ${absent.map(({ name }) => name)}, ` +
          `and ${result}: set REPLICA IDENTITY FULL on the source table`;
    await this.#lacks(record, gauge, message);
  }

  /** Warns of a change event that is skipped or has no schema. */
  async checkEvent(record: SinkRecord): Promise<void> {
    const { topic, value, valueSchema } = record;
    const { config } = this.#context;
    if (!isChangeEvent(value)) return;
    if (value.op === 't' && !config['truncate.enabled']) {
      const message = `the source of ${topic} was truncated, but its copy keeps its rows unless truncate.enabled=true`;
      await this.#lacks(record, 'truncated', message);
    } else if (valueSchema === undefined && config['lossy.conversions'] !== 'allow') {
      const message =
        `the change events of ${topic} have no schema, so decimals arrive as base64 text, and dates and times as ` +
        'numbers; lossy.conversions=allow accepts this';
      const text = 'Set value.converter.schemas.enable=true for the source and for this sink.';
      if (this.#isOfCopy(record)) await this.#differs(record, 'type', message, [{ kind: 'manual', text }]);
      else this.#reportGap(message, `the topic ${topic}`, 'changed');
    }
  }

  /** Ends the warnings about types if the settings now accept any conversion. */
  async clearAccepted(): Promise<void> {
    const { config, warnings } = this.#context;
    if (config['lossy.conversions'] !== 'allow') return;
    warnings?.clearGap('changed');
    for (const { id } of (await warnings?.list()) ?? []) if (/:\d+:type\b/.test(id)) await warnings?.clear(id);
  }

  /** The warning of a copy ends with its repair. Another table has a gap. */
  async #lacks(record: SinkRecord, id: string, message: string): Promise<void> {
    const { topic, partition, offset } = record.origin;
    if (!this.#isOfCopy(record)) return this.#reportGap(message, `offset ${offset} of ${topic}-${partition}`);
    this.#warn(message);
    await this.#differs(record, id, message);
  }

  #reportGap(message: string, place: string, id = 'skipped-rows'): void {
    this.#warn(message);
    this.#context.warnings?.reportGap({ id, message, place });
  }

  async #differs(record: SinkRecord, id: string, message: string, steps: readonly RepairStep[] = []): Promise<void> {
    if (this.#isOfCopy(record)) await this.#context.host?.warn(record.origin.topic, { id, message, steps });
  }

  #isOfCopy({ value, origin }: SinkRecord): boolean {
    const { host, config } = this.#context;
    return host !== undefined && keepsCopies(config) && (isChangeEvent(value) || host.hasRepair(origin.topic));
  }
}
