import { randomUUID } from 'node:crypto';
import type { Awaitable } from '../../api/connector.ts';
import { ConnectError } from '../../api/errors.ts';
import type { Store } from './store.ts';

/** The content of a commit file. */
export interface Commit {
  /** Distinguishes the attempts to write the commit with one sequence number. */
  readonly id: string;
  /** The next offset to read, or null after the offsets were reset. */
  readonly offset: string | null;
  /** The topic that the offset belongs to. Releases before 0.4 did not store it. */
  readonly topicId?: string | undefined;
  /** Set for JSON files that have dates and decimals in their readable form. */
  readonly isReadable?: true | undefined;
  /** The final paths of the staged files. */
  readonly paths: readonly string[];
}

export interface FinishedFile {
  readonly path: string;
  content(): Awaitable<Uint8Array>;
}

const numbered = (sequence: number): string => String(sequence).padStart(16, '0');
const commitName = (sequence: number): string => `${numbered(sequence)}.commit`;
/** Sorts after the commit, so a listing of several pages that shows a commit also shows its staged files. */
const stagedName = (sequence: number, id: string, index: number): string =>
  `${numbered(sequence)}.staged.${id}.${index}`;

/**
 * Commits files together with the offset of one partition. Files are first staged in the journal's directory. Creating
 * the commit file with the next sequence number is the commit point, which only one task can pass. A task that finds a
 * commit then publishes its files. Exactly-once delivery therefore does not depend on where files are rolled.
 */
export class Journal {
  readonly #store: Store;
  readonly #directory: string;
  #sequence = 0;
  #last: Commit | undefined;

  constructor(store: Store, directory: string) {
    this.#store = store;
    this.#directory = directory;
  }

  get hasCommits(): boolean {
    return this.#sequence > 0;
  }

  /** Whether the files since the last reset may have dates and decimals as bare numbers and bytes. */
  get mayHaveRawValues(): boolean {
    return Boolean(this.#last?.offset) && !this.#last?.isReadable;
  }

  /** Completes the last commit, and returns its offset. It must be called first. */
  async recover(): Promise<{ offset: bigint; topicId: string | undefined } | undefined> {
    const { sequence, commit } = await this.#completeLatest();
    this.#sequence = sequence;
    this.#last = commit;
    return commit?.offset ? { offset: BigInt(commit.offset), topicId: commit.topicId } : undefined;
  }

  /** Whether a file of the last commit is still in its place. */
  async hasFiles(): Promise<boolean> {
    for (const path of this.#last?.paths ?? []) {
      const end = path.lastIndexOf('/');
      if ((await this.#store.list(path.slice(0, end))).includes(path.slice(end + 1))) return true;
    }
    return false;
  }

  /** Uploads files without making them visible. */
  async stage(files: readonly FinishedFile[], offset: bigint | null, topicId?: string): Promise<Commit> {
    // With a new id for each attempt, a request that timed out cannot later damage a committed file.
    const id = randomUUID();
    for (const [index, file] of files.entries()) {
      await this.#store.write(this.#pathOf(stagedName(this.#sequence + 1, id, index)), await file.content());
    }
    return { id, offset: offset?.toString() ?? null, topicId, paths: files.map(({ path }) => path) };
  }

  /** Commits and publishes staged files. After a `RetriableError`, it must be repeated with the same argument. */
  async commit(staged: Commit): Promise<void> {
    await this.#store.writeIfAbsent(this.#pathOf(commitName(this.#sequence + 1)), Buffer.from(JSON.stringify(staged)));
    // A successful write proves nothing, because the name is free again once a later commit exists.
    const { commit } = await this.#completeLatest();
    if (commit?.id !== staged.id) {
      throw new ConnectError(`another task has committed to ${this.#directory}; a restart continues from its offset`);
    }
    this.#sequence++;
    this.#last = commit;
  }

  async #completeLatest(): Promise<{ sequence: number; commit?: Commit }> {
    const names = await this.#store.list(this.#directory);
    const latest = names.findLast((name) => /^\d{16}\.commit$/.test(name));
    if (latest === undefined) return { sequence: 0 };
    const sequence = Number.parseInt(latest, 10);
    const commit = parseCommit(await this.#store.read(this.#pathOf(latest)), this.#pathOf(latest));
    for (const [index, path] of commit.paths.entries()) {
      const staged = stagedName(sequence, commit.id, index);
      if (names.includes(staged)) await this.#store.publish(this.#pathOf(staged), path);
    }
    // Files with a higher number stay, because another task may be about to commit them.
    for (const name of names) {
      if (name !== latest && Number.parseInt(name, 10) <= sequence) await this.#store.delete(this.#pathOf(name));
    }
    return { sequence, commit };
  }

  #pathOf(name: string): string {
    return `${this.#directory}/${name}`;
  }
}

function parseCommit(text: string, path: string): Commit {
  try {
    const { id, offset, topicId, isReadable, paths } = JSON.parse(text) as Commit;
    const hasOffset = offset === null || /^\d{1,19}$/.test(offset);
    if (typeof id === 'string' && hasOffset && paths.every((one) => typeof one === 'string')) {
      return { id, offset, topicId, isReadable, paths };
    }
  } catch {
    // Text that is not JSON gets the same error as JSON of another shape.
  }
  throw new ConnectError(`${path} is damaged: restore it, or delete it to continue from the consumer group's offset`);
}
