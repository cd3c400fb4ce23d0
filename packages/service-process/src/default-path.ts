// A relative path follows the working directory, so a start from another one would look like the loss of all data.
import { existsSync, mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { ConfigError } from '@naru/config';

/** Where a node keeps its data. */
export interface DataPath {
  readonly setting: string;
  readonly path: string;
  /** False if `path` is the default of the setting. */
  readonly isGiven: boolean;
  /** The entries of which one shows that a node has used the directory. Undefined if `path` is a file. */
  readonly markers?: readonly string[] | undefined;
  /** The port for clients, which tells a further node from a second start of the same one. */
  readonly port?: number | undefined;
}

/** The files in `config/` keep their data in this folder, under the names that they had in /tmp up to release 0.9.1. */
const shippedFolder = 'naru-data/';

interface Start {
  readonly path: string;
  readonly pid: number;
  readonly port: number;
}

/** A data path that the user has not chosen. The user's state directory records where it led at the last start. */
export class DefaultPath {
  readonly #data: DataPath;
  readonly #id: number | undefined;
  readonly #formerFolder: string;

  private constructor(data: DataPath, id: number | undefined, formerFolder: string) {
    this.#data = data;
    this.#id = id;
    this.#formerFolder = formerFolder;
  }

  /** Undefined if the user has chosen the path. */
  static of(data: DataPath | undefined, id: number | undefined, formerFolder = '/tmp'): DefaultPath | undefined {
    const isDefault = data !== undefined && (!data.isGiven || data.path.startsWith(shippedFolder));
    return isDefault ? new DefaultPath(data, id, formerFolder) : undefined;
  }

  /** Throws a `ConfigError` if the path has no data, but the path of the previous start still has. Changes nothing. */
  check(): void {
    const { setting, path } = this.#data;
    if (this.#hasData(path)) return;
    const previous = this.#previousPath() ?? this.#formerPath();
    if (previous === undefined) return;
    const here = resolve(path);
    throw new ConfigError(
      setting,
      `${here} has no data, but the previous start used ${previous}: to keep the data, move it here or set ` +
        `${setting}=${previous}; to start without it, set ${setting}=${here}`,
    );
  }

  /** Without a writable home directory, the node runs unprotected rather than not at all. */
  remember(port: number): void {
    const start: Start = { path: resolve(this.#data.path), pid: process.pid, port };
    try {
      const file = this.#file;
      mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
      writeFileSync(`${file}.${process.pid}`, JSON.stringify(start), { flush: true });
      renameSync(`${file}.${process.pid}`, file);
    } catch {}
  }

  get #file(): string {
    const state = process.env.XDG_STATE_HOME || join(homedir(), '.local/state');
    return join(state, 'naru', `${encodeURIComponent(this.#data.path)}-${this.#id ?? 0}.json`);
  }

  #previousPath(): string | undefined {
    try {
      const { path, pid, port } = JSON.parse(readFileSync(this.#file, 'utf8')) as Start;
      const isAnotherNode = (this.#data.port ?? port) !== port && isRunning(pid);
      return this.#hasData(path) && !isAnotherNode ? path : undefined;
    } catch {
      return undefined;
    }
  }

  #formerPath(): string | undefined {
    const { path, isGiven, markers } = this.#data;
    const former = join(this.#formerFolder, path.slice(shippedFolder.length));
    if (!isGiven || !this.#hasData(former) || statSync(former).uid !== process.getuid?.()) return undefined;
    // Apache Kafka and ZooKeeper use the same directories, but write no such log.
    return markers === undefined || existsSync(join(former, 'node.log')) ? former : undefined;
  }

  #hasData(path: string): boolean {
    return (this.#data.markers ?? ['']).some((name) => existsSync(join(path, name)));
  }
}

function isRunning(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}
