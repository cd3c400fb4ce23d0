/** The file system of the log directory. */
export interface Volume {
  freeBytes(path: string): Promise<number>;
  totalBytes(path: string): Promise<number>;
}

const unknownBytes = -1;

/** Unknown sizes are -1. The disk may have failed, and a simulated disk may be unlimited. */
export async function sizesOf(
  volume: Volume,
  path: string,
): Promise<{ readonly totalBytes: number; readonly usableBytes: number }> {
  const known = (bytes: number): number => (Number.isSafeInteger(bytes) ? bytes : unknownBytes);
  try {
    const [total, usable] = await Promise.all([volume.totalBytes(path), volume.freeBytes(path)]);
    return { totalBytes: known(total), usableBytes: known(usable) };
  } catch {
    return { totalBytes: unknownBytes, usableBytes: unknownBytes };
  }
}
