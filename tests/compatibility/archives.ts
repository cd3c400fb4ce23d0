import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { root, runOrThrow } from '../package/packed.ts';

export interface TemporaryDirectory extends AsyncDisposable {
  readonly path: string;
}

export async function temporaryDirectory(): Promise<TemporaryDirectory> {
  const path = await mkdtemp(join(tmpdir(), 'naru-compatibility-'));
  return { path, [Symbol.asyncDispose]: () => rm(path, { recursive: true, force: true }) };
}

/** The path of a file that was recorded from a release, such as `0.1.0/names.txt`. */
export function recorded(file: string): string {
  return join(import.meta.dirname, file);
}

/** Extracts an archive. For an npm package, the top-level folder is removed. */
export async function extract(archive: string, directory: string): Promise<void> {
  await mkdir(directory, { recursive: true });
  const strip = archive.endsWith('.tgz') ? ['--strip-components=1'] : [];
  await runOrThrow('tar', ['-xzf', archive, '--no-same-owner', '-C', directory, ...strip], root);
}
