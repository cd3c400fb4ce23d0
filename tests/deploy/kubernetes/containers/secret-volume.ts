import { chmodSync, chownSync, mkdirSync, readlinkSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Files } from '../kubelet.ts';

/** `fsGroup` of the manifests. */
const group = 10001;
let versions = 0;

/**
 * Writes the files of a Secret as a kubelet does. Each file is a link into a folder that is replaced atomically, and
 * has the mode that the manifests specify.
 */
export function writeSecret(folder: string, files: Files): void {
  versions++;
  const version = `..version-${versions}`;
  mkdirSync(join(folder, version), { recursive: true });
  for (const [name, text] of Object.entries(files)) {
    const file = join(folder, version, name);
    writeFileSync(file, text);
    chownSync(file, 0, group);
    chmodSync(file, 0o440);
  }
  const current = join(folder, '..data');
  const former = linkIn(current);
  symlinkSync(version, `${current}_new`);
  renameSync(`${current}_new`, current);
  for (const name of Object.keys(files)) {
    if (linkIn(join(folder, name)) === undefined) symlinkSync(join('..data', name), join(folder, name));
  }
  if (former !== undefined) rmSync(join(folder, former), { recursive: true });
}

function linkIn(path: string): string | undefined {
  try {
    return readlinkSync(path);
  } catch {
    return undefined;
  }
}
