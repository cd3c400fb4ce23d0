import { execFileSync } from 'node:child_process';
import { existsSync, readdirSync, realpathSync, rmdirSync, rmSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { readProcessFile } from './process-table.ts';

/** Removes a file, a folder or a control group. Mounts are detached first, so their contents are never deleted. */
export function removeTree(path: string): void {
  if (!existsSync(path)) return;
  const root = join(realpathSync(dirname(path)), basename(path));
  // One unmount can propagate to other entries, so the table is read again after each.
  const newestMount = (): string | undefined => mountPoints().findLast((mount) => `${mount}/`.startsWith(`${root}/`));
  // The kernel releases a loop device or a network namespace with its last mount.
  for (let mount = newestMount(); mount !== undefined; mount = newestMount())
    execFileSync('umount', ['--lazy', mount], { stdio: 'pipe' });
  if (root.startsWith('/sys/fs/cgroup/')) removeControlGroup(root);
  else rmSync(root, { recursive: true, force: true });
}

function mountPoints(): string[] {
  return Array.from(readProcessFile(process.pid, 'mounts').matchAll(/^\S* ([^ ]+)/gm), ([, path = '']) =>
    path.replace(/\\(\d{3})/g, (_, octal) => String.fromCharCode(Number.parseInt(octal, 8))),
  );
}

/** The files of a group cannot be deleted. They disappear with its directory. */
function removeControlGroup(path: string): void {
  for (const entry of readdirSync(path, { withFileTypes: true }))
    if (entry.isDirectory()) removeControlGroup(join(path, entry.name));
  rmdirSync(path);
}
