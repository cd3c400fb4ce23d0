import { execFileSync, spawnSync } from 'node:child_process';
import {
  appendFileSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  statfsSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const fillerName = 'filler';
const copyAttempts = 20;

const formats = {
  // Rare commits of ext4's own journal keep unsynced data unsynced.
  ext4: { bytesMin: 0, mkfs: ['-b', '4096', '-E', 'lazy_itable_init=0'], mount: 'loop,commit=600' },
  // A mount namespace of another test can keep the image from before a power cut mounted, with the same UUID.
  xfs: { bytesMin: 320 * 1_048_576, mkfs: [], mount: 'loop,nouuid' },
} as const;

export type FileSystem = keyof typeof formats;
export const fileSystems = Object.keys(formats) as readonly FileSystem[];

function execute(program: string, ...argv: string[]): string {
  return execFileSync(program, argv, { encoding: 'utf8', stdio: 'pipe' }).trim();
}

/** A new file system in a temporary file. It cannot be pointed at an existing file system. */
export class DiskImage implements Disposable {
  readonly #directory = realpathSync(mkdtempSync(join(tmpdir(), 'naru-disk-')));
  readonly #file = join(this.#directory, 'image');
  readonly #fileSystem: FileSystem;
  /** The mount point. */
  readonly path = join(this.#directory, 'mount');

  /** Throws if the host has no `mkfs` for it, no loop device or no permission to mount. */
  constructor(bytes: number, fileSystem: FileSystem, mkfsOptions: readonly string[] = []) {
    this.#fileSystem = fileSystem;
    const { bytesMin, mkfs } = formats[fileSystem];
    try {
      mkdirSync(this.path);
      writeFileSync(this.#file, '');
      truncateSync(this.#file, Math.max(bytes, bytesMin));
      execute(`mkfs.${fileSystem}`, '-q', ...mkfs, ...mkfsOptions, this.#file);
      this.#mount();
      const surplusBytes = this.freeBytes - bytes;
      if (surplusBytes > 0) execute('fallocate', '-l', String(surplusBytes), join(this.path, 'surplus'));
    } catch (error) {
      this[Symbol.dispose]();
      throw error;
    }
  }

  static isAvailable(fileSystem: FileSystem): boolean {
    try {
      new DiskImage(8 * 1_048_576, fileSystem)[Symbol.dispose]();
      return true;
    } catch {
      return false;
    }
  }

  get freeBytes(): number {
    const { bavail, bsize } = statfsSync(this.path);
    return bavail * bsize;
  }

  /** Takes every free block, as another program would. */
  fill(): void {
    this.#ownDevice();
    for (let bytes = 1_048_576; bytes >= 1_024; ) {
      try {
        appendFileSync(join(this.path, fillerName), Buffer.alloc(bytes));
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'ENOSPC') throw error;
        bytes /= 2;
      }
    }
  }

  /** Undoes `fill`. */
  free(): void {
    rmSync(join(this.path, fillerName), { force: true });
  }

  /**
   * Discards every page that has not been written to the device. No process may use the file system. The image file has
   * exactly what the device has received, so a copy from before the unmount replaces it. Unlike a shutdown of the file
   * system, none of these steps can harm another one.
   */
  cutPower(): void {
    const device = this.#ownDevice();
    const activity = (): string => readFileSync(`${device}/stat`, 'utf8');
    const isIdle = (): boolean => !/[1-9]/.test(readFileSync(`${device}/inflight`, 'utf8'));
    for (let attempt = 1; ; attempt++) {
      const before = activity();
      execute('cp', '--sparse=always', this.#file, `${this.#file}.cut`);
      // A write during the copy could produce a state that the device never had.
      if (isIdle() && activity() === before) break;
      if (attempt === copyAttempts) throw new Error(`${this.path} is still being written`);
    }
    execute('umount', this.path);
    renameSync(`${this.#file}.cut`, this.#file);
    this.#mount();
  }

  /** The kernel detaches the loop device with the mount. */
  [Symbol.dispose](): void {
    if (this.#device() !== undefined) execute('umount', '--lazy', this.path);
    rmSync(this.#directory, { recursive: true, force: true });
  }

  #mount(): void {
    execute('mount', '-t', this.#fileSystem, '-o', formats[this.#fileSystem].mount, this.#file, this.path);
  }

  /** The directory in sysfs of the device at the mount point, if it is a loop device on this image. */
  #device(): string | undefined {
    const found = spawnSync('findmnt', ['-n', '-o', 'MAJ:MIN', '--mountpoint', this.path], { encoding: 'utf8' });
    try {
      const device = `/sys/dev/block/${found.stdout.trim()}`;
      return readFileSync(`${device}/loop/backing_file`, 'utf8').trim() === this.#file ? device : undefined;
    } catch {
      return undefined;
    }
  }

  #ownDevice(): string {
    const device = this.#device();
    if (device === undefined) throw new Error(`${this.path} is not a mount of the image ${this.#file}`);
    return device;
  }
}
