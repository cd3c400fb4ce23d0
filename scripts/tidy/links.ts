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
    const [file = '', anchor] = target.replaceAll('%20', ' ').split('#', 2);
    const path = file === '' ? from : join(dirname(from), file).replace(/^\.$|\/$/, '');
    if (!paths.has(path)) return `there is no ${path}: correct the link`;
    const page = pages.find((candidate) => candidate.path === path);
    if (anchor === undefined || page === undefined || anchorsIn(page).has(anchor)) return undefined;
    return `${path} has no heading #${anchor}: correct the link`;
  };
  return pages.flatMap((page) =>
    linesOf(page).flatMap(({ text, line, isBlock }) => {
      const prose = isBlock ? '' : withoutCodeSpans(text);
      return [...prose.matchAll(inlineLink), ...prose.matchAll(linkDefinition)].flatMap(([, target = '']) => {
        const isElsewhere = /^([a-z][a-z\d+.-]*:|\/\/)/i.test(target);
        const problem = isElsewhere ? undefined : problemOf(page.path, target);
        return problem === undefined ? [] : [`${page.path}:${line}: ${target}: ${problem}`];
      });
    }),
  );
}
