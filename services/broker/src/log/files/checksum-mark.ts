import { crc32c } from '@naru/record';
import { type Disk, isDiskError } from '@naru/runtime';

/**
 * An empty marker file, specific to Naru, whose name is the CRC-32C of another file. It protects Kafka formats that
 * have no field for a checksum. A match shows that the other file is neither corrupt nor out of date. A mismatch proves
 * nothing, because a crash or an earlier release can change one of the two files without the other.
 */
export class ChecksumMark {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #suffix: string;
  #names: readonly string[];

  private constructor(disk: Disk, directory: string, suffix: string, names: readonly string[]) {
    this.#disk = disk;
    this.#directory = directory;
    this.#suffix = suffix;
    this.#names = names;
  }

  static among(all: readonly string[], disk: Disk, directory: string, suffix: string): ChecksumMark {
    const names = all.filter((name) => name.endsWith(suffix));
    return new ChecksumMark(disk, directory, suffix, names);
  }

  matches(content: Uint8Array): boolean {
    return this.#names.length === 1 && this.#names[0] === this.#nameOf(content);
  }

  /** Durable after the next sync of the directory. Throws `DiskError`. */
  async set(content: Uint8Array): Promise<void> {
    if (this.matches(content)) return;
    const name = this.#nameOf(content);
    const [former, ...others] = this.#names;
    for (const other of others) await this.#disk.remove(`${this.#directory}/${other}`);
    if (former === undefined || !(await this.#rename(former, name))) {
      await (await this.#disk.open(`${this.#directory}/${name}`, { create: true })).close();
    }
    this.#names = [name];
  }

  /** Returns false if the marker file has disappeared. */
  async #rename(from: string, to: string): Promise<boolean> {
    try {
      if (from !== to) await this.#disk.rename(`${this.#directory}/${from}`, `${this.#directory}/${to}`);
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
