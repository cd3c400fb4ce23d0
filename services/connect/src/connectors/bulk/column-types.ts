import { ConnectError } from '../../api/errors.ts';
import type { Store } from './store.ts';

/** The topic of a directory of files, the path of a column, and its type. */
type Entry = readonly [topic: string, path: string, type: string];
type Columns = ReadonlyMap<string, string>;

/** The type of this column says how the numbers of a consumed topic get their types. No field has such a path. */
const ruleColumn = '\0numbers';
/** The type of a struct without fields, which Parquet stores as text. */
export const emptyStruct = 'empty struct';
/** Another task may still be reading one of so many earlier versions. */
const versionsKept = 20;

/** Release 0.9 spread the entries over files with hexadecimal names. These are read until a first version exists. */
const nameOf = (version: number): string => `v${String(version).padStart(16, '0')}.json`;

/**
 * The types that the columns of a connector's files have. Each version is a file with all entries, and only one task
 * can create the next. Of two tasks that choose different types at the same time, one therefore has to choose again.
 */
export class ColumnTypes {
  /** Grows when the types change. */
  version = 0;
  readonly #store: Store;
  readonly #directory: string;
  #entries: readonly Entry[] = [];
  #types = new Map<string, string[]>();

  constructor(store: Store, directory: string) {
    this.#store = store;
    this.#directory = directory;
  }

  /** `used` are the topics that had commits before the call. A new pipeline stores its rule before its first commit. */
  async open(used: readonly string[]): Promise<void> {
    await this.#load();
    const rules = (): Entry[] =>
      used.filter((topic) => this.of(topic, ruleColumn).length === 0).map((topic) => [topic, ruleColumn, 'value']);
    while (rules().length > 0)
      await this.#replace([...this.#entries, ...new Map(rules().map((one) => [one[0], one])).values()]);
  }

  /** Whether a topic's files began when only the value of a number decided its type, so that 20.00 was an integer. */
  ignoresPoints(topic: string): boolean {
    return this.of(topic, ruleColumn).includes('value');
  }

  of(topic: string, path: string): readonly string[] {
    return this.#types.get(`${topic}\0${path}`) ?? [];
  }

  /** Returns the names of the fields of a struct. */
  fieldsOf(topic: string, path: string): string[] {
    return this.#below(topic, path).filter((name) => !/\.|\[\]$/.test(name));
  }

  has(origin: string, topic: string, columns: Columns): boolean {
    return this.#missing(origin, topic, columns).length === 0;
  }

  /**
   * Stores the columns of a file with records of the topic `origin`, which must precede its commit. Returns false if
   * another task has stored types first.
   */
  async add(origin: string, topic: string, columns: Columns): Promise<boolean> {
    const missing = this.#missing(origin, topic, columns);
    if (missing.length > 0) await this.#replace([...this.#entries, ...missing]);
    return this.has(origin, topic, columns);
  }

  async forget(topic: string): Promise<void> {
    await this.#load();
    const isKept = ([own, path]: Entry): boolean => own !== topic || path === ruleColumn;
    while (!this.#entries.every(isKept)) await this.#replace(this.#entries.filter(isKept));
  }

  /** Returns the paths inside of a struct, relative to it. */
  #below(topic: string, path: string): string[] {
    const prefix = path && `${path}.`;
    const paths = this.#entries.filter(([own, one]) => own === topic && one.startsWith(prefix)).map(([, one]) => one);
    return paths.filter((one) => one !== path && one !== ruleColumn).map((one) => one.slice(prefix.length));
  }

  #missing(origin: string, topic: string, columns: Columns): Entry[] {
    const entries = Array.from(columns, ([path, type]): Entry => [topic, path, type]);
    if (!this.ignoresPoints(origin)) entries.push([origin, ruleColumn, 'text']);
    return entries.filter(([own, path, type]) => !this.of(own, path).includes(type));
  }

  /** Has no effect if another task has stored the next version. */
  async #replace(entries: readonly Entry[]): Promise<void> {
    const next = this.version + 1;
    await this.#store.writeIfAbsent(`${this.#directory}/${nameOf(next)}`, Buffer.from(JSON.stringify(entries)));
    await this.#load();
    if (next > versionsKept) await this.#store.delete(`${this.#directory}/${nameOf(next - versionsKept)}`);
  }

  async #load(): Promise<void> {
    const names = (await this.#store.list(this.#directory)).filter((name) => name.endsWith('.json'));
    const latest = names.findLast((name) => /^v\d{16}\.json$/.test(name));
    const read: Entry[][] = [];
    for (const name of latest ? [latest] : names) read.push(await this.#read(`${this.#directory}/${name}`));
    this.version = latest ? Number.parseInt(latest.slice(1), 10) : 0;
    this.#entries = read.flat();
    this.#types = new Map();
    for (const [topic, path, stored] of this.#entries) {
      // Release 0.9 stored one type for all structs.
      const type = stored === 'struct' && this.#below(topic, path).length === 0 ? emptyStruct : stored;
      this.#types.set(`${topic}\0${path}`, [...new Set([...this.of(topic, path), type])]);
    }
  }

  async #read(path: string): Promise<Entry[]> {
    const text = await this.#store.read(path);
    try {
      const entries: unknown[][] = JSON.parse(text);
      if (entries.every((one) => one.length === 3 && one.every((part) => typeof part === 'string')))
        return entries as unknown as Entry[];
    } catch {
      // Text that is not JSON gets the same error as JSON of another shape.
    }
    throw new ConnectError(`${path} is damaged: restore it, or delete it to forget the column types that it has`);
  }
}
