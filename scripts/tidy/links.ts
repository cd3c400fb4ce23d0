import { dirname, join } from 'node:path';
import { anchorsOf, linesOf, withoutCodeSpans } from './markdown.ts';
import type { Page, Repository } from './repository.ts';

const inlineLink = /\]\(\s*<?([^\s)>]+)>?(?:\s+["'(][^)]*)?\)/g;
const linkDefinition = /^ {0,3}\[[^\]]+\]:\s*<?([^\s>]+)/g;

/** Reports relative links in pages to files or headings that do not exist. */
export function brokenLinks({ pages, paths }: Repository): string[] {
  const anchors = new Map<string, ReadonlySet<string>>();
  const anchorsIn = (page: Page): ReadonlySet<string> => {
    const known = anchors.get(page.path) ?? anchorsOf(page);
    anchors.set(page.path, known);
    return known;
  };
  const problemOf = (from: string, target: string): string | undefined => {
    const { path, anchor } = resolveLink(from, target);
    if (!paths.has(path)) return `there is no ${path}: correct the link`;
    const page = pages.find((candidate) => candidate.path === path);
    if (anchor === undefined || page === undefined || anchorsIn(page).has(anchor)) return undefined;
    return `${path} has no heading #${anchor}: correct the link`;
  };
  return pages.flatMap((page) =>
    relativeLinksOf(page).flatMap(({ target, line }) => {
      const problem = problemOf(page.path, target);
      return problem === undefined ? [] : [`${page.path}:${line}: ${target}: ${problem}`];
    }),
  );
}

/** The links and images of a page whose targets are in the repository. */
export function relativeLinksOf(page: Page): { target: string; line: number }[] {
  return linesOf(page).flatMap(({ text, line, isBlock }) => {
    const prose = isBlock ? '' : withoutCodeSpans(text);
    return [...prose.matchAll(inlineLink), ...prose.matchAll(linkDefinition)]
      .map(([, target = '']) => ({ target, line }))
      .filter(({ target }) => isRelative(target));
  });
}

export function isRelative(target: string): boolean {
  return !/^([a-z][a-z\d+.-]*:|\/\/)/i.test(target);
}

/** Splits the target of a link in the page `from` into a path from the root of the repository, and an anchor. */
export function resolveLink(from: string, target: string): { path: string; anchor: string | undefined } {
  const [file = '', anchor] = target.replaceAll('%20', ' ').split('#', 2);
  return { path: file === '' ? from : join(dirname(from), file).replace(/^\.$|\/$/, ''), anchor };
}
