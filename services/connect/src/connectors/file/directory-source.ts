import { isUtf8 } from 'node:buffer';
import { readdir } from 'node:fs/promises';
import { join, sep } from 'node:path';
import { type SourceConnector, type SourceContext, type SourceItem, source } from '../../api/connector.ts';
import { DataError } from '../../api/errors.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import type { SourceFields } from '../../api/record.ts';
import { javaPattern } from '../../data/java-regex.ts';
import { parseJson } from '../../data/json.ts';
import { problemOf } from '../../data/values.ts';
import { CsvParser, csvSettings } from './csv.ts';
import { fileGaps, stopOrReport } from './file-gaps.ts';
import { type FileStats, isForbidden, statsOf, versionOf } from './file-stats.ts';
import { encodingProblem, type Line, textSettings } from './lines.ts';
import { checkOffset, TextFile } from './text-file.ts';

const settings = {
  'input.path': { type: 'string', required: true, doc: 'The directory to read. Its subdirectories are not read.' },
  'input.file.pattern': {
    type: 'string',
    default: '(?i)[^.].*\\.(csv|tsv|json|jsonl|ndjson)',
    refuse: (pattern) => problemOf(() => javaPattern(pattern)),
    doc: 'A regular expression for the whole names of the files to read.',
  },
  topic: { type: 'string', required: true, doc: 'The topic to write to.' },
  format: {
    type: 'string',
    default: 'auto',
    oneOf: ['auto', 'csv', 'json'],
    doc: 'CSV or JSON lines. With `auto`, files that end with `.csv` or `.tsv` are CSV.',
  },
  'poll.interval.ms': { type: 'int', default: 1_000, min: 1, doc: 'The interval at which the directory is listed.' },
  'file.complete.ms': {
    type: 'long',
    default: 5_000,
    min: 0,
    doc: 'A last line without a line break is read when its file has not changed for this time.',
  },
  ...csvSettings,
  ...textSettings,
} as const satisfies PluginSettings;

type Context = SourceContext<PluginConfig<typeof settings>>;

/** A changed file is compared with its offset from its beginning, so a large one is not read at every poll. */
const comparedBytesPerMs = 100_000;
const preambleLinesMax = 100;

/** What the task knows about a file of the directory. */
interface Progress {
  readonly partition: { readonly filename: string };
  /** Differs from `filename` if the name is not UTF-8. */
  readonly path: string | Buffer;
  offset: SourceFields | undefined;
  /** Identifies the content that was last read, and when it was first seen. */
  seen?: { readonly version: string; readonly atMs: number; isComplete: boolean };
  readAtMs?: number;
  /** Set while the file is known to have bytes that have not been read. */
  hasRest?: boolean;
  isForbidden?: boolean;
}

/** Writes the rows of the CSV and JSON lines files in a directory to a topic. It never changes the files. */
export const DirectorySource: SourceConnector = source({
  config: settings,
  supportsExactlyOnce: () => true,
  async *read(context) {
    const { config, offsets, clock, log, warnings } = context;
    const pattern = javaPattern(config['input.file.pattern']).whole;
    const files = new Map<string, Progress>();
    // The first listing reports the files that are still forbidden.
    warnings?.clearGap(fileGaps.forbidden.id);
    for (let listed = new Set<string>(); ; await clock.sleep(config['poll.interval.ms'])) {
      const { names, paths } = await list(config['input.path']);
      for (const name of names) {
        let progress = files.get(name);
        if (progress === undefined) {
          if (listed.has(name)) continue;
          if (!pattern.test(name)) {
            log.info({ file: name }, 'the file does not match input.file.pattern');
            continue;
          }
          const partition = { filename: join(config['input.path'], name) };
          progress = { partition, path: paths.get(name) ?? partition.filename, offset: offsets.get(partition) };
          files.set(name, progress);
        }
        const stats = await changedStats(progress, context);
        if (stats !== undefined) yield* readChanges(progress, stats, context);
      }
      listed = new Set(names);
      for (const [name, { partition, offset, hasRest }] of files) {
        if (listed.has(name)) continue;
        const place = `${partition.filename} from byte ${offset?.position ?? 0}`;
        if (hasRest) warnings?.reportGap({ ...fileGaps.deleted, place });
        files.delete(name);
        yield { partition, offset: null };
      }
    }
  },
});

/** In a name that is not UTF-8, each byte beyond ASCII becomes `%XX`, and `paths` has the real path. */
async function list(directory: string): Promise<{ names: string[]; paths: Map<string, Buffer> }> {
  const paths = new Map<string, Buffer>();
  const names = await readdir(directory);
  if (!names.some((name) => name.includes('\ufffd'))) return { names: names.sort(), paths };
  const escaped = (await readdir(directory, 'buffer')).map((bytes) => {
    if (isUtf8(bytes)) return bytes.toString();
    const name = bytes.toString('latin1').replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`);
    paths.set(name, Buffer.concat([Buffer.from(directory + sep), bytes]));
    return name;
  });
  return { names: escaped.sort(), paths };
}

/** Returns the file's status if it is due to be read, and notes that version as seen. */
async function changedStats(progress: Progress, { clock, config }: Context): Promise<FileStats | undefined> {
  const pauseMs = Number(progress.offset?.position ?? 0) / comparedBytesPerMs;
  if (progress.readAtMs !== undefined && clock.monotonicMs() < progress.readAtMs + pauseMs) return undefined;
  const stats = await statsOf(progress.path);
  if (!stats?.isFile) return undefined;
  const version = versionOf(stats);
  const previous = progress.seen?.version === version ? progress.seen : undefined;
  const atMs = previous?.atMs ?? Math.min(clock.wallMs(), stats.ctimeMs);
  const isComplete = clock.wallMs() - atMs >= config['file.complete.ms'];
  if (previous !== undefined && (previous.isComplete || !isComplete)) return undefined;
  progress.seen = { version, atMs, isComplete };
  return stats;
}

async function* readChanges(progress: Progress, stats: FileStats, context: Context): AsyncIterable<SourceItem[]> {
  const { clock, warnings } = context;
  const seen = progress.seen as NonNullable<Progress['seen']>;
  const place = progress.partition.filename;
  progress.hasRest = stats.size !== (progress.offset?.position ?? 0);
  const file = await TextFile.open(progress.path, context.config).catch((error) => {
    if (!isForbidden(error)) throw error;
    warnings?.reportGap({ ...fileGaps.forbidden, place });
    // The worker's rights can change without a change of the file.
    delete progress.seen;
    progress.isForbidden = true;
  });
  if (file === undefined) return;
  if (progress.isForbidden) warnings?.clearGap(fileGaps.forbidden.id, place);
  progress.isForbidden &&= false;
  try {
    const rows = new RowReader(file, progress, context);
    await rows.resume();
    for (let lines = await file.read(); lines?.length && !rows.isAbandoned; lines = await file.read()) {
      yield* rows.polls(lines);
    }
    if (seen.isComplete && (await file.stat()).ctimeMs === stats.ctimeMs) yield* rows.finish();
    seen.isComplete ||= rows.isAbandoned;
    progress.hasRest = file.hasPartialLine && !rows.isAbandoned;
    progress.readAtMs = clock.monotonicMs();
  } finally {
    await file.close();
  }
}

/** Turns the lines of a file into records, and advances its offset. */
class RowReader {
  /** No row can be read after an invalid header. */
  isAbandoned = false;
  readonly #file: TextFile;
  readonly #progress: Progress;
  readonly #context: Context;
  #csv: CsvParser | undefined;
  /** The number of lines that were read, and of those before the current row. */
  #line = 0;
  #linesBeforeRow = 0;
  /** The rows that end before this position have been sent. */
  #sentBytes = 0;

  constructor(file: TextFile, progress: Progress, context: Context) {
    const { format } = context.config;
    const isCsv = format === 'auto' ? /\.[ct]sv$/i.test(progress.partition.filename) : format === 'csv';
    this.#file = file;
    this.#progress = progress;
    this.#context = context;
    this.#csv = isCsv ? new CsvParser(context.config) : undefined;
  }

  /** Reads the header again, and continues at the offset. */
  async resume(): Promise<void> {
    const { partition, offset } = this.#progress;
    if (offset === undefined || offset.position === 0) return;
    while (this.#lacksHeader) {
      const lines = await this.#file.read();
      if (!lines?.length) break;
      // The errors of these lines were reported when they were first read.
      for (const line of lines) if (this.#lacksHeader) problemOf(() => this.#parse(line));
    }
    if (await this.#file.seek(offset)) {
      this.#line = Number(offset.line ?? 0);
      return;
    }
    this.#csv &&= new CsvParser(this.#context.config);
    const stored = checkOffset(offset);
    const isContinued = stored.__crc !== undefined && (await this.#file.resume(stored));
    await this.#file.resume({ position: 0 });
    if (isContinued) {
      const place = `${partition.filename}, line ${Number(offset.line ?? 0) + 1}`;
      const problem =
        `the line was sent when it ended at byte ${stored.position}, and has become longer, so the last record of ` +
        "this file is wrong. Discard it. Then set 'errors.tolerance=all' to continue with the whole line, or rename " +
        "the file to send all its rows again. Raise 'file.complete.ms' to prevent this";
      stopOrReport(this.#context, { ...fileGaps.splitLine, place }, problem);
      this.#sentBytes = stored.position;
      return;
    }
    this.#context.log.warn(partition, 'the file was truncated or replaced, and is read from its beginning');
    this.#progress.offset = undefined;
  }

  *polls(lines: readonly Line[]): Iterable<SourceItem[]> {
    const { partition } = this.#progress;
    const poll: SourceItem[] = [];
    for (const line of lines) {
      if (this.isAbandoned) break;
      if (!this.#csv?.isInRow) this.#linesBeforeRow = this.#line;
      this.#line++;
      if (line.end <= this.#sentBytes) {
        if (problemOf(() => this.#parse(line)) !== undefined) this.#csv?.reset();
        continue;
      }
      const followsQuote = this.#csv?.hasStrayQuote;
      try {
        if (this.#line === 1 && !this.#progress.offset?.position) this.#checkBeginning(lines);
        const value = this.#parse(line);
        if (value === undefined) continue;
        poll.push({ partition, offset: this.#advance(line), value, valueSchema: this.#csv?.schema });
      } catch (error) {
        if (!(error instanceof DataError)) throw error;
        // The rows before the invalid one are written even if the task fails, unless the last may be its beginning.
        yield poll.splice(0, poll.length - (followsQuote ? 1 : 0));
        this.#report(error.message);
        if (!this.isAbandoned) poll.push({ partition, offset: this.#advance(line) });
      }
    }
    yield poll;
  }

  *finish(): Iterable<SourceItem[]> {
    yield* this.polls(this.#file.end());
    if (this.#csv?.isInRow) this.#report('a quotation mark is not closed');
  }

  get #lacksHeader(): boolean {
    return this.#csv !== undefined && this.#csv.schema === undefined;
  }

  /** Single lines of a file with another layout could pass for rows. */
  #checkBeginning(lines: readonly Line[]): void {
    const texts = lines.slice(0, preambleLinesMax).map(({ text }) => text ?? '');
    this.#csv?.checkBeginning(texts);
    if (this.#csv !== undefined || /\.(jsonl|ndjson)$/i.test(this.#progress.partition.filename)) return;
    this.isAbandoned = /^[[{](.*[[{,])?$/.test(texts.find((text) => text.trim() !== '')?.trim() ?? '');
    if (this.isAbandoned)
      throw new DataError("each line must be a whole JSON value: convert an array with jq -c '.[]'");
  }

  #parse({ text, isMalformed, ending }: Line): unknown {
    if (text === undefined) throw new DataError('the line exceeds line.max.bytes');
    if (isMalformed) throw new DataError(encodingProblem);
    if (this.#lacksHeader && text.includes('\0')) throw new DataError("the file is binary, or needs 'encoding'");
    if (this.#csv !== undefined) return this.#csv.parse(text, ending);
    return text.trim() === '' ? undefined : parseJson(text);
  }

  #advance(line: Line): SourceFields {
    this.#progress.offset = { ...this.#file.offsetAt(line), line: this.#line - (line.ending === '' ? 1 : 0) };
    return this.#progress.offset;
  }

  #report(problem: string): void {
    const first = this.#linesBeforeRow + 1;
    const lines = first === this.#line ? `line ${first}` : `lines ${first} to ${this.#line}`;
    this.#csv?.reset();
    this.isAbandoned ||= this.#lacksHeader;
    const effect = this.isAbandoned ? '; no row of the file can be read' : '';
    const place = `${this.#progress.partition.filename}, ${lines}`;
    this.#context.errors.report(new DataError(`${place}: ${problem}${effect}`));
    this.#context.warnings?.reportGap({ ...fileGaps.skipped, place: `${place}${effect}` });
  }
}
