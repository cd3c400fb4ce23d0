import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createReadStream, createWriteStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { createGzip } from 'node:zlib';
import { ReleaseError } from './run.ts';

/**
 * Packs `folder` of `directory`. The same content gives the same archive: names are sorted, all files belong to root
 * and have the same time, and the permissions do not depend on the umask.
 */
export async function writeArchive(path: string, directory: string, folder: string, time: Date): Promise<void> {
  const args = [
    '--create',
    '--format=gnu',
    '--sort=name',
    `--mtime=@${time.getTime() / 1000}`,
    '--owner=root:0',
    '--group=root:0',
    '--mode=u+rw,go+r,go-w,a+X',
    folder,
  ];
  const tar = spawn('tar', args, { cwd: directory, stdio: ['ignore', 'pipe', 'inherit'] });
  const ended = once(tar, 'close');
  await pipeline(tar.stdout, createGzip({ level: 6 }), createWriteStream(path));
  const [status] = await ended;
  if (status !== 0) throw new ReleaseError(`tar exited with status ${status}; GNU tar is needed`);
}

export async function sha256(path: string): Promise<string> {
  const hash = createHash('sha256');
  await pipeline(createReadStream(path), hash);
  return hash.digest('hex');
}
