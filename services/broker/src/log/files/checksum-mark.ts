import { crc32c } from '@naru/record';
import { type Disk, isDiskError } from '@naru/runtime';
import { MarkerFiles } from './marker-files.ts';

/**
 * An empty marker file, specific to Naru, whose name is the CRC-32C of another file. It protects Kafka formats that
 * have no field for a checksum. A match shows that the other file is neither corrupt nor out of date. A mismatch proves
 * nothing, because a crash or an earlier release can change one of the two files without the other.
 */
export class ChecksumMark extends MarkerFiles {
  readonly #suffix: string;
  #names: readonly string[];

  constructor(names: readonly string[], disk: Disk, directory: string, suffix: string) {
    super(disk, directory);
    this.#suffix = suffix;
    this.#names = names.filter((name) => name.endsWith(suffix));
  }

  matches(content: Uint8Array): boolean {
    return this.#names.length === 1 && this.#names[0] === this.#nameOf(content);
  }

  /** Durable after the next sync of the directory. Throws `DiskError`. */
  async set(content: Uint8Array): Promise<void> {
    if (this.matches(content)) return;
    const name = this.#nameOf(content);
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

  #nameOf(content: Uint8Array): string {
    return `${crc32c(content).toString(16).padStart(8, '0')}${this.#suffix}`;
  }
}
