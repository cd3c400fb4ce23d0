import { readFile } from 'node:fs/promises';

/** Reads a small file that a setting names, for processes whose runtime has no disk. */
export function readBytes(path: string): Promise<Uint8Array> {
  return readFile(path);
}
