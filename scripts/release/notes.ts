/** The pages that list the versions, and that say whether a version is released. */
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../package/manifest.ts';
import { ReleaseError } from './run.ts';

/** The new text of each file, by its path in the repository. Nothing is written until all edits have succeeded. */
export type Edits = Map<string, string>;

const changelog = 'CHANGELOG.md';
const upgrading = 'docs/operations/upgrading.md';
const unreleasedSentence = 'This version is not released yet.\n\n';
const unreleasedCell = 'Not released yet';

export function notePath(version: string): string {
  return `docs/releases/${version}.md`;
}

export function stateOf(version: string): 'unknown' | 'begun' | 'released' {
  if (!existsSync(join(root, notePath(version)))) return 'unknown';
  return read(notePath(version)).includes(unreleasedSentence) ? 'begun' : 'released';
}

/** Adds an empty note, and lists it above the note of the previous version. */
export function beginning(version: string): Edits {
  const sections = ['Repaired losses', 'Other repairs', 'Upgrading', 'Downgrading'];
  const note = `# Naru ${version}\n\n${unreleasedSentence}${sections.map((title) => `## ${title}\n`).join('\n')}`;
  const link = (folder: string): string => `[${version}](${folder}/${version}.md)`;
  return new Map([
    [notePath(version), note],
    edit(changelog, /^(?=\| \[\d)/m, `| ${link('docs/releases')} | ${unreleasedCell}. |\n`),
    // The formats are those of the previous version until someone changes them.
    edit(upgrading, /^\| \[\d[^|]*\|[^|]*(.*\n)/m, `| ${link('../releases')} | ${unreleasedCell} $1$&`),
    edit('docs/README.md', /(?=\[\d[^\]]*\]\(releases\/)/, `${link('releases')}, `),
  ]);
}

/** Removes the marks that `beginning` has set. Throws if the changelog does not describe the version. */
export function releasing(version: string): Edits {
  const row = (rest: string): RegExp =>
    new RegExp(`(?<=^\\| \\[${RegExp.escape(version)}\\]\\S* \\| )${unreleasedCell}${rest}`, 'm');
  if (row('\\. \\|').test(read(changelog)))
    throw new ReleaseError(
      `${changelog} does not describe ${version}: add its main changes after "${unreleasedCell}."`,
    );
  return new Map([
    edit(notePath(version), new RegExp(RegExp.escape(unreleasedSentence)), ''),
    edit(changelog, row('\\. '), ''),
    edit(upgrading, row(''), `The tag \`v${version}\``),
  ]);
}

export function read(path: string): string {
  return readFileSync(join(root, path), 'utf8');
}

export function write(edits: Edits): void {
  for (const [path, text] of edits) writeFileSync(join(root, path), text);
}

function edit(path: string, pattern: RegExp, replacement: string): [string, string] {
  const text = read(path);
  if (!pattern.test(text)) throw new ReleaseError(`${path} has no text that matches ${pattern}: restore its layout`);
  return [path, text.replace(pattern, replacement)];
}
