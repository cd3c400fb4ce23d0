import { chmodSync, lstatSync, readdirSync, type Stats, statSync } from 'node:fs';
import { join } from 'node:path';

const ofOthers = 0o007;
const sticky = 0o1000;

/** The mode of a new file that only its owner and its group may use. The umask can restrict it further. */
export const privateFileMode = 0o660;

/** Users outside the owner's group get no access to what this process creates from now on. */
export function createOnlyPrivateFiles(): void {
  process.umask(process.umask(0o077) | ofOthers);
}

/**
 * Removes the access of users outside the owner's group from a file, or from a directory and thus from its content. If
 * the directory belongs to another user, as the root of a volume often does, its entries are closed instead. A shared
 * directory such as /tmp is left alone. Never throws, because some file systems have no modes, and because the caller
 * reports a path that it cannot use.
 */
export function closeToOthers(path: string): void {
  try {
    const found = statSync(path);
    if (found.mode & sticky || close(path, found)) return;
    for (const name of readdirSync(path)) close(join(path, name), lstatSync(join(path, name)));
  } catch {}
}

function close(path: string, found: Stats): boolean {
  try {
    // A log can be a device, such as /dev/null.
    if (found.mode & ofOthers && (found.isFile() || found.isDirectory())) chmodSync(path, found.mode & 0o7770);
    return true;
  } catch {
    return false;
  }
}
