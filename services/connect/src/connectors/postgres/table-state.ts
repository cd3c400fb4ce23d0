import { ConnectError } from '../../api/errors.ts';
import type { SourceFields, SourcePosition } from '../../api/record.ts';
import type { Repair, RepairCause } from '../../api/repairs.ts';
import type { Inherited } from '../../earlier/capture-schemas.ts';
import type { Capture } from './capture.ts';
import { EarlyRows } from './early-rows.ts';
import type { Layout } from './layout.ts';
import type { RelationColumn } from './pgoutput.ts';
import type { SurveyedTable } from './survey.ts';
import {
  assertTransition,
  type RepairState,
  type SnapshotState,
  snapshotStates,
  type TableEvent,
} from './table-transitions.ts';

/** What the catalog cannot tell later. */
interface Memory {
  readonly id: number;
  readonly topic: string;
  /** Undefined until a survey has seen the table. */
  readonly layout?: Layout | undefined;
  /** The position from which the layout applies. */
  readonly lsn: number;
  /** The position by which the table was published, if it received its layout before the stream got there. */
  readonly publishedLsn?: number;
  /** Whether copies have rows whose deletes may not have been published, until a snapshot has checked that. */
  readonly hasEarlyRows?: true | undefined;
  /** The transaction of the last truncate in the log. */
  readonly truncateXid?: string;
  /** The columns of the last schema of values. */
  readonly fields?: readonly (readonly [name: string, isRequired: boolean])[];
  readonly inherited?: Inherited;
  /** The last names of each renamed column by its number, the newest first. */
  readonly names?: Readonly<Record<number, readonly string[]>>;
  /** A digest of all that determines the partition of a row. */
  readonly placement?: string;
  /** Whether copies can have columns that no layout lists, such as those of an earlier table of this name. */
  readonly hasUnknownPast?: boolean;
  /** The key columns that updates may have changed without their old values in the log. */
  readonly untraced?: readonly string[] | undefined;
  /** The value of `message.key.columns` at that time. */
  readonly keySetting?: string | undefined;
}

/** Stored with the memory, but changed only by a transition. */
interface Condition {
  /** Undefined if an operator has asked for the repair. */
  readonly cause?: RepairCause | undefined;
  /** A repair is `due` until its start is announced, and is forgotten when its end is announced. */
  readonly repair?: 'due' | Repair | undefined;
}

const namesMax = 5;

const repairStateOf = ({ repair }: Condition): RepairState =>
  repair ? (repair === 'due' ? 'due' : 'running') : 'none';

/** One repair serves several causes. Undefined stands for an operator's request, which allows the most. */
export const strongest = (causes: readonly (RepairCause | undefined)[]): RepairCause | undefined =>
  causes.includes(undefined) ? undefined : causes.includes('rows') ? 'rows' : 'values';

/** An operator can change the stored text through the REST API. */
function parseMemory(text: string, table: string): Memory & { staleBy?: string; outdatedBy?: string } {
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
  /** The last key that the snapshot has written, as a JSON array of texts. */
  after: string | null = null;
  storedEpoch: unknown;
  /** The topic after the transforms, if that is known. */
  route = '';
  surveyed: SurveyedTable | undefined;
  missedSurveys = 0;
  /** How often a migration has made the pending snapshot of a table without a key start again. */
  abandonedScans = 0;
  /** The inserts minus the deletes that this task has read while the table waits for its snapshot. */
  streamedRows = 0;
  /** Whether those events had other columns than the table has now. */
  hadOtherColumns = false;
  /** Undefined despite `hasEarlyRows` after a restart. */
  earlyRows: EarlyRows | undefined;
  readonly #capture: Capture;
  readonly #partition: SourceFields;
  readonly #epoch: number;
  readonly #changed: Set<TableState>;
  #memory: Memory & Condition = { id: 0, topic: '', lsn: 0 };
  #snapshot: SnapshotState = 'done';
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

  get memory(): Memory & Condition {
    return this.#memory;
  }

  get snapshot(): SnapshotState {
    return this.#snapshot;
  }

  get repair(): RepairState {
    return repairStateOf(this.#memory);
  }

  get isInRepair(): boolean {
    return this.repair === 'due' || this.repair === 'running';
  }

  get isPending(): boolean {
    return this.snapshot !== 'done';
  }

  get isReadable(): boolean {
    return this.surveyed?.columns.every(({ isReadable }) => isReadable) === true;
  }

  get position(): SourcePosition {
    const { snapshot, after, route } = this;
    const offset = { snapshot, __after: after, __epoch: this.#epoch, __memory: this.#memoryText, __topic: route };
    return { partition: this.#partition, offset };
  }

  /** Replaces the offset of a table that is no longer captured. Its copies matter if another table takes its name. */
  get lastPosition(): SourcePosition {
    return { partition: this.#partition, offset: { gone: true, __topic: this.route, __own_topic: this.memory.topic } };
  }

  /** Returns the topic if the stored offset is a `lastPosition`. */
  formerTopic(): string | undefined {
    return this.#capture.offsets.get(this.#partition)?.__own_topic?.toString();
  }

  /** Returns false if no offset is stored, or if an operator has replaced it. */
  restore(): boolean {
    const offset = this.#capture.offsets.get(this.#partition);
    if (typeof offset?.__memory !== 'string') return false;
    this.#memoryText = offset.__memory;
    const { staleBy, outdatedBy: _, ...memory } = parseMemory(offset.__memory, this.name);
    this.#memory = memory;
    this.#snapshot = snapshotStates.find((state) => state === offset.snapshot) ?? 'requested';
    this.after = offset.__after as string | null;
    this.storedEpoch = offset.__epoch;
    this.setTopic(this.memory.topic);
    if (offset.__topic !== this.route) this.#changed.add(this);
    // Up to 0.9.1, a repair could wait for an operator.
    if (staleBy !== undefined || offset.snapshot === 'outdated') this.requestRepair(staleBy ? 'rows' : 'values');
    return true;
  }

  setTopic(topic: string): void {
    this.route = this.#capture.repairs.routeOf(topic) ?? topic;
    this.remember({ topic });
  }

  remember(facts: Partial<Memory>): void {
    this.#memory = { ...this.memory, ...facts };
    const text = JSON.stringify(this.memory);
    if (text !== this.#memoryText) this.#changed.add(this);
    this.#memoryText = text;
  }

  /** With `snapshot`, a snapshot that has begun starts again. */
  #apply(event: TableEvent, { snapshot, ...condition }: Condition & { readonly snapshot?: SnapshotState }): void {
    const memory = { ...this.memory, ...condition };
    assertTransition(this.name, event, this, { snapshot: snapshot ?? this.snapshot, repair: repairStateOf(memory) });
    this.remember(memory);
    if (snapshot === undefined) return;
    this.#snapshot = snapshot;
    this.rewind();
  }

  /** Forgets how far the snapshot has come. */
  rewind(): void {
    this.after = null;
    if (!this.isPending) this.forgetStreamed();
    this.#changed.add(this);
  }

  forgetStreamed(): void {
    this.streamedRows = 0;
    this.earlyRows?.discard();
    this.earlyRows = undefined;
    this.remember({ hasEarlyRows: undefined });
  }

  /** Notes a change that may have arrived through the catch-all publication alone. */
  noteCaught(lsn: number): void {
    const { layout, publishedLsn = 0, hasEarlyRows } = this.memory;
    if (hasEarlyRows || (layout !== undefined && lsn >= publishedLsn)) return;
    this.earlyRows = new EarlyRows(this.#capture.earlyBudget);
    this.remember({ hasEarlyRows: true });
    this.#capture.isSurveyDue = true;
  }

  noteColumns(columns: readonly RelationColumn[]): void {
    const text = JSON.stringify(columns.map(({ name, type }) => [name, type]));
    this.hadOtherColumns ||= text !== this.#columnsText && this.streamedRows !== 0;
    this.#columnsText = text;
  }

  /** Notes the name of a column, and returns its former names. */
  noteName(number: number, name: string): string[] {
    const { names, layout } = this.memory;
    const known = names?.[number] ?? [layout?.columns.find((one) => one.number === number)?.name ?? name];
    const former = known.filter((one) => one !== name).slice(0, namesMax);
    if (former.length > 0) this.remember({ names: { ...names, [number]: [name, ...former] } });
    return former;
  }

  joinInitial(): void {
    this.#apply('joinInitial', { snapshot: 'initial' });
  }

  /** A repair of an earlier table of this name starts again with this one. */
  admit(snapshot: 'new' | 'done'): void {
    if (this.isInRepair) this.#apply('requestRepair', { snapshot: 'requested', repair: 'due' });
    else this.#apply('admit', { snapshot });
  }

  get #repeated(): SnapshotState {
    return this.snapshot === 'initial' ? 'initial' : 'requested';
  }

  requestSnapshot(): void {
    this.#apply('requestSnapshot', { snapshot: this.#repeated });
  }

  cancelSnapshot(): void {
    this.#apply('cancelSnapshot', { snapshot: 'done' });
  }

  completeSnapshot(): void {
    this.#apply('completeSnapshot', { snapshot: 'done' });
    this.abandonedScans = 0;
  }

  /** A repair that has begun starts again. */
  requestRepair(given?: RepairCause): void {
    const cause = this.isInRepair ? strongest([given, this.memory.cause]) : given;
    this.#apply('requestRepair', { snapshot: this.#repeated, repair: 'due', cause });
  }

  beginRepair(repair: Repair | undefined): void {
    this.#apply('beginRepair', { repair, cause: repair && this.memory.cause });
  }

  endRepair(): void {
    this.#apply('endRepair', { repair: undefined, cause: undefined });
  }

  /** Handles rows that may differ from their last events. */
  outdate(reason: string): void {
    this.#repair('values', reason);
  }

  /** Handles a table whose copies are older than its state. */
  adoptCopies(reason: string): void {
    this.remember({ hasUnknownPast: true });
    this.invalidate(reason);
  }

  /** Handles copies that may have stale rows, which no snapshot removes. */
  invalidate(reason: string): void {
    this.#repair('rows', reason);
  }

  #repair(cause: RepairCause, reason: string): void {
    if (this.repair !== 'due') {
      this.#capture.isSurveyDue = true;
      this.#capture.log.info({ table: this.name }, `the table ${this.name} is repaired, because ${reason}`);
    }
    this.requestRepair(cause);
  }
}
