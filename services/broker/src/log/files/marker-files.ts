import type { Disk } from '@naru/runtime';

/**
 * Empty files of one directory that store facts in their names. Unless a method's name says otherwise, its change is
 * durable only after the next sync of the directory. The methods throw `DiskError`.
 */
export abstract class MarkerFiles {
  protected readonly disk: Disk;
  protected readonly directory: string;

  constructor(disk: Disk, directory: string) {
    this.disk = disk;
    this.directory = directory;
  }

  protected pathOf(name: string): string {
    return `${this.directory}/${name}`;
  }

  protected async create(name: string): Promise<void> {
    await (await this.disk.open(this.pathOf(name), { create: true })).close();
  }

  protected createDurably(name: string): Promise<void> {
    return this.disk.replaceFile(this.pathOf(name), new Uint8Array(0));
  }

  protected async removeAll(names: readonly string[]): Promise<void> {
    for (const name of names) await this.disk.remove(this.pathOf(name));
  }

  protected async removeDurably(names: readonly string[]): Promise<void> {
    await this.removeAll(names);
    if (names.length > 0) await this.disk.syncDirectory(this.directory);
  }
}

/** The offset in a file name with this suffix; undefined for other names. */
export function offsetBefore(suffix: string, fileName: string): number | undefined {
  const digits = fileName.slice(0, -suffix.length);
  if (!fileName.endsWith(suffix) || !/^\d{20}$/.test(digits)) return undefined;
  const offset = Number(digits);
  return Number.isSafeInteger(offset) ? offset : undefined;
}
