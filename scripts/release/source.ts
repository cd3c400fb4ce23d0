import { root } from '../package/manifest.ts';
import { run } from './run.ts';

/** The state of the repository from which a release is built. */
export interface Source {
  /** Short hash, with `-dirty` when files differ from the commit. */
  readonly commit: string;
  /** The time of the commit, which is the modification time of every file in the archives. */
  readonly time: Date;
  /** Files that differ from the commit. */
  readonly changed: readonly string[];
}

export function readSource(): Source {
  const changed = git(['status', '--porcelain']).split('\n').filter(Boolean);
  const [hash, seconds] = git(['log', '-1', '--abbrev=12', '--format=%h %ct']).trim().split(' ') as [string, string];
  return {
    commit: changed.length === 0 ? hash : `${hash}-dirty`,
    time: new Date(Number(seconds) * 1000),
    changed: changed.map((line) => line.slice(3)),
  };
}

/** The files of a folder that are in the repository or would be added to it. */
export function filesOf(folder: string): readonly string[] {
  return git(['ls-files', '-z', '--cached', '--others', '--exclude-standard', folder]).split('\0').filter(Boolean);
}

export function git(args: readonly string[]): string {
  return run('git', args, root);
}
