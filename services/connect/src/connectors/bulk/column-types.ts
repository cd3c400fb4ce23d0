import { createHash } from 'node:crypto';
import type { TaskContext } from '../../api/connector.ts';
import type { Store } from './store.ts';

/** The topic of a directory of files, the path of a column, and its type. */
type Entry = readonly [topic: string, path: string, type: string];

/** Transforms can create topics without end, and records can create columns. Further ones are not tracked. */
const [filesMax, entriesMax] = [1_000, 50_000];
/** The type of this column says how the numbers of a consumed topic get their types. No field has such a path. */
const ruleColumn = '\0numbers';

/**
 * The types that the columns of a connector's files have had. Each task adds files with the types that it writes first,
 * and never changes one, so tasks need no lock. The commits of records do not depend on these files.
 */
export class ColumnTypes {
  readonly #store: Store;
  readonly #directory: string;
  readonly #context: Pick<TaskContext<unknown>, 'warnings'>;
  readonly #types = new Map<string, Set<string>>();
  readonly #files = new Set<string>();
  #unsaved: Entry[] = [];

  constructor(store: Store, directory: string, context: Pick<TaskContext<unknown>, 'warnings'>) {
    this.#store = store;
    this.#directory = directory;
    this.#context = context;
  }

  /** `used` are the topics that had commits before the call. A new pipeline stores its rule before its first commit. */
  async open(used: readonly string[]): Promise<void> {
    await this.#load();
    for (const topic of used) if (this.of(topic, ruleColumn).size === 0) this.#add([topic, ruleColumn, 'value'], true);
    await this.save();
  }

  /** Whether a topic's files began when only the value of a number decided its type, so that 20.00 was an integer. */
  ignoresPoints(topic: string): boolean {
    return this.of(topic, ruleColumn).has('value');
  }

  of(topic: string, path: string): ReadonlySet<string> {
    return this.#types.get(`${topic}\0${path}`) ?? new Set();
  }

  /** Notes the columns of a file with records of the topic `origin`. */
  note(origin: string, topic: string, columns: Iterable<readonly [path: string, type: string]>): void {
    if (!this.ignoresPoints(origin)) this.#add([origin, ruleColumn, 'text'], true);
    for (const [path, type] of columns) this.#add([topic, path, type], true);
  }

  /** Stores the noted types, and reports the columns that have several. It must precede the commit of their files. */
  async save(): Promise<void> {
    const entries = this.#unsaved;
    if (entries.length === 0) return;
    const text = JSON.stringify(entries);
    const name = `${createHash('sha256').update(text).digest('hex').slice(0, 32)}.json`;
    if (this.#files.size < filesMax) {
      await this.#store.writeIfAbsent(`${this.#directory}/${name}`, Buffer.from(text));
      // Of two tasks that write different types at the same time, at least one finds the other's file.
      await this.#load();
    }
    this.#unsaved = [];
    for (const [topic, path] of entries) this.#check(topic, path);
  }

  async #load(): Promise<void> {
    for (const name of await this.#store.list(this.#directory)) {
      if (this.#files.has(name) || !name.endsWith('.json')) continue;
      const entries = entriesIn(await this.#store.read(`${this.#directory}/${name}`));
      for (const entry of entries) this.#add(entry, false);
      // The task that has written the file may have crashed before it reported the change.
      for (const [topic, path] of entries) this.#check(topic, path);
      this.#files.add(name);
    }
  }

  #add(entry: Entry, isOwn: boolean): void {
    const [topic, path, type] = entry;
    const types = this.#types.get(`${topic}\0${path}`) ?? new Set<string>();
    if (types.has(type) || (types.size === 0 && path !== ruleColumn && this.#types.size >= entriesMax)) return;
    this.#types.set(`${topic}\0${path}`, types.add(type));
    if (isOwn) this.#unsaved.push(entry);
  }

  #check(topic: string, path: string): void {
    const types = this.of(topic, path);
    if (types.size < 2 || path === ruleColumn) return;
    const text = 'Read the files with a merged schema, such as union_by_name in DuckDB, or rewrite the earlier ones.';
    this.#context.warnings?.reportGap({
      id: 'column-type',
      message: 'a column has different types in different files, so a query over all of them can be wrong or fail',
      place: `${path || 'value'} of ${topic} (${[...types].sort().join(', ')})`,
      steps: [{ kind: 'manual', text }],
    });
  }
}

/** A damaged file must not stop the sink. Its types are noted again when they occur. */
function entriesIn(text: string): Entry[] {
  try {
    const isEntry = (one: unknown[]): boolean => one.length === 3 && one.every((part) => typeof part === 'string');
    return JSON.parse(text).filter(isEntry);
  } catch {
    return [];
  }
}
