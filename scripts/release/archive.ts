import { createHash } from 'node:crypto';
import { createReadStream, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { gzipSync } from 'node:zlib';
import { packTar, type TarEntry } from 'modern-tar';

/**
 * Packs `folder` of `directory`. The same content gives the same archive: names are sorted, all files belong to root
 * and have the same time, and the permissions do not depend on the umask. The `tar` of macOS cannot do this.
 */
export async function writeArchive(path: string, directory: string, folder: string, time: Date): Promise<void> {
  const entriesOf = (name: string): TarEntry[] => {
    const source = join(directory, name);
    const stats = statSync(source);
    const common = { mode: stats.mode & 0o111 ? 0o755 : 0o644, mtime: time, uname: 'root', gname: 'root' };
    if (stats.isFile()) return [{ header: { ...common, name, size: stats.size }, body: readFileSync(source) }];
    const children = readdirSync(source).sort();
    return [
      { header: { ...common, name: `${name}/`, size: 0, type: 'directory' } },
      ...children.flatMap((child) => entriesOf(`${name}/${child}`)),
    ];
  };
  writeFileSync(path, gzipSync(await packTar(entriesOf(folder)), { level: 6 }));
}

export async function sha256(path: string): Promise<string> {
  const hash = createHash('sha256');
  await pipeline(createReadStream(path), hash);
  return hash.digest('hex');
}
