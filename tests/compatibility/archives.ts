import { mkdir, mkdtemp, readFile, rm, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';

export interface TemporaryDirectory extends AsyncDisposable {
  readonly path: string;
}

export async function temporaryDirectory(): Promise<TemporaryDirectory> {
  const path = await mkdtemp(join(tmpdir(), 'naru-compatibility-'));
  return { path, [Symbol.asyncDispose]: () => rm(path, { recursive: true, force: true }) };
}

/** The path of a file that was recorded from a release, such as `0.9.1/names.txt`. */
export function recorded(file: string): string {
  return join(import.meta.dirname, file);
}

export async function recordedLines(file: string): Promise<string[]> {
  return (await readFile(recorded(file), 'utf8')).trimEnd().split('\n');
}

const blockBytes = 512;

/** Extracts an archive without the program `tar`. The top folder of an npm package is removed. */
export async function extract(archive: string, directory: string): Promise<void> {
  const bytes = gunzipSync(await readFile(archive));
  let longName: string | undefined;
  for (let at = 0; bytes[at]; ) {
    const field = (offset: number, length: number): string =>
      bytes.toString('utf8', at + offset, at + offset + length).replace(/\0.*/s, '');
    const number = (offset: number, length: number): number => Number.parseInt(field(offset, length), 8);
    const [type, size, seconds] = [field(156, 1), number(124, 12), number(136, 12)];
    const name = longName ?? join(field(345, 155), field(0, 100));
    const path = join(directory, archive.endsWith('.tgz') ? name.replace(/^package/, '') : name);
    longName = type === 'L' ? field(blockBytes, size) : undefined;
    if (type === '0') {
      await mkdir(dirname(path), { recursive: true });
      await writeFile(path, bytes.subarray(at + blockBytes, at + blockBytes + size), { mode: number(100, 8) });
      await utimes(path, seconds, seconds);
    } else if (type === '5') await mkdir(path, { recursive: true });
    // 'g' is the comment in which `git archive` names the commit.
    else if (type !== 'L' && type !== 'g') throw new Error(`${archive}: ${name} has the unsupported type '${type}'`);
    at += blockBytes * (1 + Math.ceil(size / blockBytes));
  }
}
