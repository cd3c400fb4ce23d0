import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import type { Endpoint } from '../../harness/faults/network.ts';
import { DiskImage, type FileSystem } from './disk-image.ts';
import { hostOf } from './layouts.ts';

/** More than any workload writes in a run. */
const diskBytes = 256 * 1_048_576;

/** One disk image for each host. The directory `data` of a node is a link into the image of its host. */
export class NodeDisks {
  readonly #directory: string;
  readonly #images = new Map<number, DiskImage>();

  constructor(directory: string) {
    this.#directory = directory;
  }

  mount(nodes: readonly Endpoint[], fileSystem: FileSystem): void {
    for (const node of nodes) {
      if (!this.#images.has(hostOf(node))) this.#images.set(hostOf(node), new DiskImage(diskBytes, fileSystem));
      const data = join(this.of(node).path, node);
      for (const path of [data, join(this.#directory, node)]) mkdirSync(path, { recursive: true });
      symlinkSync(data, join(this.#directory, node, 'data'));
    }
  }

  of(node: Endpoint): DiskImage {
    const image = this.#images.get(hostOf(node));
    if (image === undefined) throw new Error(`${node} has no disk of its own`);
    return image;
  }

  free(): void {
    for (const image of this.#images.values()) image.free();
  }

  close(): void {
    for (const image of this.#images.values()) image[Symbol.dispose]();
  }
}
