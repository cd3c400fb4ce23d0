import { DiskError } from '../disk.ts';
import { type DiskImage, imageOf, writeImage } from './disk-image.ts';
import type { EventLoop } from './event-loop.ts';
import type { PowerLossMode } from './file-content.ts';
import { FileTree } from './file-tree.ts';
import { namesOf, parentOf } from './paths.ts';
import type { Delay, SeededRandom } from './seeded-random.ts';
import type { SimulatedSpace } from './space.ts';
import { SimulatedVolume } from './volume.ts';

export interface DiskTimes {
  /** An asynchronous call without a sync: read, open, rename, list. */
  readonly operation: Delay;
  /** A sync of a file, a directory or a store. */
  readonly sync: Delay;
}

/** The latencies of a good SSD. */
export const diskTimesDefault: DiskTimes = {
  operation: { minMs: 0.02, meanMs: 0.05 },
  sync: { minMs: 0.2, meanMs: 0.6 },
};

/** The next `left` calls on paths that contain `path` fail. */
interface Fault {
  readonly path: string;
  readonly onFailure?: () => void;
  left: number;
}

/** The disk of one machine. It survives the processes that use it. Its methods inject faults. */
export class SimulatedDisk {
  /** The error of the clock that dates the files. `SimulatedNode.setWallOffset` sets it. */
  wallOffsetMs = 0;
  /** @internal */
  tree: FileTree;
  readonly #newTree: () => FileTree;
  readonly #random: SeededRandom;
  readonly #syncFaults: Fault[] = [];
  readonly #readFaults: Fault[] = [];
  /** @internal Keyed by the content of a file, so that a new file with the same name is readable. */
  readonly badSectors = new Map<object, { readonly position: number; readonly effect: 'fails' | 'hangs' }>();
  readonly #volumes = new Map<string, SimulatedVolume>();
  /** Can be changed at any time to simulate a slow disk. */
  times: DiskTimes;

  /** @internal Created with its node. */
  constructor(loop: EventLoop, random: SeededRandom, times: DiskTimes) {
    this.#newTree = () => new FileTree(() => loop.wallStartMs + loop.nowMs + this.wallOffsetMs);
    this.tree = this.#newTree();
    this.#random = random;
    this.times = times;
  }

  /** The volume at a top-level directory, such as `/b`. */
  volume(path: string): SimulatedVolume {
    const volume = this.#volumes.get(path) ?? new SimulatedVolume(path, () => this.tree);
    this.#volumes.set(path, volume);
    return volume;
  }

  /** @internal Whether the volume that contains the path has this fault. */
  hasFault(path: string, fault: 'failed' | 'full' | 'hung' | 'unmounted'): boolean {
    return this.#volumes.size > 0 && (this.#volumes.get(`/${namesOf(path)[0]}`)?.faults.has(fault) ?? false);
  }

  /** @internal Throws if the volume that contains the path has failed. */
  checkVolume(action: string, path: string): void {
    if (this.hasFault(path, 'failed')) throw inputOutputError(action, path);
  }

  /** The next `count` syncs of paths that contain `path` fail with an input/output error and lose the data. */
  failSyncs(path = '', count = 1): void {
    this.#syncFaults.push({ path, left: count });
  }

  /** Cancels all remaining sync failures. */
  stopFailingSyncs(): void {
    this.#syncFaults.length = 0;
  }

  /** The next `count` reads of paths that contain `path` fail with an input/output error. Each calls `onFailure`. */
  failReads(path = '', count = 1, onFailure = () => {}): void {
    this.#readFaults.push({ path, left: count, onFailure });
  }

  /** Every asynchronous read that includes this byte of the file fails or hangs. */
  spoilSector(path: string, position: number, effect: 'fails' | 'hangs'): void {
    this.badSectors.set(this.tree.fileAt(path), { position, effect });
  }

  /** Cancels all remaining read failures. */
  stopFailingReads(): void {
    this.#readFaults.length = 0;
  }

  /**
   * Puts the disk on a file system of a fixed size, before its process starts. Stores then need space as well, and the
   * process can hold a reserve.
   */
  share(space: SimulatedSpace): void {
    this.tree.space = space;
    space.disks.add(this);
  }

  /** Writes that extend files fail after `bytes` more bytes, and no reserve helps. `Infinity` frees the disk again. */
  fillUpAfter(bytes: number): void {
    this.tree.setFreeBytes(bytes);
  }

  /** Damage at rest: flips one bit, counted from the start of the file. Has no effect beyond its end. */
  flipBit(path: string, bitIndex: number): void {
    this.tree.fileAt(path).flipBit(Math.floor(bitIndex / 8), bitIndex % 8);
  }

  /** Damage at rest. */
  truncateFile(path: string, size: number): void {
    this.tree.fileAt(path).truncateAtRest(size);
  }

  /** Damage at rest: replaces the content of the file, which is created if missing. */
  writeAtRest(path: string, bytes: Uint8Array): void {
    if (this.tree.find(path) === undefined) this.tree.createFile(path);
    this.tree.syncNamesTo(parentOf(path));
    this.tree.fileAt(path).writeAtRest(bytes);
  }

  /** Damage at rest: removes the name of the file. */
  loseFile(path: string): void {
    this.tree.unlink(path);
    this.tree.syncNamesTo(parentOf(path));
  }

  /** Replaces the disk with an empty one. No process may run on the machine. */
  replace(): void {
    const { space } = this.tree;
    this.tree = this.#newTree();
    this.tree.space = space;
  }

  /** A copy of everything on the disk, including what is not synced yet. */
  image(): DiskImage {
    return imageOf(this.tree);
  }

  /** Replaces the content of the disk with the image, all of it durable. No process may run on the machine. */
  restore(image: DiskImage): void {
    this.replace();
    writeImage(image, this.tree);
    this.losePower('kept');
  }

  /** All files with their sizes as programs see them, by path. For fault injection and checkers. */
  files(): Map<string, number> {
    const sizes = new Map<string, number>();
    for (const [path, content] of this.tree.files()) sizes.set(path, content.cached.length);
    return sizes;
  }

  /** The content of a file as programs see it. */
  contentOf(path: string): Uint8Array {
    const { cached } = this.tree.fileAt(path);
    return cached.read(0, cached.length);
  }

  /** @internal Called by the node when its machine loses power. */
  losePower(mode: PowerLossMode): void {
    this.tree.losePower(mode, this.#random);
  }

  /** @internal Duration of the next operation. */
  operationMs(): number {
    return this.#random.delayMs(this.times.operation);
  }

  /** @internal Duration of the next sync. */
  syncMs(): number {
    return this.#random.delayMs(this.times.sync);
  }

  /** @internal True if this sync must fail. */
  takeSyncFault(path: string): boolean {
    return this.hasFault(path, 'failed') || takeFault(this.#syncFaults, path);
  }

  /** @internal Throws if this read must fail. */
  checkReadable(path: string): void {
    this.checkVolume('read', path);
    if (takeFault(this.#readFaults, path)) throw inputOutputError('read', path);
  }
}

export function inputOutputError(action: string, path: string): DiskError {
  return new DiskError('io', path, `cannot ${action} ${path}: the device reports an input/output error`);
}

function takeFault(faults: Fault[], path: string): boolean {
  const index = faults.findIndex((fault) => path.includes(fault.path));
  const fault = faults[index];
  if (fault === undefined) return false;
  fault.left--;
  fault.onFailure?.();
  if (fault.left === 0) faults.splice(index, 1);
  return true;
}
