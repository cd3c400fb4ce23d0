import { ConnectError } from '../../api/errors.ts';
import type { SourceFields, SourcePosition } from '../../api/record.ts';
import type { Capture } from './capture.ts';
import type { Layout } from './layout.ts';
import type { RelationColumn } from './pgoutput.ts';
import type { Inheritance } from './schema-format.ts';
import type { SurveyedTable } from './survey.ts';

/**
 * The first three wait for a snapshot: that of all tables, that of an added table, or a repeated one. An `outdated`
 * table needs one, but the settings do not ask for it.
 */
export type SnapshotState = 'initial' | 'new' | 'requested' | 'outdated' | 'done';

/** What the catalog cannot tell later. */
interface Memory {
  readonly id: number;
  readonly topic: string;
  /** Undefined until a survey has seen the table. */
  readonly layout?: Layout | undefined;
  /** The position from which the layout applies. */
  readonly lsn: number;
  /** The transaction of the last truncate in the log. */
  readonly truncateXid?: string;
  /** The columns of the last schema of values. */
  readonly fields?: readonly (readonly [name: string, isRequired: boolean])[];
  /** Null if 0.3.0 has never captured the table, and undefined if that is not known. */
  readonly inherited?: Inheritance | null | undefined;
}

/** An operator can change the stored text through the REST API. */
function parseMemory(text: string, table: string): Memory {
  let cause: unknown;
  try {
    const memory: Memory = JSON.parse(text);
    if (Number.isInteger(memory.id) && Number.isFinite(memory.lsn) && typeof memory.topic === 'string') return memory;
  } catch (error) {
    cause = error;
  }
  const fix = 'restore the field, or delete this offset to read the table again';
  throw new ConnectError(`the offset of the table ${table} has an invalid field __memory: ${fix}`, { cause });
}

/** The state of one table, which is stored as a source offset of its own. */
export class TableState {
  readonly name: string;
  memory: Memory = { id: 0, topic: '', lsn: 0 };
  snapshot: SnapshotState = 'done';
  /** The last key that the snapshot has written, as a JSON array of texts. */
  after: string | null = null;
  storedEpoch: unknown;
  surveyed: SurveyedTable | undefined;
  missedSurveys = 0;
  /** The inserts minus the deletes that this task has read while the table waits for its snapshot. */
  streamedRows = 0;
  /** Whether those events had other columns than the table has now. */
  hadOtherColumns = false;
  readonly #capture: Capture;
  readonly #partition: SourceFields;
  readonly #epoch: number;
  readonly #changed: Set<TableState>;
  #memoryText = '';
  #columnsText = '';

  /** The state adds itself to `changed` whenever it must be stored. */
  constructor(capture: Capture, name: string, epoch: number, changed: Set<TableState>) {
    this.name = name;
    this.#capture = capture;
    this.#partition = { server: capture.config['topic.prefix'], table: name };
    this.#epoch = epoch;
    this.#changed = changed;
  }

  get isPending(): boolean {
    return this.snapshot !== 'done' && this.snapshot !== 'outdated';
  }

  get position(): SourcePosition {
    const offset = { snapshot: this.snapshot, __after: this.after, __epoch: this.#epoch, __memory: this.#memoryText };
    return { partition: this.#partition, offset };
  }

  /** Returns false if no offset is stored, or if an operator has replaced it. */
  restore(): boolean {
    const offset = this.#capture.offsets.get(this.#partition);
    if (typeof offset?.__memory !== 'string') return false;
    this.#memoryText = offset.__memory;
    this.memory = parseMemory(offset.__memory, this.name);
    this.snapshot = offset.snapshot as SnapshotState;
    this.after = offset.__after as string | null;
    this.storedEpoch = offset.__epoch;
    return true;
  }

  remember(facts: Partial<Memory>): void {
    this.memory = { ...this.memory, ...facts };
    const text = JSON.stringify(this.memory);
    if (text !== this.#memoryText) this.#changed.add(this);
    this.#memoryText = text;
  }

  /** A snapshot that has begun starts again. */
  setSnapshot(snapshot: SnapshotState): void {
    this.snapshot = snapshot;
    this.after = null;
    if (!this.isPending) this.streamedRows = 0;
    this.#changed.add(this);
  }

  requestSnapshot(): void {
    this.setSnapshot(this.snapshot === 'initial' ? 'initial' : 'requested');
  }

  noteColumns(columns: readonly RelationColumn[]): void {
    const text = JSON.stringify(columns.map(({ name, type }) => [name, type]));
    this.hadOtherColumns ||= text !== this.#columnsText && this.streamedRows !== 0;
    this.#columnsText = text;
  }

  /** Handles rows that may differ from their last events. */
  outdate(reason: string): void {
    const { config, log } = this.#capture;
    const table = this.name;
    if (this.isPending || config['snapshot.on.schema.change']) {
      log.info({ table }, `the table ${table} is read again, because ${reason}`);
      this.requestSnapshot();
    } else {
      const fix = 'set snapshot.on.schema.change=true to read the table again';
      log.warn({ table }, `rows of ${table} may differ from their last events, because ${reason}: ${fix}`);
      this.setSnapshot('outdated');
    }
  }

  warnOfRemains(reason: string): void {
    const table = this.name;
    this.#capture.log.warn({ table }, `copies of ${table} may keep rows that it no longer has, because ${reason}`);
  }
}
