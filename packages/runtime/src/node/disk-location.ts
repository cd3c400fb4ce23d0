import { readlink, realpath, stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import type { DiskLocation } from '../disk.ts';

/** See `Disk.locate`. A missing path is located relative to its nearest existing parent. */
export async function locate(path: string): Promise<DiskLocation> {
  let realPath: string;
  try {
    realPath = await realpath(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return locateMissing(resolve(path));
  }
  const { dev, ino } = await stat(realPath, { bigint: true });
  let mountPoint = realPath;
  while (dirname(mountPoint) !== mountPoint && (await stat(dirname(mountPoint), { bigint: true })).dev === dev) {
    mountPoint = dirname(mountPoint);
  }
  return { realPath, mountPoint, identity: `${dev}:${ino}` };
}

async function locateMissing(path: string): Promise<DiskLocation> {
  const { realPath, mountPoint, identity } = await locate(dirname(path));
  const link = await readlink(path).catch(() => undefined);
  if (link !== undefined) return locate(resolve(realPath, link));
  return { realPath: join(realPath, basename(path)), mountPoint, identity: `${identity}/${basename(path)}` };
}
