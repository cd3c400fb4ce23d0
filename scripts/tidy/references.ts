import { dirname, join } from 'node:path';
import { parseSync } from 'rolldown/utils';
import { anchorsOf, codeOf, linesOf, type PagePart, slugOf } from './markdown.ts';
import type { Repository, Source } from './repository.ts';

/** A relative path that ends with a slash or with the extension of a source file or a page. */
const pathLike = /^[\w.][\w./-]*(?:\/|\.(?:tsx?|md|proto|yml|j2|c))$/;

/** A part in capitals, such as `inputs/TARGET.txt`, stands for any name. */
const placeholder = /(?:^|\/)(?!README)[A-Z]+[./]/;

/**
 * Reports code spans in pages that name a file or folder that does not exist. A name may omit leading folders and
 * `src/`, as in `broker/log/segment.ts`. A name is not checked if it can denote a file outside the repository: a folder
 * whose first part is unknown, a file that a sample on the same page introduces, or a file that git ignores.
 */
export function missingFiles({ pages, paths, read }: Repository): string[] {
  const known = new Set(
    [...paths].flatMap((path) => [path, path.replace('/src/', '/')].flatMap((each) => suffixesOf(each))),
  );
  const topLevel = new Set([...paths].map((path) => path.split('/')[0]));
  const ignored = paths.has('.gitignore') ? read('.gitignore').match(/[\w.][\w./-]*\/$/gm) : [];
  return pages.flatMap((page) => {
    const code = codeOf(page);
    const isInSample = (name: string): boolean => code.some(({ text, isBlock }) => isBlock && text.includes(name));
    return code.flatMap(({ text, line, isBlock }) => {
      const name = text.replace(/(?<=\.\w+)(?::\d+|#[\w-]+)$/, '');
      if (
        isBlock ||
        placeholder.test(name) ||
        !(pathLike.test(name) || (/^[\w./-]+$/.test(name) && name.includes('/')))
      )
        return [];
      const path = name.replace(/\/$/, '');
      if (known.has(path) || paths.has(join(dirname(page.path), path))) return [];
      const isRooted = name.includes('/') && !name.startsWith('/') && topLevel.has(name.split('/')[0]);
      const isFile = pathLike.test(name) && !name.endsWith('/') && !/^\.\w+$|^\.\w+\.ts$/.test(name);
      if (!isRooted && (!isFile || isInSample(name))) return [];
      if (ignored?.some((folder) => `${path}/`.startsWith(folder))) return [];
      return [`${page.path}:${line}: there is no ${name}: correct the name`];
    });
  });
}

function suffixesOf(path: string): string[] {
  const parts = path.split('/');
  return parts.map((_, i) => parts.slice(i).join('/'));
}

const pageMention = /(?<![\w.-])(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g;
/** Files whose mentions are test data, binary files, and pages, which the checks of links and file names cover. */
const withoutMentions = /^scripts\/.*\.test\.ts$|\.(?:md|gz|png|jpg|p12|jks)$/;

/** Reports mentions of a page or heading of the manual that does not exist, in sources, alert rules and other files. */
export function missingPages({ files, pages, read }: Repository): string[] {
  return files
    .filter((path) => !withoutMentions.test(path))
    .flatMap((path) => {
      const text = read(path);
      return [...text.matchAll(pageMention)].flatMap(({ 0: mention, 1: name, 2: fragment, index }) => {
        const before = text.slice(Math.max(0, index - 200), index);
        // A URL leads to the manual of another project.
        if (/:\/\/\S*$/.test(before)) return [];
        const anchor = fragment ?? namedSection(before, text.slice(index + mention.length));
        const page = pages.find((candidate) => candidate.path === name);
        if (page !== undefined && (anchor === undefined || anchorsOf(page).has(anchor))) return [];
        const problem = page === undefined ? `there is no ${name}` : `${name} has no heading #${anchor}`;
        return [`${path}:${text.slice(0, index).split('\n').length}: ${problem}: correct the reference`];
      });
    });
}

/** A line break within a message or a comment, or the joint of two string literals. */
const continuation = /['`] \+\s*['`]|\s*\n\s*(?:#|\/\/|\*)?\s*/g;

/**
 * Returns the anchor of the section that the text around the name of a page refers to. Messages use the forms
 * `"Full disks" in PAGE`, `see Full disks in PAGE` and `PAGE, Full disks.`
 */
function namedSection(before: string, after: string): string | undefined {
  const lead = before.replaceAll(continuation, ' ').replaceAll(/ +/g, ' ');
  const heading =
    /"([^"]+)" (?:in|of) $/.exec(lead) ??
    /\b(?:[Ss]ee|[Ff]ollow) ([A-Z][\w -]*) in $/.exec(lead) ??
    /^, "?([A-Z][\w -]*)[".)']/.exec(after);
  return heading?.[1] === undefined ? undefined : slugOf(heading[1]);
}

/** The letters of the invariants, and X, which is not defined anywhere. */
const label = /(?<![\w./=+[])[LRCGZSTAQBDX][1-9]\d?(?![\w/=+])/g;
/** Product names that look like labels. */
const otherNames = ['S3'];

/** Reports labels such as `C1` in pages, comments and test titles that the page of invariants does not define. */
export function unknownLabels({ sources, pages }: Repository): string[] {
  const invariants = new Set(pages.find(({ path }) => path === 'docs/internals/invariants.md')?.text.match(label));
  const unknownIn = (text: string): string[] =>
    (text.match(label) ?? []).filter((name) => !invariants.has(name) && !otherNames.includes(name));
  const report = (path: string, parts: readonly Omit<PagePart, 'isBlock'>[]): string[] =>
    parts.flatMap(({ text, line }) =>
      unknownIn(text).map((name) => `${path}:${line}: there is no invariant ${name}: cite an invariant or a row`),
    );
  return [
    ...pages.flatMap((page) =>
      report(
        page.path,
        linesOf(page).filter(({ isBlock }) => !isBlock),
      ),
    ),
    // Parsing all sources would take seconds.
    ...sources
      .filter(({ text }) => unknownIn(text).length > 0)
      .flatMap((source) => report(source.path, [...commentsOf(source), ...titlesOf(source)])),
  ];
}

function commentsOf({ path, text }: Source): { text: string; line: number }[] {
  return parseSync(path, text).comments.map(({ value, start }) => ({
    text: value,
    line: text.slice(0, start).split('\n').length,
  }));
}

function titlesOf({ path, lines }: Source): { text: string; line: number }[] {
  const title = /(?:\b(?:test|describe)|\))\(['"`].*=> \{$/;
  return path.endsWith('.test.ts') ? lines.flatMap((text, i) => (title.test(text) ? [{ text, line: i + 1 }] : [])) : [];
}
