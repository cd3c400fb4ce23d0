import { assert } from '@naru/runtime';
import type { LogManifest, ManifestEntry } from './files/log-manifest.ts';
import { classifyName, type PartitionName, partitionDirectoryName } from './files/partition-directory.ts';
import type { PartitionLog } from './partition-log.ts';
import { ignoreFullDisk } from './shortage.ts';
import type { LogIdentity } from './state/facts.ts';

/** A log whose partition directory has disappeared from its data directory. */
export interface MissingLog extends PartitionName {
  /** Undefined when only the name is known. */
  readonly topicId: string | undefined;
}

/**
 * Compares the logs of a data directory with its manifest, and keeps the manifest up to date. A missing log stays in
 * the manifest until a damaged, empty log has replaced it or the metadata shows that this broker does not need it.
 */
export class ExpectedLogs {
  readonly #manifest: LogManifest;
  readonly #missing = new Map<string, MissingLog>();
  /** The entries that the file may still have, because the disk was full when they were removed. */
  readonly #removed = new Set<string>();

  constructor(manifest: LogManifest) {
    this.#manifest = manifest;
  }

  /** Keyed by the name of the partition directory. */
  get missing(): ReadonlyMap<string, MissingLog> {
    return this.#missing;
  }

  /** False if a full disk may have prevented a missing log from being recorded. */
  get areMissingSaved(): boolean {
    return this.#missing.size === 0 || !this.#manifest.isDirty;
  }

  /** Records a log that was lost with another data directory. Durable when it resolves, unless the disk is full. */
  addMissing({ topic, partition, topicId }: MissingLog): Promise<void> {
    const name = nameOf({ topic, partition });
    this.#missing.set(name, { topic, partition, topicId });
    this.#manifest.set(name, { topicId });
    return ignoreFullDisk(this.#manifest.save());
  }

  entryOf(name: string): ManifestEntry | undefined {
    return this.#manifest.entries.get(name);
  }

  /** Undefined if the entry belongs to another topic with the same name. */
  entryFor(log: LogIdentity): ManifestEntry | undefined {
    const entry = this.entryOf(nameOf(log));
    return (entry?.topicId ?? log.topicId) === log.topicId ? entry : undefined;
  }

  /**
   * Called once, after the logs have been opened. `otherNames` are the logs of which startup has found other traces.
   * They matter if the manifest itself was lost or is out of date.
   */
  async compare(logs: Iterable<PartitionLog>, otherNames: Iterable<string>): Promise<void> {
    const opened = new Map([...logs].map((log) => [nameOf(log), log]));
    for (const name of otherNames) {
      if (!opened.has(name) && this.entryOf(name) === undefined) this.#manifest.set(name, {});
    }
    for (const [name, { topicId }] of this.#manifest.entries) {
      const log = opened.get(name);
      if (log !== undefined && (topicId ?? log.topicId) === log.topicId) continue;
      const kind = classifyName(name);
      assert(kind.kind === 'partition', `${name} names a partition`);
      this.#missing.set(name, { topic: kind.topic, partition: kind.partition, topicId });
    }
    await this.update(opened.values());
  }

  /** Called when the metadata assigns this log to the broker. Durable when it resolves, unless the disk is full. */
  confirm(log: PartitionLog): Promise<void> {
    this.#missing.delete(nameOf(log));
    return this.update([log]);
  }

  /** Durable when it resolves, unless the disk is full. A damaged log keeps its entry, which may be the evidence. */
  update(logs: Iterable<PartitionLog>): Promise<void> {
    for (const log of logs) {
      const name = nameOf(log);
      if (this.#missing.has(name)) continue;
      const known = log.facts.damage && this.entryFor(log);
      const entry = known ?? { ...log.manifestEntry, startOffset: log.facts.startOffset };
      this.#manifest.set(name, { ...entry, topicId: log.topicId });
    }
    return ignoreFullDisk(this.#manifest.save());
  }

  /** Called before a directory is removed deliberately, and for a missing log that is no longer needed. */
  remove(name: string): Promise<void> {
    this.#missing.delete(name);
    this.#manifest.delete(name);
    this.#removed.add(name);
    return ignoreFullDisk(this.confirmRemoval(name));
  }

  /** Called before a log is created, which its predecessor's entry would make look outdated. Throws `DiskError`. */
  async confirmRemoval(name: string): Promise<void> {
    if (!this.#removed.has(name)) return;
    await this.#manifest.save();
    this.#removed.delete(name);
  }
}

function nameOf({ topic, partition }: PartitionName): string {
  return partitionDirectoryName(topic, partition);
}
