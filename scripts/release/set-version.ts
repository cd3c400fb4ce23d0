/**
 * `npm version VERSION` runs this script twice: with `--check` before it changes anything, and again after it has
 * changed the root's `package.json` and the lock file.
 */
import { root } from '../package/manifest.ts';
import { repositoryFiles } from '../repository-files.ts';
import { beginning, type Edits, notePath, read, stateOf, write } from './notes.ts';
import { ReleaseError, runMain } from './run.ts';

/**
 * What precedes a version that means "the current one", as in `naru-client-1.2.3.tgz` or `naru:1.2.3`. A version in a
 * sentence, such as "since 1.2.3", is history and stays.
 */
const currentVersionPrefix = `(?:\\bnaru(?:-[a-z]+)*[-:]|naru_version[=: "']+|\\bVERSION=|newTag: )`;

function main(): void {
  const { npm_old_version: old, npm_new_version: version } = process.env;
  if (old === undefined || version === undefined) throw new ReleaseError('run this script by npm version VERSION');
  if (version !== old && stateOf(version) === 'released')
    throw new ReleaseError(`${version} is already released (${notePath(version)}): choose a new version`);
  const edits: Edits = stateOf(version) === 'unknown' ? beginning(version) : new Map();
  if (process.argv.includes('--check')) return;

  const mention = new RegExp(`(?<=${currentVersionPrefix})${RegExp.escape(old)}(?!\\.?\\d)`, 'g');
  const lock = JSON.parse(read('package-lock.json'));
  for (const path of repositoryFiles(root, ['README.md', 'deploy', 'docs', 'examples', 'packages', 'services'])) {
    const workspace = /^((?:packages|services)\/[^/]+)\/package\.json$/.exec(path)?.[1];
    if (workspace !== undefined) {
      edits.set(path, read(path).replace(/(?<="version": ")[^"]+/, version));
      lock.packages[workspace].version = version;
    } else if (/^deploy\/|\.md$/.test(path) && !path.startsWith('docs/releases/')) {
      const text = edits.get(path) ?? read(path);
      if (text.search(mention) >= 0) edits.set(path, text.replace(mention, version));
    }
  }
  edits.set('package-lock.json', `${JSON.stringify(lock, null, 2)}\n`);
  write(edits);
  console.log(`Set the version in ${edits.size} files. Describe its changes in ${notePath(version)}, and commit.`);
  if (version !== old && stateOf(old) === 'begun')
    console.warn(`${old} was never released. Move the contents of ${notePath(old)} into the new note.`);
}

await runMain(main);
