import { execFile } from 'node:child_process';
import * as fs from 'node:fs';
import { stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { promisify } from 'node:util';
import { gunzipSync, gzipSync } from 'node:zlib';

/** How a log is written and rotated. */
export interface Layout {
  /** With `link`, the writer begins a new file and moves a symbolic link. The others are directives of logrotate. */
  readonly method: 'create' | 'nocreate' | 'copytruncate' | 'link';
  readonly naming: 'numbers' | 'dateext' | 'extension' | 'dateext and extension';
  /** `foreign` is a compression that the source cannot read. */
  readonly compression: 'none' | 'compress' | 'delaycompress' | 'foreign';
  /** An `olddir` is a subdirectory, or lies outside, where the source is told of it or not. */
  readonly olddir: 'none' | 'below' | 'configured' | 'unknown';
  /** The number of rotated files that are kept. */
  readonly keep: number;
  /** Whether the writer opens its file with `O_APPEND`. */
  readonly appends: boolean;
  readonly hasHeader: boolean;
  /** A program that rotates instead of logrotate. */
  readonly logger?: keyof typeof loggerNames | undefined;
}

const months = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ');

/** The name of a generation's file, when that is `age` rotations old. */
export const loggerNames = {
  // It renames no file, and continues in the next one.
  winston: (generation: number) => `app${generation || ''}.log`,
  'winston tailable': (_: number, age: number) => `app${age}.log`,
  'rotating-file-stream': (generation: number) => `20300128-1200-${`${generation + 1}`.padStart(2, '0')}-app.log`,
  'pm2-logrotate': (generation: number) => `app__${dateOf(generation)}_00-00-00.log`,
  months: (generation: number) => `app.log.${months[generation % 12]}-${2030 + Math.floor(generation / 12)}`,
  'date prefix': (generation: number) => `${dateOf(generation)}-app.log`,
};

export const header = 'number,text';
const neighbours = ['app.log.lock', 'app-error.log', 'app-error.log.1', 'app.log.swp', 'app-2.log'].concat([
  '2030-01-01-error-app.log',
  'worker/app.log',
  'worker/app.log.1',
]);

/** A directory with a log, its writer, and a logrotate that has its own configuration and state. */
export class LogSite {
  readonly directory = fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'naru-rotation-')));
  readonly path = join(this.directory, 'logs/app.log');
  /** The number of rotations so far. */
  generation = 0;
  #isRotating = false;
  #backups = 0;
  readonly #layout: Layout;
  readonly #logrotate: string;
  /** The descriptors of the writers by generation. The earlier ones are those of late writers. */
  readonly #descriptors = new Map<number, number>();

  constructor(layout: Layout, logrotate: string) {
    this.#layout = layout;
    this.#logrotate = logrotate;
    fs.mkdirSync(join(this.directory, 'logs/old'), { recursive: true });
    fs.mkdirSync(join(this.directory, 'logs/worker'));
    fs.mkdirSync(join(this.directory, 'old'));
    this.touchNeighbours();
    this.#reopen();
  }

  touchNeighbours(): void {
    for (const name of neighbours) fs.appendFileSync(join(this.directory, 'logs', name), 'foreign\n');
  }

  /** Copies the log as an operator does. */
  async backUp(): Promise<void> {
    await this.#nextTick();
    fs.copyFileSync(this.path, `${this.path}.${20310101 + this.#backups++}`);
    await this.#nextTick();
  }

  write(text: string, generation = this.generation): void {
    fs.writeSync(this.#descriptors.get(generation) as number, text);
  }

  isDeleted(generation: number): boolean {
    return fs.fstatSync(this.#descriptors.get(generation) as number).nlink === 0;
  }

  /** The newest generation that is deleted, hidden from the source, or compressed in a way that it cannot read. */
  get lastUnreadable(): number {
    const { keep, olddir, compression, method } = this.#layout;
    const isHidden = method !== 'link' && (olddir === 'unknown' || compression === 'foreign');
    return this.generation + Number(this.#isRotating) - 1 - (isHidden ? 0 : keep);
  }

  /** `betweenCopyAndTruncation` makes logrotate only copy, so that something can happen before the truncation. */
  async rotate(betweenCopyAndTruncation?: () => Promise<void>): Promise<void> {
    const { method, keep, hasHeader, logger } = this.#layout;
    this.#isRotating = true;
    await this.#nextTick();
    if (method === 'link') fs.rmSync(this.#linked(this.generation - keep), { force: true });
    else if (logger) this.#rotateAs(logger);
    else await this.#runLogrotate(betweenCopyAndTruncation ? 'copy' : method);
    if (betweenCopyAndTruncation || (logger && method === 'copytruncate')) {
      await betweenCopyAndTruncation?.();
      fs.truncateSync(this.path);
    }
    this.#isRotating = false;
    this.generation++;
    if (method !== 'copytruncate') return this.#reopen();
    this.#descriptors.set(this.generation, this.#descriptors.get(this.generation - 1) as number);
    if (hasHeader) this.write(`${header}\n`);
  }

  /** The text of all files that the source can read, according to gzip and the disk. */
  readableText(): string {
    const { olddir, compression } = this.#layout;
    const logs = join(this.directory, olddir === 'configured' ? '.' : 'logs');
    return fs
      .readdirSync(logs, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile() && !(compression === 'foreign' && entry.name.endsWith('.xz')))
      .map(({ parentPath, name }) => {
        const bytes = fs.readFileSync(join(parentPath, name));
        return (name.endsWith('.gz') ? gunzipSync(bytes) : bytes).toString().replaceAll('\0', '');
      })
      .join('\n');
  }

  [Symbol.dispose](): void {
    for (const descriptor of new Set(this.#descriptors.values())) fs.closeSync(descriptor);
    fs.rmSync(this.directory, { recursive: true });
  }

  /** Waits until new files get later times. No fixed delay does that, because the ticks of a busy machine are late. */
  async #nextTick(): Promise<void> {
    const probe = join(this.directory, 'clock');
    const now = async (): Promise<bigint> => {
      fs.rmSync(probe, { force: true });
      fs.writeFileSync(probe, '');
      return (await stat(probe, { bigint: true })).mtimeNs;
    };
    const startNs = await now();
    do await delay(2);
    while ((await now()) <= startNs);
  }

  /** This logger begins a file directly after the last line of the full one, however long the test has stalled. */
  #hideStall(next: string): void {
    const suffix = this.#layout.compression === 'compress' ? '.gz' : '';
    const full = join(this.#olddir, loggerNames.winston(this.generation - 1) + suffix);
    const { birthtimeMs } = fs.statSync(next);
    if (birthtimeMs - fs.statSync(full).mtimeMs > 500) fs.utimesSync(full, 0, (birthtimeMs - 1) / 1_000);
  }

  #linked(generation: number): string {
    return join(this.directory, `logs/old/part${generation + 8}.txt`);
  }

  #reopen(): void {
    const { method, appends, hasHeader, logger } = this.#layout;
    const path = logger === 'winston' ? join(this.directory, 'logs', loggerNames.winston(this.generation)) : this.path;
    const file = method === 'link' ? this.#linked(this.generation) : path;
    this.#descriptors.set(this.generation, fs.openSync(file, appends ? 'a' : 'w'));
    if (logger === 'winston' && this.generation > 0) this.#hideStall(file);
    if (hasHeader) this.write(`${header}\n`);
    if (method !== 'link') return;
    fs.symlinkSync(file, `${this.path}.new`);
    fs.renameSync(`${this.path}.new`, this.path);
  }

  get #olddir(): string {
    const { olddir } = this.#layout;
    return join(this.directory, olddir === 'none' ? 'logs' : olddir === 'below' ? 'logs/old' : 'old');
  }

  #rotateAs(logger: keyof typeof loggerNames): void {
    const { method, compression, keep } = this.#layout;
    const suffix = compression === 'compress' ? '.gz' : '';
    const at = (generation: number, age: number): string => join(this.#olddir, loggerNames[logger](generation, age));
    for (let age = Math.min(keep, this.generation); age > 0; age--) {
      const generation = this.generation - age;
      if (age === keep) fs.rmSync(at(generation, age) + suffix);
      else fs.renameSync(at(generation, age) + suffix, at(generation, age + 1) + suffix);
    }
    const rotated = at(this.generation, 1);
    if (method === 'copytruncate') fs.copyFileSync(this.path, rotated);
    else if (logger !== 'winston') fs.renameSync(this.path, rotated);
    if (suffix === '') return;
    fs.writeFileSync(rotated + suffix, gzipSync(fs.readFileSync(rotated)));
    fs.rmSync(rotated);
  }

  async #runLogrotate(method: string): Promise<void> {
    const { naming, compression, olddir, keep } = this.#layout;
    const [configuration, state] = ['logrotate.conf', 'state'].map((name) => join(this.directory, name)) as [
      string,
      string,
    ];
    const directives = [
      method,
      `rotate ${keep}`,
      // logrotate has no clock to set, so each rotation gets its date as a literal text.
      naming.includes('dateext') && `dateext\ndateformat -${dateOf(this.generation)}`,
      naming.includes('extension') && 'extension .log',
      compression !== 'none' && 'compress',
      compression === 'foreign' && 'compressext .xz',
      compression === 'delaycompress' && 'delaycompress',
      olddir !== 'none' && `olddir ${this.#olddir}`,
    ];
    fs.writeFileSync(configuration, `${this.path} {\n${directives.filter(Boolean).join('\n')}\n}\n`, { mode: 0o600 });
    if (naming.includes('dateext')) await this.#ageDatedFiles();
    const options = { env: { PATH: '/usr/bin:/bin' } };
    await promisify(execFile)(this.#logrotate, ['--force', '--state', state, configuration], options);
  }

  /** Does what logrotate does with the files that match its date format. */
  async #ageDatedFiles(): Promise<void> {
    const { compression, keep } = this.#layout;
    const directory = this.#olddir;
    for (const name of fs.readdirSync(directory)) {
      const file = join(directory, name);
      if (name.includes(dateOf(this.generation - keep))) fs.rmSync(file);
      else if (compression === 'delaycompress' && name.includes(dateOf(this.generation - 1)))
        await promisify(execFile)('/bin/gzip', [file]);
    }
  }
}

function dateOf(generation: number): string {
  return new Date(Date.UTC(2030, 0, 28 + generation)).toISOString().slice(0, 10);
}
