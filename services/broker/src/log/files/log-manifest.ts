import type { Logger } from '@naru/observability';
import type { Disk } from '@naru/runtime';
import { GroupCommit } from '../group-commit.ts';
import { decodeCheckedJson, encodeCheckedJson } from './checked-json.ts';
import { readIfExists } from './checkpoint-file.ts';
import { type DirectoryIdentity, readIdentity, readIntactIdentity } from './directory-identity.ts';

export const logManifestFile = 'log-manifest';

/** Copies of those marker files of a log whose loss could not be detected otherwise. */
export interface ManifestEntry {
  /** Undefined only for a missing log whose topic id is not known. */
  readonly topicId?: string | undefined;
  /** See `AbortMark`. Undefined if no transaction was aborted in the log. */
  readonly firstAbort?: number | undefined;
  /** See `CompactionMark`. Undefined if the log was never compacted. */
  readonly removedBelow?: number | undefined;
}

interface Content {
  readonly version: 1;
  readonly owner: DirectoryIdentity;
  readonly start: number;
  /** See `FileProofs`. A release that keeps no proofs omits this field when it writes the manifest. */
  readonly hasProofs?: boolean | undefined;
  /** Omitted by releases before 0.8.0, which may acknowledge batches before the proof of their segment is durable. */
  readonly syncsProofs?: boolean | undefined;
  readonly logs: readonly (readonly [name: string, entry: ManifestEntry])[];
}

/**
 * Lists the logs that a data directory should contain. The loss of a file can only be detected from elsewhere, so the
 * manifest is stored outside the partition directories, and each can be rebuilt from the other (row 68).
 *
 * The manifest can be out of date, because earlier releases do not maintain it and the file can be replaced by an older
 * version. For that reason it never causes a deletion, and every value in it is safe to use when stale.
 */
export class LogManifest {
  /** The content of the file when the directory was opened, or undefined if the file was missing or corrupt. */
  readonly found: Pick<Content, 'owner' | 'start'> | undefined;
  /** The number of times that the directory has been opened, including this time. */
  readonly start: number;
  /**
   * True once the proofs of all adopted files are durable. Until then, each start adopts the files again. It is
   * undefined if a release without proofs has used the directory, and false if the proofs that exist are valid.
   */
  hasProofs: boolean | undefined;
  /** True once the segments that an earlier release has left without a proof have one. */
  syncsProofs: boolean | undefined;
  readonly #entries: Map<string, ManifestEntry>;
  readonly #writes: GroupCommit;
  #owner: DirectoryIdentity | undefined;
  #isDirty = true;

  private constructor(disk: Disk, path: string, content: Content | undefined) {
    this.found = content && { owner: content.owner, start: content.start };
    this.start = (content?.start ?? 0) + 1;
    // The loss of the manifest is no evidence of an earlier release, and must not disable the checks of other files.
    this.hasProofs = content === undefined ? false : content.hasProofs;
    this.syncsProofs = content?.syncsProofs;
    this.#entries = new Map(content?.logs);
    this.#writes = new GroupCommit(() => this.#write(disk, path));
  }

  static async read(disk: Disk, directory: string, logger: Logger): Promise<LogManifest> {
    const file = `${directory}/${logManifestFile}`;
    const bytes = await readIfExists(disk, file);
    const content = bytes && decodeCheckedJson<Content>(bytes, 1);
    if (bytes !== undefined && content === undefined) logger.warn({ file }, 'log manifest is corrupt; rebuilding it');
    return new LogManifest(disk, file, content);
  }

  /** Keyed by the name of the partition directory. */
  get entries(): ReadonlyMap<string, ManifestEntry> {
    return this.#entries;
  }

  get isDirty(): boolean {
    return this.#isDirty;
  }

  /** Must be called before the first write. The entries of another directory are discarded. */
  setOwner(owner: DirectoryIdentity): void {
    if (this.found?.owner.directoryId !== owner.directoryId) this.#entries.clear();
    this.#owner = owner;
  }

  set(name: string, entry: ManifestEntry): void {
    const known = this.#entries.get(name);
    const isSame =
      known !== undefined &&
      known.topicId === entry.topicId &&
      known.firstAbort === entry.firstAbort &&
      known.removedBelow === entry.removedBelow;
    if (isSame) return;
    this.#entries.set(name, entry);
    this.#isDirty = true;
  }

  delete(name: string): void {
    if (this.#entries.delete(name)) this.#isDirty = true;
  }

  /**
   * Writes the file if it has changed; durable when it resolves. Concurrent calls share a write, so a topic with
   * thousands of partitions costs few syncs. Throws `DiskError`.
   */
  save(): Promise<void> {
    return this.#writes.flush();
  }

  async #write(disk: Disk, path: string): Promise<void> {
    const owner = this.#owner;
    if (!this.#isDirty || owner === undefined) return;
    this.#isDirty = false;
    const content: Content = {
      version: 1,
      owner,
      start: this.start,
      hasProofs: this.hasProofs,
      syncsProofs: this.syncsProofs,
      logs: [...this.#entries],
    };
    try {
      await disk.replaceFile(path, encodeCheckedJson(content));
    } catch (error) {
      this.#isDirty = true;
      throw error;
    }
  }
}

/**
 * The cluster id in `meta.properties`, unless the manifest shows that the file may be corrupt. Undefined also for a new
 * directory. Throws `StorageError` `foreign-directory`.
 */
export async function storedClusterId(disk: Disk, directory: string, logger: Logger): Promise<string | undefined> {
  const copy = (await LogManifest.read(disk, directory, logger)).found?.owner.clusterId;
  if (copy === undefined) return (await readIntactIdentity(disk, directory))?.clusterId;
  // A flipped bit can even make the file look as if Apache Kafka had written it.
  const identity = await readIdentity(disk, directory).catch(() => undefined);
  return identity?.clusterId === copy ? copy : undefined;
}
