import { basename, dirname, join, resolve } from 'node:path';
import { ConnectError } from '../../api/errors.ts';
import { javaPattern } from '../../data/java-regex.ts';
import { doubtAbout, fileGaps, reportUnreadable } from './file-gaps.ts';
import { byTimes, type FileStats, isForbidden, isSameInode, statsOf } from './file-stats.ts';
import { type Entry, hasIdentityOf, identityOf, isOwn, type Ledger, newEntry, rotatedMax, shorten } from './ledger.ts';
import type { LogContext } from './log-context.ts';
import { listRotated, type RotatedFile, targetOf } from './rotated-files.ts';
import { familyOf, kinshipOf, numberOf, shapeOf, uncompressed } from './rotated-names.ts';
import { checkSimilar, search } from './search.ts';
import { isRefuted, Series, successorOf } from './series.ts';
import { type Listing, type Match, openFile, Survey, truncationDelayMaxMs } from './survey.ts';
import { type FileOffset, TextFile } from './text-file.ts';

/** The clock of a file server may differ from the worker's. */
const clockDifferenceMs = 3_600_000;
/** A directory that never comes to rest must not stop the task. */
const repetitionsMax = 10;

/** Keeps a ledger in step with the files on the disk, and opens those that have something to read. */
export class LogFiles {
  readonly ledger: Ledger;
  /** Whether rotated files wait for room in the ledger. They precede the log. */
  hasBacklog = false;
  /** The path that the writer uses. It differs from the configured one if the log continues in numbered files. */
  current: string;
  readonly series: Series;
  readonly #path: string;
  readonly #pattern: RegExp | undefined;
  /** The files of the log that the current update has found under other names. */
  readonly #found = new Set<string>();
  readonly #context: LogContext;
  /** Whether the ledger has yet to learn which rotated files are older than its offset. */
  #isNew: boolean;
  #repetitions = 0;

  /** `from` is a ledger, or the offset of a single file. */
  constructor(path: string, from: Ledger | FileOffset, context: LogContext) {
    this.#path = resolve(path);
    this.current = this.#path;
    this.#context = context;
    const pattern = context.config['rotate.file.pattern'];
    this.#pattern = pattern ? javaPattern(pattern).whole : undefined;
    this.series = new Series(context);
    this.#isNew = !('log' in from);
    const log = { ...newEntry(this.#path, undefined), offset: from as FileOffset };
    this.ledger = this.#isNew ? { sinceMs: 0, rotated: [], log } : (from as Ledger);
  }

  /**
   * Returns false if the files have changed meanwhile, and the call must be repeated before anything is read.
   * `wasAway` tells that there has been time for several rotations since the task last looked at the path.
   */
  async update(wasAway: boolean): Promise<boolean> {
    if (this.#isNew) await this.#begin(await this.#listAround(this.#path));
    let [listing, survey] = await this.#survey(wasAway);
    if (await this.#search(listing, survey, wasAway)) [listing, survey] = await this.#survey(wasAway);
    // A file that is renamed during a listing may be absent from it.
    if (namesOf(await this.#list()) !== namesOf(listing) && ++this.#repetitions < repetitionsMax) return false;
    this.#repetitions = 0;
    this.#isNew = false;
    // The directory may be on a volume that is not mounted yet.
    if (survey.files.length === 0 && this.ledger.log.file === undefined) return true;
    await this.#checkNames(listing, survey, wasAway);
    // The file that seems to be lost may be one of these, so the task stops before it reports a loss.
    for (const { path, format } of survey.unread)
      if (format === 'other') reportUnreadable(this.#context, path, 'it is not compressed with gzip');
    this.#reportLosses(survey, wasAway);
    this.#found.clear();
    for (const [entry, file] of await this.#apply(survey)) {
      const needsOpening = entry.file === undefined && entry.finalSize === undefined;
      if (needsOpening && !(await this.#open(entry, file))) return false;
    }
    return true;
  }

  /** Closes a rotated file that has been read completely. If it grows after all, a later `update` opens it again. */
  async finish(entry: Entry, stats: FileStats): Promise<void> {
    const { size, mtimeMs } = entry.copy ?? stats;
    entry.finalSize = size;
    entry.mtimeMs = mtimeMs;
    entry.waiting = undefined;
    await close(entry);
  }

  async close(): Promise<void> {
    for (const entry of [...this.ledger.rotated, this.ledger.log]) await close(entry);
  }

  async #survey(wasAway: boolean): Promise<[Listing, Survey]> {
    const listing = await this.#list();
    const survey = new Survey(this.ledger, listing, this.#context.config, wasAway);
    await survey.run();
    return [listing, survey];
  }

  /** Returns whether it has found files of the log that the listing did not take for such. */
  async #search({ path, rotated }: Listing, survey: Survey, wasAway: boolean): Promise<boolean> {
    const { log } = this.ledger;
    const followed = [...this.ledger.rotated, log].filter((entry) => entry.finalSize === undefined && entry.ino !== 0);
    const lost = followed.filter((entry) => survey.matches.get(entry)?.kind !== 'same' && (wasAway || !entry.isSought));
    const hasNoTrace = lost.some((entry) => !survey.matches.has(entry)) || (await survey.isInconclusive());
    const found = followed.flatMap((entry) => survey.matches.get(entry)?.file.path ?? []);
    if (lost.length > 0 || hasNoTrace) {
      const sinceMs = Math.min(log.mtimeMs || Infinity, ...lost.map(({ mtimeMs }) => mtimeMs - truncationDelayMaxMs));
      found.push(...(await search(path, lost, hasNoTrace ? sinceMs : undefined, this.#context.config)));
    }
    const isGone = survey.log === undefined && lost.includes(log) && found.length === 0;
    if (isGone && !this.#pattern) found.push(...(await successorOf(log, path, rotated)));
    for (const entry of lost) entry.isSought = true;
    const certain = new Set([...rotated.filter((file) => !file.isDoubtful), survey.log].map((file) => file?.path));
    const others = found.filter((one) => !certain.has(one));
    for (const one of others) this.#found.add(one);
    return others.length > 0;
  }

  /** Files may have come and gone under names of which the task knows only one. */
  async #checkNames({ path }: Listing, survey: Survey, wasAway: boolean): Promise<void> {
    const file = survey.matches.get(this.ledger.log)?.file;
    if (!wasAway || this.#pattern || file === undefined || file === survey.log || survey.log?.path !== path) return;
    if (kinshipOf(uncompressed(basename(file.path)), basename(path)) !== 'certain')
      await checkSimilar(path, file, survey.files);
  }

  async #list(): Promise<Listing> {
    const { ledger } = this;
    let listing = await this.#listAround(this.#path);
    const { path } = listing;
    const filesOf = ({ rotated, log }: Listing): RotatedFile[] => (log ? [...rotated, log] : [...rotated]);
    const isNumbered = (entry: Entry): boolean => Boolean(numberOf(entry.path, path));
    this.current = this.#path;
    if (listing.log !== undefined && listing.log.path !== path) return listing;
    const first = ledger.rotated.find((entry) => listing.log && hasIdentityOf(entry, listing.log.stats));
    if (first && isNumbered(ledger.log) && (await this.#returnTo(first, listing)))
      listing = await this.#listAround(this.#path);
    const series = await this.series.of(path, filesOf(listing));
    for (const file of series) if (file.isDoubtful) this.#found.add(file.path);
    // In a tick of the file system's clock, a logger can fill several files. Their numbers then give the order.
    const isRenamed = !first && [...ledger.rotated, ledger.log].some((entry) => isOwn(entry) && isNumbered(entry));
    const rankOf = (file: RotatedFile): number => numberOf(file.path, path) || (isRenamed ? Infinity : 0);
    const newest = series
      .filter(({ format }) => format === 'plain')
      .sort((a, b) => byTimes(a.stats, b.stats) || rankOf(a) - rankOf(b))
      .at(-1);
    // A logger that renames its files has the youngest one at the path, or is about to create it.
    const isRenaming = (listing.log?.stats.birthtimeMs ?? 0) > (newest?.stats.birthtimeMs ?? 0) && !first;
    if (newest !== undefined && newest.path !== path && !isRenaming) this.current = newest.path;
    return this.current === this.#path ? listing : await this.#listAround(this.current);
  }

  /** Leaves the numbered files if the setting or a new line of the log shows that they are other logs. */
  async #returnTo(first: Entry, { path, log, rotated }: Listing): Promise<boolean> {
    const { ledger } = this;
    const numbered = rotated.filter((file) => numberOf(file.path, path));
    const refuted = numbered.find((file) => log && isRefuted(log.stats, file));
    if (this.#pattern ? this.#pattern.test(basename(ledger.log.path)) : refuted === undefined) return false;
    // A logger also returns to its first file if it is restarted with a higher limit.
    if (refuted && !this.#pattern && numbered.length > 1)
      throw doubtAbout(refuted.path, `it seemed to continue ${path}, which has now been written again`);
    const others = [...ledger.rotated, ledger.log].filter((entry) => numberOf(entry.path, path));
    for (const { path: other, offset } of others.filter((entry) => entry.offset?.position))
      this.#context.warnings?.reportGap({ ...fileGaps.foreign, place: `${other}, up to byte ${offset?.position}` });
    for (const entry of others) await close(entry);
    [ledger.log, ledger.rotated] = [first, ledger.rotated.filter((one) => one !== first && !others.includes(one))];
    return true;
  }

  async #listAround(current: string): Promise<Listing> {
    const { log, rotated } = this.ledger;
    const path = join(await targetOf(dirname(this.#path)), basename(this.#path));
    const [target, stats] = [await targetOf(current), await statsOf(current)];
    if (stats?.isFile === false)
      throw new ConnectError(`${current} is not a regular file: name a file, or use DirectorySource for a directory`);
    const isContinued = Boolean(numberOf(log.path, path)) || current !== this.#path;
    const own = [...rotated.filter(isOwn).map((entry) => entry.path), ...this.#found];
    // The files that a link will lead to have the names of its earlier targets.
    const linked = isContinued ? [] : [log.path, target].map((one) => familyOf(one, path));
    const where = {
      log: path,
      paths: isContinued ? ([path, path, path] as const) : ([this.#path, log.path, target] as const),
      known: [...rotated, log].map((entry) => entry.path),
      own: isContinued ? [...own, path, log.path] : own.filter((one) => !linked.includes(familyOf(one, path))),
      directory: this.#context.config['rotate.directory'],
      pattern: this.#pattern,
      isContinued,
    };
    return {
      path,
      log: stats && { path: target, stats, format: 'plain', shape: shapeOf(target), isDoubtful: false },
      rotated: await listRotated(where, stats),
    };
  }

  /** Finds the file of a plain offset. The rotated files before it count as read. */
  async #begin({ path, log, rotated }: Listing): Promise<void> {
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
    // Numbered files may turn out to continue the log.
    const older = rotated.slice(0, split).filter((file) => numberOf(file.path, path) === undefined);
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
    for (const file of survey.old)
      add({ ...newEntry(file.path, file.stats), offset: undefined, finalSize: file.stats.size }, file);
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
    entry.isSought &&= kind === 'contained';
  }

  /** Returns false if the file is not the expected one. */
  async #open(entry: Entry, found: RotatedFile): Promise<boolean> {
    const isLog = entry === this.ledger.log;
    const leaveOut = (): true => {
      entry.finalSize = found.stats.size;
      entry.offset = undefined;
      return true;
    };
    if (found.format === 'other') return leaveOut();
    try {
      const file = await openFile(found, this.#context.config);
      if (file === undefined) return false;
      entry.file = file;
      const isExpected = isSameInode(await file.stat(), found.stats);
      if (isExpected && (await file.resume(entry.offset as FileOffset, isLog))) {
        entry.isCut = !isLog && file.isInLine === true;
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
      reportUnreadable(this.#context, placeOf(entry), 'permission denied');
      return leaveOut();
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
  const names = rotated.filter(({ isDoubtful }) => !isDoubtful).map(({ path, stats }) => `${path} ${stats.ino}`);
  return [log?.path, log?.stats.ino, ...names.sort()].join();
}

function unlessForbidden(error: unknown): undefined {
  if (!isForbidden(error)) throw error;
}

async function close(entry: Entry): Promise<void> {
  const { file } = entry;
  entry.file = undefined;
  await file?.close();
}
