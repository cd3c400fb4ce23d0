import type { Steps } from '@naru/runtime';
import type { TopicCatalog } from './topic-catalog.ts';
import { isCostly, topicPattern } from './topic-pattern.ts';

/** The names of a catalog's topics, which all patterns share. */
const snapshots = new WeakMap<TopicCatalog, { readonly version: number; readonly names: ReadonlySet<string> }>();

function namesOf(catalog: TopicCatalog): ReadonlySet<string> {
  const { version } = catalog;
  if (snapshots.get(catalog)?.version !== version) snapshots.set(catalog, { version, names: new Set(catalog.names()) });
  return snapshots.get(catalog)!.names;
}

/** The topics that match one pattern. Each topic is tested once, and the compiled pattern is not kept. */
export class PatternMatches {
  readonly source: string;
  readonly isCostly: boolean;
  readonly #catalog: TopicCatalog;
  #tested: ReadonlySet<string> | undefined;
  #topics: readonly string[] | undefined;

  constructor(source: string, catalog: TopicCatalog) {
    this.source = source;
    this.isCostly = isCostly(source);
    this.#catalog = catalog;
  }

  /** The result of the last update, if there was one. */
  get topics(): readonly string[] | undefined {
    return this.#topics;
  }

  get isCurrent(): boolean {
    return this.#tested === namesOf(this.#catalog);
  }

  /** Returns the topics that must be tested, and a function that takes those which match. */
  beginUpdate(): { readonly untested: string[]; readonly finish: (found: readonly string[]) => void } {
    const [names, tested, known = []] = [namesOf(this.#catalog), this.#tested, this.#topics];
    return {
      untested: names === tested ? [] : [...names].filter((name) => !tested?.has(name)),
      finish: (found) => {
        this.#topics = known.filter((name) => names.has(name)).concat(found);
        this.#tested = names;
      },
    };
  }

  /** Leaves a costly pattern to a worker thread. */
  *update(): Steps {
    if (this.isCurrent || this.isCostly) return;
    const { untested, finish } = this.beginUpdate();
    const matches = topicPattern(this.source);
    const found: string[] = [];
    for (const name of untested) {
      yield;
      if (matches?.(name)) found.push(name);
    }
    finish(found);
  }
}
