import { existsSync, readFileSync, realpathSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';

/**
 * Writes the content to a file. An unchanged file is not rewritten, so that a cluster can start on a full disk. A
 * failed write leaves the previous content.
 */
export function updateFile(file: string, content: string): void {
  const exists = existsSync(file);
  if (exists && readFileSync(file, 'utf8') === content) return;
  const target = exists ? realpathSync(file) : file;
  const temporary = `${target}.new`;
  try {
    writeFileSync(temporary, content, exists ? { mode: statSync(target).mode } : {});
    renameSync(temporary, target);
  } finally {
    rmSync(temporary, { force: true });
  }
}
