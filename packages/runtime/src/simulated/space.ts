import type { ReserveFile } from '../disk.ts';

/** The part of a `FileTree` that concerns space. */
interface Occupant {
  readonly usedBytes: number;
  readonly freeBytes: number;
  readonly allocations: Map<string, number>;
}

/** A file system of a fixed size, which the disks of several nodes can share with `SimulatedDisk.share`. */
export class SimulatedSpace {
  readonly totalBytes: number;
  /** The space that other programs use. */
  foreignBytes = 0;
  /** @internal */
  readonly disks = new Set<{ readonly tree: Occupant }>();

  constructor(totalBytes: number) {
    this.totalBytes = totalBytes;
  }

  get freeBytes(): number {
    let usedBytes = this.foreignBytes;
    for (const { tree } of this.disks) usedBytes += tree.usedBytes;
    return Math.max(0, this.totalBytes - usedBytes);
  }

  /** Another program takes all free space. */
  fill(): void {
    this.foreignBytes += this.freeBytes;
  }
}

/** Occupies space without content, so it costs a simulation neither memory nor time. */
export function simulatedReserve(tree: Occupant, path: string, isAlive: () => boolean): ReserveFile {
  const sizeBytes = (): number => tree.allocations.get(path) ?? 0;
  return {
    get sizeBytes() {
      return sizeBytes();
    },
    resize: (bytes) => {
      if (isAlive()) tree.allocations.set(path, Math.min(bytes, sizeBytes() + tree.freeBytes));
    },
    sync: async () => {},
    freeBytesNow: () => tree.freeBytes,
  };
}
