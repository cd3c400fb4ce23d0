import { type Disk, DiskError, type DiskFile, isDiskShortage } from '@naru/runtime';
import { readIfExists } from '../files/checkpoint-file.ts';
import { GroupCommit } from '../group-commit.ts';
import { applyChange, emptyFacts, type LogChange, type LogFacts, mergeChanges } from './facts.ts';
import { decodeRecords, encodeRecord } from './state-format.ts';

export const stateFileName = 'log-state';

/** The file grows by whole blocks of zeros, ahead of its records, so that a full disk can still record changes. */
const blockBytes = 4_096;
const headroomBytes = 2_048;
/** The part of the headroom that is kept for deletions, which free the disk. */
const deletionBytes = 1_024;
/** The file is rewritten when it is this much larger than twice its first record. */
const slackBytes = 6_144;

interface OpenFile {
  readonly file: DiskFile;
  usedBytes: number;
}

/**
 * The facts of one log, and their file. The first record has all facts, and each further record has a change.
 *
 * A crash keeps the records up to some point, so every prefix must be true of the segments. The users keep three rules:
 * - A batch is described before it is written, and counts as durable only when its description is (R13).
 * - The recovery point advances after a sync of the segments.
 * - A removal is durable in this file before it changes a segment.
 *
 * The methods that use the disk throw `DiskError`.
 */
export class StateFile {
  readonly disk: Disk;
  readonly directory: string;
  readonly facts: Readonly<LogFacts>;
  /** Called with each record that was written. */
  onRecord: ((record: Uint8Array) => void) | undefined;
  /** The changes that `facts` has and the file lacks. */
  #pending: LogChange | undefined;
  #sequence = 0;
  #syncedSequence = 0;
  /** The next record has a higher number than this. */
  #skippedSequence = 0;
  #firstSequence = 0;
  #firstBytes = 0;
  #usedBytes = 0;
  /** Open from a write until its sync. */
  #file: DiskFile | undefined;
  /** The file that is about to replace this one. It receives all records too. */
  #successor: OpenFile | undefined;
  /** The records of the last process, until they are known to be durable. */
  #inherited: Uint8Array | undefined;
  #syncs: GroupCommit | undefined;
  #isClosed = false;

  private constructor(disk: Disk, directory: string, facts: LogFacts) {
    this.disk = disk;
    this.directory = directory;
    this.facts = facts;
  }

  /** The first write replaces any file that exists. */
  static create(disk: Disk, directory: string, facts: LogFacts): StateFile {
    const state = new StateFile(disk, directory, facts);
    state.note({});
    return state;
  }

  /** Returns undefined if the file is missing, or if its first record is corrupt. Throws `StorageError`. */
  static async read(disk: Disk, directory: string): Promise<StateFile | undefined> {
    const bytes = (await readIfExists(disk, `${directory}/${stateFileName}`)) ?? new Uint8Array(0);
    const { records, usedBytes } = decodeRecords(bytes);
    const [first] = records;
    const { topic, partition, topicId, lease } = first?.change ?? {};
    if (!first || !topic || typeof partition !== 'number' || !topicId || !lease) return undefined;
    const state = new StateFile(disk, directory, emptyFacts({ topic, partition, topicId }, lease));
    for (const { sequence, change } of records) {
      applyChange(state.facts, change);
      state.#sequence = sequence;
    }
    state.#firstSequence = first.sequence;
    state.#firstBytes = bytes.indexOf(0x0a) + 1;
    state.#usedBytes = usedBytes;
    state.#inherited = bytes.subarray(0, usedBytes);
    // A power failure can keep a record and lose the one before it. No later record may make it valid again.
    if (bytes.includes(0x0a, usedBytes)) state.continueAfter(state.#sequence + bytes.length);
    return state;
  }

  /** Atomically replaces the state of a log that is not open. */
  static replace(disk: Disk, directory: string, facts: LogFacts, sequence: number): Promise<void> {
    const record = encodeRecord({ sequence, change: facts });
    return disk.replaceFile(`${directory}/${stateFileName}`, Buffer.concat([record], paddedBytes(record.length)));
  }

  /** The number of the last record that was written. */
  get sequence(): number {
    return this.#sequence;
  }

  get syncedSequence(): number {
    return this.#syncedSequence;
  }

  get hasPending(): boolean {
    return this.#pending !== undefined;
  }

  /** Whether all records that were written are durable. */
  get isSynced(): boolean {
    return this.#syncedSequence === this.#sequence;
  }

  /** Whether the next sync also syncs the directory. */
  get isUnnamed(): boolean {
    return this.#syncedSequence < this.#firstSequence;
  }

  /** Called after `read`, with the number up to which the last process has synced the records. */
  assumeSynced(sequence: number): void {
    this.#syncedSequence = Math.min(sequence, this.#sequence);
    if (this.isSynced) this.#inherited = undefined;
  }

  continueAfter(sequence: number): void {
    this.#skippedSequence = Math.max(this.#skippedSequence, sequence);
    this.note({});
  }

  /** Changes the facts, and leaves the write to the next record. */
  note(change: LogChange): void {
    applyChange(this.facts, change);
    this.#pending = this.#pending === undefined ? change : mergeChanges(this.#pending, change);
  }

  /** Writes the noted changes and this one to the page cache. If it throws, this change has not happened. */
  write(change?: LogChange): void {
    if (change === undefined && this.#pending === undefined) return;
    const keptBytes = change?.startOffset === undefined ? deletionBytes : 0;
    const record = this.#append(this.#nextSequence, mergeChanges(this.#pending ?? {}, change ?? {}), keptBytes);
    this.#pending = undefined;
    this.onRecord?.(record);
  }

  /** Writes the records from the journal that continue the file. */
  replay(entries: readonly Uint8Array[]): void {
    const records = entries.flatMap((bytes) => decodeRecords(bytes).records).sort((a, b) => a.sequence - b.sequence);
    for (const { sequence, change } of records) {
      if (sequence === this.#sequence + 1) this.#append(sequence, change, 0);
      // The journal has lost the record before this one. No other record may take its place.
      else if (sequence > this.#sequence) this.continueAfter(sequence);
    }
  }

  /** Makes the records durable that were written before the call. Needs no disk space. */
  async sync(): Promise<void> {
    if (this.isSynced && this.#file === undefined) return;
    this.#syncs ??= new GroupCommit(() => this.#sync());
    await this.#syncs.flush();
  }

  /** Like `write`, but durable when it resolves. */
  async save(change?: LogChange): Promise<void> {
    this.write(change);
    await this.sync();
  }

  /** Has the next write restore a file that was removed or cut while the log was open. */
  async check(): Promise<void> {
    const { size = 0 } = (await this.disk.stat(this.#path)) ?? {};
    if (size < this.#usedBytes) this.note({});
  }

  /** Replaces a long file with a single record. Writes can continue meanwhile. */
  async shrink(): Promise<void> {
    if (this.#usedBytes > 2 * this.#firstBytes + slackBytes) await this.#syncs?.exclusive(() => this.#shrink());
  }

  /** Does not sync. Afterwards, another log may get the directory. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await (this.#syncs?.exclusive(() => this.#release()) ?? this.#release());
  }

  get #path(): string {
    return `${this.directory}/${stateFileName}`;
  }

  get #nextSequence(): number {
    return Math.max(this.#sequence, this.#skippedSequence) + 1;
  }

  #open(): DiskFile {
    if (this.#isClosed) throw new DiskError('closed', this.#path, `${this.#path} is closed`);
    this.#file ??= this.disk.openNow(this.#path, { create: true });
    return this.#file;
  }

  #append(sequence: number, change: LogChange, keptBytes: number): Uint8Array {
    const file = this.#open();
    if (file.size < this.#usedBytes) this.#usedBytes = 0;
    const isFirst = this.#usedBytes === 0;
    const record = encodeRecord({ sequence, change: isFirst ? mergeChanges(this.facts, change) : change });
    if (isFirst && file.size > 0) file.truncate(0);
    const own = { file, usedBytes: this.#usedBytes };
    appendTo(this.#successor === undefined ? [own] : [own, this.#successor], record, keptBytes);
    if (isFirst) [this.#firstSequence, this.#firstBytes, this.#inherited] = [sequence, record.length, undefined];
    this.#usedBytes = own.usedBytes;
    this.#sequence = sequence;
    applyChange(this.facts, change);
    return record;
  }

  async #sync(): Promise<void> {
    const sequence = this.#sequence;
    if (!this.isSynced) {
      const file = this.#open();
      // After a failed sync, the page cache can have clean pages that the disk lacks (row 56).
      if (this.#inherited !== undefined) file.writeAt(0, this.#inherited);
      await file.sync();
      if (this.isUnnamed) await this.disk.syncDirectory(this.directory);
      this.assumeSynced(sequence);
      this.#inherited = undefined;
    }
    if (this.isSynced) await this.#release();
  }

  async #shrink(): Promise<void> {
    const path = `${this.#path}.tmp`;
    await this.disk.remove(path);
    const successor = { file: await this.disk.open(path, { create: true }), usedBytes: 0 };
    try {
      const sequence = this.#nextSequence;
      const first = encodeRecord({ sequence, change: this.facts });
      appendTo([successor], first, headroomBytes);
      // The new number shows the next process that the name of the file may not be durable.
      this.write({});
      this.#successor = successor;
      await successor.file.sync();
      await this.disk.rename(path, this.#path);
      const replaced = this.#file;
      [this.#file, this.#usedBytes, this.#successor] = [successor.file, successor.usedBytes, undefined];
      [this.#firstSequence, this.#firstBytes] = [sequence, first.length];
      await replaced?.close();
    } finally {
      this.#successor = undefined;
      if (this.#file !== successor.file) await successor.file.close();
      await this.#sync();
    }
  }

  async #release(): Promise<void> {
    const file = this.#file;
    this.#file = undefined;
    await file?.close();
  }
}

function paddedBytes(usedBytes: number): number {
  return Math.ceil((usedBytes + headroomBytes) / blockBytes) * blockBytes;
}

/** Takes the space in all files first, so that a shortage leaves no trace of the record. `keptBytes` must remain. */
function appendTo(targets: readonly OpenFile[], record: Uint8Array, keptBytes: number): void {
  for (const { file, usedBytes } of targets) {
    const end = usedBytes + record.length;
    try {
      if (file.size < end + headroomBytes) file.append([new Uint8Array(paddedBytes(end) - file.size)]);
    } catch (error) {
      if (!isDiskShortage(error)) throw error;
      if (file.size < end + keptBytes) file.append([new Uint8Array(end + keptBytes - file.size)]);
    }
  }
  for (const { file, usedBytes } of targets) file.writeAt(usedBytes, record);
  for (const target of targets) target.usedBytes += record.length;
}
