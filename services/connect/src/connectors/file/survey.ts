import { isForbidden, isSameInode, isStale } from './file-stats.ts';
import { GzipFile } from './gzip-file.ts';
import { type Entry, hasIdentityOf, isOwn, type Ledger } from './ledger.ts';
import type { SplitConfig } from './lines.ts';
import type { RotatedFile } from './rotated-files.ts';
import { familyOf, hasDate, numberOf, shapeOf, uncompressed } from './rotated-names.ts';
import { type FileOffset, headBytes, type LineFile, TextFile } from './text-file.ts';

/** The longest time between the copy of a log and its truncation. */
export const truncationDelayMaxMs = 60_000;

/** A file on the disk that an entry stands for. */
export interface Match {
  readonly file: RotatedFile;
  /**
   * `same`: the entry's inode. `continued`: another file that has the entry's content, and perhaps more.
   * `contained`: a copy that has nothing but what the entry has read or can still read.
   */
  readonly kind: 'same' | 'continued' | 'contained';
  /** Whether the entry has read only a first line, which may be a header, or nothing. */
  readonly isAmbiguous?: boolean;
}

/** The files of a log at one moment. */
export interface Listing {
  /** The configured path, in its real directory. */
  readonly path: string;
  readonly log: RotatedFile | undefined;
  readonly rotated: readonly RotatedFile[];
}

export function openFile(
  { path, format }: Pick<RotatedFile, 'path' | 'format'>,
  config: SplitConfig,
): Promise<LineFile | undefined> {
  return format === 'gzip' ? GzipFile.open(path, config) : TextFile.open(path, config);
}

/** Finds the files of a ledger's entries, and those that are new. It changes neither the ledger nor the files. */
export class Survey {
  readonly matches = new Map<Entry, Match>();
  /** Files that only repeat the beginning of a followed one, and whether that is the log. */
  readonly copies = new Map<RotatedFile, boolean>();
  /** Files from before the offset that have come into view, such as the rest of a directory that was found. */
  readonly old: RotatedFile[] = [];
  /** Oldest first, and ending with the log if it exists. */
  readonly files: readonly RotatedFile[];
  readonly log: RotatedFile | undefined;
  readonly #path: string;
  readonly #wasAway: boolean;
  readonly #ledger: Ledger;
  readonly #entries: readonly Entry[];
  readonly #config: SplitConfig;
  readonly #unclaimed: Set<RotatedFile>;

  constructor(ledger: Ledger, { path, rotated, log }: Listing, config: SplitConfig, wasAway: boolean) {
    this.#path = path;
    this.#wasAway = wasAway;
    this.files = log ? [...rotated, log] : rotated;
    this.log = log;
    this.#ledger = ledger;
    this.#entries = [...ledger.rotated, ledger.log];
    this.#config = config;
    this.#unclaimed = new Set(this.files);
  }

  /** The rotated files that nobody has read, oldest first. */
  get unread(): RotatedFile[] {
    return [...this.#unclaimed].filter((file) => this.#isNew(file) && !file.isDoubtful);
  }

  /** Returns undefined for a mere neighbour, which says nothing about the rotations of the log. */
  ownMatchOf(entry: Entry): Match | undefined {
    const match = this.matches.get(entry);
    return match?.file.isDoubtful && entry.offset === undefined ? undefined : match;
  }

  async run(): Promise<void> {
    const { log, rotated } = this.#ledger;
    for (const entry of this.#entries) if (entry.file && isStale(await entry.file.stat())) entry.isOverwritten = true;
    for (const entry of rotated) await this.#matchInode(entry);
    // A copy may be followed by a truncation at any time, so the log's content is compared after that of the copies.
    await this.#findCopies();
    await this.#matchInode(log);
    for (const entry of this.#unmatched) if (entry.finalSize !== undefined) await this.#matchTime(entry);
    for (const entry of this.#unmatched) await this.#matchCopyOfOpen(entry);
    await this.#findBackups();
    // The more an entry has read, the less likely it is to take the file of another.
    for (const entry of this.#unmatched.sort((a, b) => positionOf(b) - positionOf(a))) await this.#matchContent(entry);
    await (this.matches.has(log) ? this.#preferCopyOfHeader() : this.#matchAmongCopies());
    await this.#findOld();
  }

  /** Whether the log has changed while its entry had too little content to tell a rotation from growth. */
  async isInconclusive(): Promise<boolean> {
    const { log } = this.#ledger;
    if (this.log === undefined || this.log.stats.mtimeMs === log.mtimeMs) return false;
    return await this.#isInFirstLine(this.log, positionOf(log));
  }

  get #unmatched(): Entry[] {
    return this.#entries.filter((entry) => !this.matches.has(entry));
  }

  #isNew(file: RotatedFile): boolean {
    return file !== this.log && file.stats.mtimeMs > this.#ledger.sinceMs;
  }

  #claim(entry: Entry, match: Match): void {
    this.matches.set(entry, match);
    this.#unclaimed.delete(match.file);
  }

  async #matchInode(entry: Entry): Promise<void> {
    if (entry.isOverwritten) return;
    const own = await entry.file?.stat();
    const file =
      [...this.#unclaimed].find(({ stats }) => isSameInode(stats, own)) ??
      [...this.#unclaimed].find(({ stats }) => hasIdentityOf(entry, stats));
    if (file === undefined) return;
    if (own !== undefined && !isSameInode(file.stats, own)) return this.#claim(entry, { file, kind: 'contained' });
    const isUnchanged = entry.finalSize === file.stats.size && entry.mtimeMs === file.stats.mtimeMs;
    if (entry.file instanceof TextFile) entry.isOverwritten = !(await entry.file.isIntact());
    else if (!isUnchanged && entry.offset && file.format === 'plain') {
      // The checksum reads the whole file, and is compared again when that is opened. So it is left out here, unless
      // another file could have the content instead.
      const { offset } = entry;
      const hasRival = file === this.log && [...this.#unclaimed].some((other) => this.#isNew(other));
      const fits = await this.#askPlain(file, (text) =>
        hasRival ? text.resume(offset, true) : text.hasHeadOf(offset),
      );
      if (fits === false) return;
    }
    if (!entry.isOverwritten) this.#claim(entry, { file, kind: 'same' });
  }

  /** Until the log is truncated, its copy must be neither read nor forgotten. */
  async #findCopies(): Promise<void> {
    const { log, rotated } = this.#ledger;
    const isInPlace = this.log !== undefined && hasIdentityOf(log, this.log.stats);
    const isOfEntry = ({ format, stats }: RotatedFile): boolean =>
      format === 'plain'
        ? hasIdentityOf(log, stats)
        : !isInPlace || rotated.some((entry) => !this.matches.has(entry) && entry.mtimeMs === stats.mtimeMs);
    const candidates = [...this.#unclaimed].filter(
      (file) => this.#isNew(file) && file.shape !== this.log?.shape && !isOfEntry(file),
    );
    const findIn = async (original: TextFile): Promise<void> => {
      const stats = await original.stat();
      const isLog = isSameInode(stats, this.log?.stats);
      for (const file of candidates) {
        const bornMs = file.stats.birthtimeMs;
        // A file that existed before the original has been renamed, and is no copy even if its lines are equal.
        if (!this.#unclaimed.has(file) || (bornMs > 0 && bornMs <= stats.birthtimeMs)) continue;
        // A file that was begun after the last line of a rotated one is its successor, and may have only a header.
        const isSuccessor = !isLog && (bornMs >= stats.mtimeMs || file.stats.size === 0);
        if (isSuccessor && file.stats.size <= headBytes) continue;
        if (!(await this.#isBeginningOf(file, original))) continue;
        this.copies.set(file, isLog);
        this.#unclaimed.delete(file);
      }
    };
    if (candidates.length === 0) return;
    if (this.log) await this.#askPlain(this.log, findIn);
    if (log.file instanceof TextFile && (await log.file.stat()).nlink > 0) await findIn(log.file);
    for (const entry of rotated)
      if (entry.file instanceof TextFile && this.matches.has(entry)) await findIn(entry.file);
  }

  /** A file that is the beginning of another one, as a backup is, has no lines of its own. */
  async #findBackups(): Promise<void> {
    const backups = [...this.#unclaimed].filter((file) => this.#isNew(file));
    if (backups.length === 0) return;
    const own = new Set([...this.matches].map(([entry, { file }]) => entry.offset && file));
    const originals = this.files.filter((file) => own.has(file) || (backups.includes(file) && !file.isDoubtful));
    const heads = new Map<RotatedFile, Buffer | undefined>();
    for (const file of new Set([...backups, ...originals])) heads.set(file, await this.#ask(file, (one) => one.head()));
    for (const file of backups) {
      const head = heads.get(file);
      for (const original of head ? originals : []) {
        if (original === file || !(own.has(original) || this.#unclaimed.has(original))) continue;
        if (
          !heads
            .get(original)
            ?.subarray(0, head?.length)
            .equals(head as Buffer)
        )
          continue;
        if (!(await this.#isBackup(file, head as Buffer, original))) continue;
        this.#unclaimed.delete(file);
        if (original !== this.log && !file.isDoubtful) this.copies.set(file, false);
        break;
      }
    }
  }

  async #isBackup(file: RotatedFile, head: Buffer, original: RotatedFile): Promise<boolean> {
    // A compressed copy of the log has no valid trailer while it is written.
    if (original === this.log)
      return file.format === 'gzip' && (head.length === headBytes ? head[0] !== 0 : file.stats.size < 20);
    const [bornMs, { birthtimeMs, mtimeMs }] = [file.stats.birthtimeMs, original.stats];
    const isYounger = original.format === 'plain' && file.format === 'plain' && bornMs > birthtimeMs;
    const match = this.matches.get(this.#ledger.log);
    const isRenamed = match?.kind === 'same' && match.file !== this.log;
    // Consecutive files of a log may begin with the same header, or repeat one line.
    const isTelling = new Set(head.toString('latin1').split('\n')).size > 3 && (isYounger || !isRenamed);
    const isOtherScheme = familyOf(file.path, this.#path) !== familyOf(original.path, this.#path);
    if (head.length === 0 || !(isOtherScheme || isTelling || (isYounger && bornMs < mtimeMs))) return false;
    if (original.format === 'plain')
      return (await this.#askPlain(original, (text) => this.#isBeginningOf(file, text))) === true;
    const trailer = await this.#ask(file, (one) => one.trailer());
    return trailer !== undefined && (await this.#fits(original, { position: trailer.end, __crc: trailer.checksum }));
  }

  async #findOld(): Promise<void> {
    const { log } = this.#ledger;
    const isKept = this.matches.get(log)?.kind === 'same';
    for (const file of this.unread) {
      if (this.#continuesLog(file)) continue;
      const { size, mtimeMs, birthtimeMs } = file.stats;
      // Without the log, only the times and the first bytes show that a file is a backup of what was read.
      const isDuringLog = log.birthtimeMs > 0 && birthtimeMs > log.birthtimeMs && mtimeMs <= log.mtimeMs;
      const mayBeBackup = isDuringLog && !isKept && file.format === 'plain' && size <= positionOf(log);
      const isBackup = mayBeBackup && (size < headBytes || (await this.#fits(file, headOf(log.offset as FileOffset))));
      if (!isBackup && !this.#precedesLog(file)) continue;
      this.old.push(file);
      this.#unclaimed.delete(file);
    }
  }

  /** Whether a file follows the followed one in a series. Its times may be equal to those of that file. */
  #continuesLog({ path, stats }: RotatedFile): boolean {
    const { log } = this.#ledger;
    const [own = Infinity, number = 0, last = 0] = [log.path, path, this.log?.path ?? ''].map((one) =>
      numberOf(one, this.#path),
    );
    return own < number && number < last && stats.mtimeMs >= log.mtimeMs;
  }

  /** Whether a file of a kind that the ledger does not know is older than what the task has seen of the log. */
  #precedesLog({ path, stats, isUnusual }: RotatedFile): boolean {
    const { log, rotated } = this.#ledger;
    const own = rotated.filter(isOwn);
    if (!isUnusual || own.some((entry) => familyOf(entry.path, this.#path) === familyOf(path, this.#path)))
      return false;
    const seenMs = log.mtimeMs || Math.max(0, ...own.map(({ mtimeMs }) => mtimeMs));
    // A rotation can take less than one tick of the file system's clock.
    const isTruncated = positionOf(log) === 0 && this.log !== undefined && hasIdentityOf(log, this.log.stats);
    if (isTruncated || (stats.birthtimeMs > 0 && stats.birthtimeMs <= log.birthtimeMs)) return stats.mtimeMs <= seenMs;
    return stats.mtimeMs < Math.min(seenMs, this.matches.get(log)?.file.stats.mtimeMs ?? Infinity);
  }

  /** Compression keeps the time of modification, so a complete file need not be read to be recognized. */
  async #matchTime(entry: Entry): Promise<void> {
    const file = [...this.#unclaimed].find(
      ({ path, stats, format, shape }) =>
        (stats.mtimeMs === entry.mtimeMs ||
          (format === 'other' && hasDate(path) && uncompressed(path) === entry.path)) &&
        shape === shapeOf(entry.path) &&
        (format !== 'plain' || entry.offset === undefined),
    );
    if (file === undefined || file === this.log) return;
    const { offset } = entry;
    const isOther =
      file.format === 'gzip' &&
      offset !== undefined &&
      (await this.#ask(file, (gzip) => gzip.resume(headOf(offset)))) === false;
    if (!isOther) this.#claim(entry, { file, kind: 'contained' });
  }

  /** An open file still has everything, even if it was deleted, so its copy only has to be recognized. */
  async #matchCopyOfOpen(entry: Entry): Promise<void> {
    const open = intactFileOf(entry);
    if (open === undefined) return;
    const { mtimeMs, nlink, size } = await open.stat();
    // Earlier backups are copies as well.
    let longest: { readonly file: RotatedFile; readonly length: number } | undefined;
    for (const file of this.#candidatesOf(entry)) {
      const { format, stats } = file;
      const isNoNewer = stats.mtimeMs <= mtimeMs;
      // A short plain file may as well be a successor with the same header.
      if (file === this.log || (format === 'plain' && stats.size <= (stats.mtimeMs === mtimeMs ? 0 : headBytes)))
        continue;
      const isJustPacked = nlink === 0 && !this.#wasAway && !file.isDoubtful;
      const isCopy =
        format === 'other' ? isNoNewer || isJustPacked : await this.#isBeginningOf(file, open, isNoNewer || size === 0);
      if (!isCopy) continue;
      const length = format === 'other' ? size : ((await this.#lengthOf(file)) ?? 0);
      if (!isNoNewer && length <= headBytes && length < positionOf(entry)) continue;
      if (length > (longest?.length ?? -1)) longest = { file, length };
      if (length >= size) break;
    }
    if (longest !== undefined) await this.#claimByContent(entry, { file: longest.file, kind: 'contained' });
  }

  async #matchContent(entry: Entry): Promise<void> {
    const { offset } = entry;
    if (offset === undefined) return;
    const [open, candidates] = [intactFileOf(entry), this.#candidatesOf(entry)];
    const match = await (open
      ? this.#findReplacement(open, offset, candidates)
      : this.#findContent(entry, offset, candidates));
    if (match !== undefined) await this.#claimByContent(entry, match);
  }

  async #claimByContent(entry: Entry, { file, kind }: Match): Promise<void> {
    const isAmbiguous = file.stats.mtimeMs !== entry.mtimeMs && (await this.#isInFirstLine(file, positionOf(entry)));
    this.#claim(entry, { file, kind, isAmbiguous });
  }

  /** An editor saves a file by replacing it with one that has the same beginning. */
  async #findReplacement(open: TextFile, offset: FileOffset, candidates: RotatedFile[]): Promise<Match | undefined> {
    const { size, nlink } = await open.stat();
    if (nlink > 0 || offset.position === 0) return undefined;
    for (const file of candidates) {
      const isWhole = size === offset.position || (await this.#askPlain(file, (text) => open.isBeginningOf(text)));
      if (isWhole && (await this.#fits(file, offset))) return { file, kind: 'continued' };
    }
    return undefined;
  }

  async #findContent(entry: Entry, offset: FileOffset, candidates: RotatedFile[]): Promise<Match | undefined> {
    for (const file of candidates) {
      if (this.#precedesLog(file) && (await this.#isInFirstLine(file, offset.position))) continue;
      if (await this.#fits(file, offset)) return { file, kind: 'continued' };
    }
    for (const file of candidates.toReversed())
      if (await this.#isShortCopy(file, entry, offset)) return { file, kind: 'contained' };
    return undefined;
  }

  /** A short beginning can be a header, so such an entry takes only a file whose place in the order is right. */
  #candidatesOf(entry: Entry): RotatedFile[] {
    const placesOf = (entries: readonly Entry[]): number[] =>
      entries.flatMap((one) => this.ownMatchOf(one) ?? []).map(({ file }) => this.files.indexOf(file));
    const index = this.#entries.indexOf(entry);
    const isShort = positionOf(entry) <= headBytes;
    const after = isShort ? Math.max(-1, ...placesOf(this.#entries.slice(0, index))) : -1;
    const before = isShort ? Math.min(...placesOf(this.#entries.slice(index + 1))) : Infinity;
    return this.files.filter((file, place) => {
      if (!this.#unclaimed.has(file)) return false;
      if (file === this.log) return entry === this.#ledger.log;
      if (!this.#isNew(file) && file.stats.mtimeMs < entry.mtimeMs) return false;
      if (file.isDoubtful && file.isUnusual && (file.stats.birthtimeMs || Infinity) < entry.mtimeMs) return false;
      if (positionOf(entry) === 0 && (file.isDoubtful || entry.finalSize !== undefined)) return false;
      return (place > after && place < before) || file.stats.mtimeMs === entry.mtimeMs;
    });
  }

  /** The copy of a log that had only a header or a hole is also the beginning of the new log. */
  async #matchAmongCopies(): Promise<void> {
    const { log } = this.#ledger;
    const copies = [...this.copies].flatMap(([file, isOfLog]) => (isOfLog ? [file] : []));
    if (copies.length === 0) return;
    for (const file of copies) this.#unclaimed.add(file);
    await this.#matchCopyOfOpen(log);
    if (!this.matches.has(log)) await this.#matchContent(log);
    for (const file of copies) if (!this.#unclaimed.delete(file)) this.copies.delete(file);
  }

  /** After `copytruncate`, a log with a new header still fits an offset that follows the old header. */
  async #preferCopyOfHeader(): Promise<void> {
    const entry = this.#ledger.log;
    const { offset } = entry;
    const match = this.matches.get(entry);
    if (match === undefined || match.file !== this.log || offset === undefined || offset.position > headBytes) return;
    const file = this.unread.find((one) => !this.#precedesLog(one));
    if (file === undefined || !(await this.#fits(file, offset))) return;
    this.#unclaimed.add(match.file);
    await this.#claimByContent(entry, { file, kind: 'continued' });
  }

  /** The task may have read lines that were written after the copy was made. */
  async #isShortCopy(file: RotatedFile, entry: Entry, offset: FileOffset): Promise<boolean> {
    const leadMs = entry.mtimeMs - file.stats.mtimeMs;
    const isTruncated = entry === this.#ledger.log && this.log !== undefined && hasIdentityOf(entry, this.log.stats);
    if (!isTruncated || file === this.log || leadMs < 0 || leadMs > truncationDelayMaxMs) return false;
    const size = await this.#lengthOf(file);
    if (size === undefined || size >= offset.position) return false;
    // The digest of the offset cannot confirm a file that is shorter than what it covers.
    return size < headBytes ? !file.isDoubtful : await this.#fits(file, headOf(offset));
  }

  #lengthOf(file: RotatedFile): Promise<number | undefined> {
    return this.#ask(file, async (one) => (one instanceof GzipFile ? (await one.trailer()).end : file.stats.size));
  }

  async #isInFirstLine(file: RotatedFile, position: number): Promise<boolean> {
    if (position === 0 || position > headBytes) return position === 0;
    const [first] = (await this.#ask(file, (one) => one.read())) ?? [];
    return first?.end === position;
  }

  async #fits(file: RotatedFile, offset: FileOffset): Promise<boolean> {
    return (await this.#ask(file, (one) => one.resume(offset, file === this.log))) === true;
  }

  async #isBeginningOf(file: RotatedFile, original: TextFile, mayBeEmpty = true): Promise<boolean> {
    const answer = await this.#ask(file, async (one) => {
      if (one instanceof TextFile) return (mayBeEmpty || file.stats.size > 0) && (await one.isBeginningOf(original));
      const trailer = await one.trailer();
      if (trailer.end === 0) return mayBeEmpty && (await one.read())?.length === 0;
      const head = await original.offsetOfHead(trailer.end);
      return (await one.resume(head)) && (await original.hasTrailer(trailer));
    });
    return answer === true;
  }

  #askPlain<T>(file: RotatedFile, question: (file: TextFile) => Promise<T>): Promise<T | undefined> {
    return this.#ask(file, async (one) => (one instanceof TextFile ? await question(one) : undefined));
  }

  /** Returns undefined if the file cannot be read. If it has just been renamed, the caller repeats the survey. */
  async #ask<T>(file: RotatedFile, question: (file: LineFile) => Promise<T>): Promise<T | undefined> {
    if (file.format === 'other') return undefined;
    const opened = await openFile(file, this.#config).catch((error) => {
      if (!isForbidden(error) || file === this.log) throw error;
      return undefined;
    });
    return opened && (await question(opened).finally(() => opened.close()));
  }
}

function positionOf({ offset }: Entry): number {
  return offset?.position ?? 0;
}

function intactFileOf({ file, isOverwritten }: Entry): TextFile | undefined {
  return file instanceof TextFile && !isOverwritten ? file : undefined;
}

/** An offset that checks only the first bytes. */
function headOf({ position, __head }: FileOffset): FileOffset {
  return { position: Math.min(position, headBytes), ...(__head !== undefined && { __head }) };
}
