import { PackedMap } from '@naru/runtime';
import type { BackupStore } from '../backup-core/backup-store.ts';
import { partitionsFolder } from '../backup-core/keys.ts';

/** A listing may have the keys of this many steps. A longer one would delay the discovery of a loss too much. */
const listedStepsMax = 12;
const keysPerStepMin = 64;
/** Bounds the memory to about two megabytes. */
const keysMax = 10_000;
/** After a listing that was too long. */
const retrySteps = 256;

/**
 * Replaces the search for lost objects while the partitions of the points stay the same. Once a pass has found every
 * object, only those whose entries in a listing change are read again.
 */
export class IdleListing {
  readonly #keysPerStep: number;
  #versions: PackedMap<string> | undefined;
  /** A pass counts only if it follows a listing, and no damage was found since that listing. */
  #progress: 'none' | 'listed' | 'passing' | 'passed' = 'none';
  /** The first step cannot know yet that the backup is idle. */
  #restSteps = 1;

  constructor(partitionsCount: number) {
    this.#keysPerStep = Math.max(keysPerStepMin, partitionsCount / 2);
  }

  get isPassDue(): boolean {
    return this.#progress !== 'passed';
  }

  /** To be called once in each step. Unless `isUrgent`, a listing counts for as many steps as its length requires. */
  async compare(store: BackupStore, isUrgent: boolean, examine: (changed: string[]) => Promise<void>): Promise<void> {
    if (this.#restSteps-- > 0 && !(isUrgent && this.#versions !== undefined)) return;
    const versions = await this.#list(store);
    if (versions === undefined) {
      [this.#versions, this.#progress, this.#restSteps] = [undefined, 'none', retrySteps];
      return;
    }
    const changed: string[] = [];
    for (const key of this.#versions?.keys() ?? [])
      if (versions.get(key) !== this.#versions?.get(key)) changed.push(key);
    // If the step fails before it has recorded its findings, a pass finds them again.
    if (this.#progress === 'none' || changed.length > 0) this.#progress = 'listed';
    await examine(changed);
    [this.#versions, this.#restSteps] = [versions, Math.ceil(versions.size / this.#keysPerStep) - 1];
  }

  /** Notes a step of the pass. */
  passed({ isFirst, isLast, isIntact }: Readonly<Record<'isFirst' | 'isLast' | 'isIntact', boolean>>): void {
    if (!isIntact) this.#progress = 'none';
    if (isFirst && this.#progress === 'listed') this.#progress = 'passing';
    if (isLast && this.#progress === 'passing') this.#progress = 'passed';
  }

  async #list(store: BackupStore): Promise<PackedMap<string> | undefined> {
    const versions = new PackedMap<string>({ pack: String, unpack: String });
    for await (const { key, size, isArchived, version } of store.listSizes(partitionsFolder, '')) {
      versions.set(key, [size, isArchived, version].join());
      if (versions.size > Math.min(keysMax, listedStepsMax * this.#keysPerStep)) return undefined;
    }
    return versions;
  }
}
