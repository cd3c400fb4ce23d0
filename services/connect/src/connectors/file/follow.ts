import { readdir, stat } from 'node:fs/promises';
import { join, parse, resolve } from 'node:path';
import type { TaskContext } from '../../api/connector.ts';
import type { SourceFields } from '../../api/record.ts';
import type { Line, TextConfig } from './lines.ts';
import { TextFile, unlessMissing } from './text-file.ts';

const pollMs = 200;

type Context = Pick<TaskContext<TextConfig>, 'config' | 'log' | 'clock'>;

/** Lines with the file that they come from. Standard input has no file. */
export interface Chunk {
  readonly lines: readonly Line[];
  readonly file?: TextFile;
}

/** Yields the lines of a path after an offset, while its file grows, is rotated, replaced or truncated. */
export async function* follow(path: string, from: SourceFields | undefined, context: Context): AsyncIterable<Chunk> {
  const { config, clock } = context;
  let successor: TextFile | undefined;
  for (let offset = from; ; ) {
    const file: TextFile = successor ?? (await openAt(path, offset, context));
    successor = undefined;
    try {
      let isReplaced = false;
      for (let lines = await file.read(); lines !== undefined; lines = await file.read()) {
        const last = lines.at(-1);
        if (last !== undefined) {
          offset = file.offsetAt(last);
          yield { lines, file };
        } else if (isReplaced) {
          // An editor saves a file by replacing it with one that has the same beginning.
          if ((await file.stat()).nlink === 0 && (await continues(path, offset, config))) break;
          yield { lines: file.end(), file };
          offset = undefined;
          successor = await openRotatedAfter(file, path, config);
          break;
        } else {
          // The writer may append to a rotated file until it has begun the new one, so one more read follows.
          const [own, named] = [await file.stat(), await stat(path).catch(unlessMissing)];
          isReplaced = named !== undefined && named.size > 0 && (named.ino !== own.ino || named.dev !== own.dev);
          if (!isReplaced) await clock.sleep(pollMs);
        }
      }
    } finally {
      await file.close();
    }
  }
}

/** Opens the file that the offset belongs to. If that file is gone, it opens the path at its beginning. */
async function openAt(path: string, offset: SourceFields | undefined, context: Context): Promise<TextFile> {
  const { config, log, clock } = context;
  for (let attempt = 0; ; attempt++) {
    const rotated = (await continues(path, offset, config)) ? undefined : await findRotated(path, offset, config);
    const file = await TextFile.open(rotated ?? path, config);
    if (file !== undefined) {
      if (rotated !== undefined) log.info({ file: rotated }, 'reading the rest of the rotated file');
      if (await file.seek(offset)) return file;
      log.warn({ file: path }, 'the file was truncated or replaced, and is read from its beginning');
      return file;
    }
    if (attempt === 0) log.warn({ file: resolve(path) }, 'the file does not exist; waiting for it');
    await clock.sleep(pollMs);
  }
}

async function continues(path: string, offset: SourceFields | undefined, config: TextConfig): Promise<boolean> {
  const file = await TextFile.open(path, config);
  return file !== undefined && (await file.seek(offset).finally(() => file.close()));
}

async function findRotated(
  path: string,
  offset: SourceFields | undefined,
  config: TextConfig,
): Promise<string | undefined> {
  if (offset?.__head === undefined) return undefined;
  for (const rotated of await rotatedFiles(path))
    if (await continues(rotated.path, offset, config)) return rotated.path;
  return undefined;
}

/** The path may have been rotated again while the task was stopped or behind. */
async function openRotatedAfter(file: TextFile, path: string, config: TextConfig): Promise<TextFile | undefined> {
  const all = await rotatedFiles(path);
  const { mtimeMs } = await file.stat();
  // No digest confirms this choice, and `app-2.log` may belong to another writer.
  const next = all.find((rotated) => rotated.mtimeMs > mtimeMs && rotated.path.startsWith(resolve(path)));
  return next && TextFile.open(next.path, config);
}

/** Returns the files with names such as `app.log.1` and `app-2030-01-31.log`, oldest first. */
async function rotatedFiles(path: string): Promise<{ path: string; mtimeMs: number }[]> {
  const { dir, name: stem, ext } = parse(resolve(path));
  const files = [];
  for (const name of (await readdir(dir).catch(unlessMissing)) ?? []) {
    if (!name.startsWith(stem) || !/^[._-]\d[\d._T-]*$/.test(name.slice(stem.length).replace(ext, ''))) continue;
    const stats = await stat(join(dir, name)).catch(unlessMissing);
    if (stats?.isFile()) files.push({ path: join(dir, name), mtimeMs: stats.mtimeMs });
  }
  return files.sort((a, b) => a.mtimeMs - b.mtimeMs);
}
