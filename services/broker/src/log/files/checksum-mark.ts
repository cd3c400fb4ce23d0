import { crc32c } from '@naru/record';
import { type Disk, isDiskError } from '@naru/runtime';
import { MarkerFiles } from './marker-files.ts';

export const checksumSuffix = '.epochcrc';
/**
 * Releases before 0.7.0 do not know `EpochMarks`, and would reject an acknowledged batch whose epoch a verified
 * checkpoint lacks. They take a name with this infix for a mismatch, and then believe the batches.
 */
const infix = '.v2';

/**
 * An empty marker file, specific to Naru, whose name is the CRC-32C of the leader epoch checkpoint, whose format
 * has no field for a checksum. A match shows that the checkpoint is neither corrupt nor an older copy. A mismatch
 * proves nothing, because a crash or an earlier release can change one of the two files without the other.
 */
export class ChecksumMark extends MarkerFiles {
  #names: readonly string[];

  constructor(names: readonly string[], disk: Disk, directory: string) {
    super(disk, directory);
    this.#names = names.filter((name) => name.endsWith(checksumSuffix));
  }

  /** Whether a release before 0.7.0 could verify the checkpoint. */
  get hasEarlierName(): boolean {
    return this.#names.some((name) => !name.includes(infix));
  }

  matches(content: Uint8Array): boolean {
    return this.#names.length === 1 && this.#names[0]?.replace(infix, '') === checksumOf(content) + checksumSuffix;
  }

  /** Durable after the next sync of the directory. Throws `DiskError`. */
  async set(content: Uint8Array): Promise<void> {
    if (this.matches(content) && !this.hasEarlierName) return;
    const name = checksumOf(content) + infix + checksumSuffix;
    const [former, ...others] = this.#names;
    await this.removeAll(others);
    if (former === undefined || !(await this.#rename(former, name))) await this.create(name);
    this.#names = [name];
  }

  /** Returns false if the marker file has disappeared. */
  async #rename(from: string, to: string): Promise<boolean> {
    try {
      if (from !== to) await this.disk.rename(this.pathOf(from), this.pathOf(to));
      return true;
    } catch (error) {
      if (isDiskError(error, 'not-found')) return false;
      throw error;
    }
  }
}

function checksumOf(content: Uint8Array): string {
  return crc32c(content).toString(16).padStart(8, '0');
}
