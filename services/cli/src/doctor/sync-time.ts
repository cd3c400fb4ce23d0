import { open, rm } from 'node:fs/promises';
import { join } from 'node:path';

const syncsMax = 20;
const totalMsMax = 2_000;
const blockBytes = 4_096;

/**
 * Returns the median time of a few small synced writes in a directory, in milliseconds. The directory is left
 * unchanged.
 */
export async function measureSync(directory: string): Promise<number> {
  // Nodes ignore this file. It must not exist yet, because the doctor may run as root and a link in a node's directory
  // could point anywhere.
  const path = join(directory, `naru-doctor-${process.pid}.tmp`);
  const file = await open(path, 'wx');
  try {
    const times: number[] = [];
    const endMs = performance.now() + totalMsMax;
    while (times.length < syncsMax && performance.now() < endMs) {
      const startMs = performance.now();
      await file.write(Buffer.alloc(blockBytes));
      await file.datasync();
      times.push(performance.now() - startMs);
    }
    return times.sort((a, b) => a - b)[Math.floor(times.length / 2)] as number;
  } finally {
    await file.close();
    await rm(path, { force: true });
  }
}
