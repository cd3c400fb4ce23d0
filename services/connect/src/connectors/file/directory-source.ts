import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { type SourceConnector, type SourceContext, type SourceItem, source } from '../../api/connector.ts';
import { DataError } from '../../api/errors.ts';
import type { PluginConfig, PluginSettings } from '../../api/plugin.ts';
import type { SourceFields } from '../../api/record.ts';
import { javaPattern } from '../../data/java-regex.ts';
import { parseJson } from '../../data/json.ts';
import { problemOf } from '../../data/values.ts';
import { CsvParser, csvSettings } from './csv.ts';
import { type Line, textSettings } from './lines.ts';
import { TextFile, unlessMissing, versionOf } from './text-file.ts';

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
  offset: SourceFields | undefined;
  /** Identifies the content that was last read, and when it was first seen. */
  seen?: { readonly version: string; readonly atMs: number; isComplete: boolean };
  readAtMs?: number;
}

/** Writes the rows of the CSV and JSON lines files in a directory to a topic. It never changes the files. */
export const DirectorySource: SourceConnector = source({
  config: settings,
  supportsExactlyOnce: () => true,
  async *read(context) {
    const { config, offsets, clock, log } = context;
    const pattern = javaPattern(config['input.file.pattern']).whole;
    const files = new Map<string, Progress>();
    for (let listed = new Set<string>(); ; await clock.sleep(config['poll.interval.ms'])) {
      const names = (await readdir(config['input.path'])).sort();
      for (const name of names) {
        if (pattern.test(name)) {
          const partition = { filename: join(config['input.path'], name) };
          const progress = files.get(name) ?? { partition, offset: offsets.get(partition) };
          files.set(name, progress);
          yield* readChanges(progress, context);
        } else if (!listed.has(name)) log.info({ file: name }, 'the file does not match input.file.pattern');
      }
      listed = new Set(names);
      for (const [name, { partition }] of files) {
        if (listed.has(name)) continue;
        files.delete(name);
        yield { partition, offset: null };
      }
    }
  },
});

async function* readChanges(progress: Progress, context: Context): AsyncIterable<SourceItem[]> {
  const { filename } = progress.partition;
  const { clock } = context;
  const pauseMs = Number(progress.offset?.position ?? 0) / comparedBytesPerMs;
  if (progress.readAtMs !== undefined && clock.monotonicMs() < progress.readAtMs + pauseMs) return;
  const stats = await stat(filename).catch(unlessMissing);
  if (!stats?.isFile()) return;
  const version = versionOf(stats);
  const previous = progress.seen?.version === version ? progress.seen : undefined;
  const atMs = previous?.atMs ?? Math.min(clock.wallMs(), stats.ctimeMs);
  const isComplete = clock.wallMs() - atMs >= context.config['file.complete.ms'];
  if (previous !== undefined && (previous.isComplete || !isComplete)) return;
  progress.seen = { version, atMs, isComplete };
  const file = await TextFile.open(filename, context.config);
  if (file === undefined) return;
  try {
    const rows = new RowReader(file, progress, context);
    await rows.resume();
    for (let lines = await file.read(); lines?.length && !rows.isAbandoned; lines = await file.read()) {
      yield* rows.polls(lines);
    }
    if (isComplete && (await file.stat()).ctimeMs === stats.ctimeMs) yield* rows.finish();
    progress.seen.isComplete ||= rows.isAbandoned;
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
    this.#context.log.warn(partition, 'the file was truncated or replaced, and is read from its beginning');
    this.#progress.offset = undefined;
    this.#csv &&= new CsvParser(this.#context.config);
  }

  *polls(lines: readonly Line[]): Iterable<SourceItem[]> {
    const { partition } = this.#progress;
    const poll: SourceItem[] = [];
    for (const line of lines) {
      if (this.isAbandoned) break;
      if (!this.#csv?.isInRow) this.#linesBeforeRow = this.#line;
      this.#line++;
      try {
        if (this.#line === 1 && !this.#progress.offset?.position) this.#checkBeginning(lines);
        const value = this.#parse(line);
        if (value === undefined) continue;
        poll.push({ partition, offset: this.#advance(line), value, valueSchema: this.#csv?.schema });
      } catch (error) {
        if (!(error instanceof DataError)) throw error;
        // The rows before the invalid one are written even if the task fails.
        yield poll.splice(0);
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
    if (isMalformed) throw new DataError("the text is not UTF-8: set 'encoding', for example to windows-1252");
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
    this.#context.errors.report(new DataError(`${this.#progress.partition.filename}, ${lines}: ${problem}${effect}`));
  }
}
