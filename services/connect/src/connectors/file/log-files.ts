import type { Stats } from 'node:fs';
import { stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { TaskContext } from '../../api/connector.ts';
import { ConnectError } from '../../api/errors.ts';
import { fileGaps } from './file-gaps.ts';
import { type Entry, hasIdentityOf, identityOf, type Ledger, newEntry, rotatedMax, shorten } from './ledger.ts';
import type { SplitConfig } from './lines.ts';
import { isSameInode, listRotated, type RotatedFile, shapeOf, targetOf } from './rotated-files.ts';
import { type Match, openFile, Survey } from './survey.ts';
import { type FileOffset, isForbidden, TextFile, unlessMissing } from './text-file.ts';

/** The clock of a file server may differ from the worker's. */
const clockDifferenceMs = 3_600_000;
/** A directory that never comes to rest must not stop the task. */
const repetitionsMax = 10;

export type LogContext = Pick<
  TaskContext<SplitConfig & { readonly 'rotate.directory': string | undefined }>,
  'config' | 'log' | 'clock' | 'warnings'
>;

interface Listing {
  readonly log: RotatedFile | undefined;
  readonly rotated: readonly RotatedFile[];
}

/** Keeps a ledger in step with the files on the disk, and opens those that have something to read. */
export class LogFiles {
  readonly ledger: Ledger;
  /** Whether rotated files wait for room in the ledger. They precede the log. */
  hasBacklog = false;
  readonly #path: string;
  readonly #context: LogContext;
  /** Whether the ledger has yet to learn which rotated files are older than its offset. */
  #isNew: boolean;
  #repetitions = 0;

  /** `from` is a ledger, or the offset of a single file. */
  constructor(path: string, from: Ledger | FileOffset, context: LogContext) {
    this.#path = resolve(path);
    this.#context = context;
    this.#isNew = !('log' in from);
    const log = { ...newEntry(this.#path, undefined), offset: from as FileOffset };
    this.ledger = this.#isNew ? { sinceMs: 0, rotated: [], log } : (from as Ledger);
  }

  /**
   * Returns false if the files have changed meanwhile, and the call must be repeated before anything is read.
   * `wasAway` tells that there has been time for several rotations since the task last looked at the path.
   */
  async update(wasAway: boolean): Promise<boolean> {
    const listing = await this.#list();
    if (this.#isNew) await this.#begin(listing);
    const survey = new Survey(this.ledger, listing.rotated, listing.log, this.#context.config);
    await survey.run();
    // A file that is renamed during a listing may be absent from it.
    if (namesOf(await this.#list()) !== namesOf(listing) && ++this.#repetitions < repetitionsMax) return false;
    this.#repetitions = 0;
    this.#isNew = false;
    // The directory may be on a volume that is not mounted yet.
    if (survey.files.length === 0 && this.ledger.log.file === undefined) return true;
    this.#reportLosses(survey, wasAway);
    for (const [entry, file] of await this.#apply(survey)) {
      const needsOpening = entry.file === undefined && entry.finalSize === undefined;
      if (needsOpening && !(await this.#open(entry, file))) return false;
    }
    return true;
  }

  /** Closes a rotated file that has been read completely. If it grows after all, a later `update` opens it again. */
  async finish(entry: Entry, stats: Stats): Promise<void> {
    const { size, mtimeMs } = entry.copy ?? stats;
    entry.finalSize = size;
    entry.mtimeMs = mtimeMs;
    entry.waiting = undefined;
    await close(entry);
  }

  async close(): Promise<void> {
    for (const entry of [...this.ledger.rotated, this.ledger.log]) await close(entry);
  }

  async #list(): Promise<Listing> {
    const { log, rotated } = this.ledger;
    const [path, stats] = [await targetOf(this.#path), await stat(this.#path).catch(unlessMissing)];
    if (stats?.isFile() === false)
      throw new ConnectError(
        `${this.#path} is not a regular file: name a file, or use DirectorySource for a directory`,
      );
    const known = [...rotated, log].map((entry) => entry.path);
    const where = {
      paths: [this.#path, log.path, path] as const,
      known,
      directory: this.#context.config['rotate.directory'],
    };
    return {
      log: stats && { path, stats, format: 'plain', shape: shapeOf(path), isDoubtful: false },
      rotated: await listRotated(where, stats),
    };
  }

  /** Finds the file of a plain offset. The rotated files before it count as read. */
  async #begin({ log, rotated }: Listing): Promise<void> {
    const { ledger } = this;
    const { config, clock } = this.#context;
    const offset = ledger.log.offset as FileOffset;
    const fits = async (file: RotatedFile): Promise<boolean> => {
      const opened = file.format === 'other' ? undefined : await openFile(file, config).catch(unlessForbidden);
      return opened !== undefined && (await opened.resume(offset, file === log).finally(() => opened.close()));
    };
    let own = log && (offset.position === 0 || (await fits(log))) ? log : undefined;
    for (const file of offset.__head === undefined ? [] : rotated.toReversed())
      if (own === undefined && offset.position > 0 && (await fits(file))) own = file;
    ledger.log = { ...newEntry(own?.path ?? this.#path, own?.stats), offset };
    const nowMs = clock.wallMs();
    ledger.sinceMs = Math.min(nowMs, (own ?? log)?.stats.mtimeMs ?? nowMs) - clockDifferenceMs;
    const split = own === undefined || own === log ? rotated.length : rotated.indexOf(own);
    const older = rotated.slice(0, split);
    const files = new Map<Entry, RotatedFile>(
      older.map((file) => [{ ...newEntry(file.path, file.stats), finalSize: file.stats.size }, file]),
    );
    ledger.rotated = [...files.keys()];
    shorten(ledger, Math.min(Math.max(nowMs, log?.stats.ctimeMs ?? 0), earliestMsOf(rotated.slice(split))));
    // A writer may still append to an old file, which must not make its old lines look new.
    for (const entry of ledger.rotated) {
      const file = files.get(entry) as RotatedFile;
      entry.offset = file.isDoubtful ? undefined : await this.#endOf(file);
    }
  }

  async #endOf(file: RotatedFile): Promise<FileOffset | undefined> {
    if (file.format !== 'plain') return undefined;
    const text = await TextFile.open(file.path, this.#context.config).catch(unlessForbidden);
    const head = await text?.offsetOfHead(file.stats.size).finally(() => text.close());
    return head && { ...head, position: file.stats.size };
  }

  #reportLosses(survey: Survey, wasAway: boolean): void {
    const { ledger } = this;
    const isAnyOlderLeft = ledger.rotated.some((entry) => {
      const match = survey.ownMatchOf(entry);
      return match !== undefined && !match.isAmbiguous;
    });
    for (const entry of [...ledger.rotated, ledger.log]) {
      const hasExisted = entry.ino !== 0 || entry.offset?.position !== 0;
      if (entry.finalSize !== undefined || !hasExisted) continue;
      const match = survey.matches.get(entry);
      const isLog = entry === ledger.log;
      const isOpen = entry.file !== undefined && !entry.isOverwritten;
      const isInPlace = survey.log !== undefined && hasIdentityOf(entry, survey.log.stats);
      let isLost = match === undefined && (!isOpen || (isLog && (wasAway || survey.unread.length > 0)));
      if (match?.isAmbiguous && !isAnyOlderLeft && (wasAway || !isOpen)) {
        // Rotation deletes the oldest files first, and renaming keeps the inode.
        const isOtherFile = match.file.format === 'plain' && !isInPlace && !hasIdentityOf(entry, match.file.stats);
        isLost =
          isOtherFile || (isLog && ledger.rotated.some((one) => !survey.matches.has(one) && one.offset !== undefined));
      }
      if (!isLost) continue;
      const cause = isInPlace || (entry.ino === 0 && survey.log) ? fileGaps.overwritten : fileGaps.missing;
      this.#context.warnings?.reportGap({ ...cause, place: placeOf(entry) });
    }
  }

  /** Returns the file of each entry that has one. */
  async #apply(survey: Survey): Promise<Map<Entry, RotatedFile>> {
    const { ledger } = this;
    const { log, matches, unread } = survey;
    const logPath = log?.path ?? ledger.log.path;
    const files = new Map<Entry, RotatedFile>();
    const entries: Entry[] = [];
    const vanished: Entry[] = [];
    const add = (entry: Entry, file: RotatedFile | undefined): void => {
      if (file !== undefined) files.set(entry, file);
      entries.push(entry);
    };
    for (const entry of [...ledger.rotated, ledger.log]) {
      const match = matches.get(entry);
      if (match !== undefined) await this.#move(entry, match, match.file === log);
      else if (entry.isOverwritten) await close(entry);
      if (match !== undefined || entry.file !== undefined) add(entry, match?.file);
      else if (entry.finalSize !== undefined && entry.offset !== undefined) vanished.push(entry);
    }
    for (const [file, isOfLog] of survey.copies) {
      // A plain copy of the log gets the log's entry when that is truncated.
      if (isOfLog && file.format === 'plain') continue;
      add({ ...newEntry(file.path, file.stats), offset: await this.#endOf(file), finalSize: file.stats.size }, file);
    }
    const room = Math.max(1, rotatedMax - entries.filter(({ finalSize }) => finalSize === undefined).length);
    for (const file of unread.slice(0, room)) add(newEntry(file.path, file.stats), file);
    this.hasBacklog = unread.length > room;
    ledger.log = entries.find((entry) => log && files.get(entry) === log) ?? newEntry(logPath, log?.stats);
    if (log !== undefined) files.set(ledger.log, log);
    // Files that are open but deleted come first.
    const placeInOrder = (entry: Entry): number => survey.files.indexOf(files.get(entry) as RotatedFile);
    ledger.rotated = entries.filter((entry) => entry !== ledger.log).sort((a, b) => placeInOrder(a) - placeInOrder(b));
    // A time of modification can lie in the future, but a change time cannot.
    const nowMs = survey.files.reduce((ms, { stats }) => Math.max(ms, stats.ctimeMs), 0);
    const belowMs = Math.min(nowMs, earliestMsOf(unread.slice(room)));
    // If such a file comes into view again, it must not look new.
    for (const { mtimeMs } of vanished) if (mtimeMs < belowMs) ledger.sinceMs = Math.max(ledger.sinceMs, mtimeMs);
    shorten(ledger, belowMs);
    return files;
  }

  async #move(entry: Entry, { file, kind }: Match, isLog: boolean): Promise<void> {
    const { mtimeMs, size } = file.stats;
    const isUnchanged = entry.finalSize === size && entry.mtimeMs === mtimeMs;
    if (isLog) entry.waiting = undefined;
    entry.copy = kind === 'contained' && entry.file ? file.stats : undefined;
    if (kind === 'continued' || entry.isOverwritten) await close(entry);
    if (kind === 'contained') {
      if (entry.file === undefined && entry.finalSize === undefined) entry.offset = await this.#endOf(file);
      if (entry.file === undefined) entry.finalSize = size;
    } else if (isLog || !isUnchanged) {
      entry.finalSize = entry.offset === undefined && !isLog ? size : undefined;
      entry.offset ??= isLog ? { position: 0 } : undefined;
    }
    Object.assign(entry, { path: file.path, ...identityOf(file.stats), isOverwritten: false });
  }

  /** Returns false if the file is not the expected one. */
  async #open(entry: Entry, found: RotatedFile): Promise<boolean> {
    const isLog = entry === this.ledger.log;
    const leaveOut = (reason: string): true => {
      this.#context.warnings?.reportGap({ ...fileGaps.unreadable, place: `${placeOf(entry)}: ${reason}` });
      entry.finalSize = found.stats.size;
      entry.offset = undefined;
      return true;
    };
    if (found.format === 'other') return leaveOut('it is not compressed with gzip');
    try {
      const file = await openFile(found, this.#context.config);
      if (file === undefined) return false;
      entry.file = file;
      const isExpected = isSameInode(await file.stat(), found.stats);
      if (isExpected && (await file.resume(entry.offset as FileOffset, isLog))) {
        if (!isLog) this.#context.log.info({ file: found.path }, 'reading the rest of the rotated file');
        return true;
      }
      await close(entry);
      // The compressed copy of a file that was written to after its deletion is shorter than the offset.
      if (isExpected && found.format === 'gzip') entry.finalSize = found.stats.size;
      else entry.isOverwritten = isExpected;
      return false;
    } catch (error) {
      if (isLog || !isForbidden(error)) throw error;
      return leaveOut('permission denied');
    }
  }
}

/** Names rotate, so the time tells the files of one name apart. */
export function placeOf({ path, offset, mtimeMs }: Entry): string {
  const time = mtimeMs === 0 ? '' : ` (modified at ${new Date(mtimeMs).toISOString()})`;
  return `${path}${time} from byte ${offset?.position ?? 0}`;
}

function earliestMsOf(files: readonly RotatedFile[]): number {
  return files.reduce((ms, { stats }) => Math.min(ms, stats.mtimeMs), Infinity);
}

function namesOf({ log, rotated }: Listing): string {
  return [log, ...rotated.filter(({ isDoubtful }) => !isDoubtful)]
    .map((file) => `${file?.path} ${file?.stats.ino}`)
    .sort()
    .join();
}

function unlessForbidden(error: unknown): undefined {
  if (!isForbidden(error)) throw error;
}

async function close(entry: Entry): Promise<void> {
  const { file } = entry;
  entry.file = undefined;
  await file?.close();
}
