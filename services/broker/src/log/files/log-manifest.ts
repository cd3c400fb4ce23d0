import type { Logger } from '@naru/observability';
import type { Disk } from '@naru/runtime';
import { readEarlierManifest, refusalFields } from '../earlier/earlier-manifest.ts';
import { GroupCommit } from '../group-commit.ts';
import { decodeCheckedJson, encodeCheckedJson } from './checked-json.ts';
import { readIfExists } from './checkpoint-file.ts';
import { type DirectoryIdentity, readIdentity, readIntactIdentity } from './directory-identity.ts';

export const logManifestFile = 'log-manifest';

export interface ManifestEntry {
  /** Undefined only for a missing log whose topic id is not known. */
  readonly topicId?: string | undefined;
  /** The state of the log was durable up to this record, so a state that ends earlier is outdated. */
  readonly sequence?: number;
  /** Keeps the salvage of a log without its state from using an offset twice. */
  readonly recoveryPoint?: number;
  /** Keeps a rebuilt state from serving deleted records again. */
  readonly startOffset?: number;
}

interface Content {
  readonly version: 1;
  readonly format: 4;
  readonly owner: DirectoryIdentity;
  readonly start: number;
  readonly entries: readonly (readonly [name: string, entry: ManifestEntry])[];
}

/**
 * Lists the logs that a data directory should contain. The loss of a file can only be detected from elsewhere, so the
 * manifest is stored outside the partition directories (row 68). It can only add to the damage that recovery finds. No
 * log depends on it, and it never causes a deletion, so a lost or outdated manifest is safe.
 */
export class LogManifest {
  /** The content of the file when the directory was opened, or undefined if the file was missing or corrupt. */
  readonly found: Pick<Content, 'owner' | 'start'> | undefined;
  /** The number of times that the directory has been opened, including this time. */
  readonly start: number;
  readonly #entries: Map<string, ManifestEntry>;
  readonly #writes: GroupCommit;
  #owner: DirectoryIdentity | undefined;
  #isDirty = true;

  private constructor(disk: Disk, directory: string, content: Omit<Content, 'version' | 'format'> | undefined) {
    this.found = content && { owner: content.owner, start: content.start };
    this.start = (content?.start ?? 0) + 1;
    this.#entries = new Map(content?.entries);
    this.#writes = new GroupCommit(() => this.#write(disk, directory));
  }

  static async read(disk: Disk, directory: string, logger: Logger): Promise<LogManifest> {
    const file = `${directory}/${logManifestFile}`;
    const bytes = await readIfExists(disk, file);
    const stored = bytes && decodeCheckedJson<Content>(bytes, 1);
    const earlier = stored?.format === 4 ? undefined : await readEarlierManifest(disk, directory);
    const content = earlier === undefined ? stored : { ...earlier, entries: earlier.logs };
    if (bytes !== undefined && content === undefined) logger.warn({ file }, 'log manifest is corrupt; rebuilding it');
    return new LogManifest(disk, directory, content);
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
      known.sequence === entry.sequence &&
      known.startOffset === entry.startOffset &&
      known.recoveryPoint === entry.recoveryPoint;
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

  async #write(disk: Disk, directory: string): Promise<void> {
    const owner = this.#owner;
    if (!this.#isDirty || owner === undefined) return;
    this.#isDirty = false;
    const content: Content = { ...refusalFields, format: 4, owner, start: this.start, entries: [...this.#entries] };
    try {
      await disk.replaceFile(`${directory}/${logManifestFile}`, encodeCheckedJson(content));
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
