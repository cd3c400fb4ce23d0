/** Turns the Markdown of the manual into the plain text that the browser searches. */
import { isRelative, resolveLink } from '../../scripts/tidy/links.ts';
import { anchorsOf, linesOf, slugOf } from '../../scripts/tidy/markdown.ts';
import { contentsPath, isPointer, type Manual, type SitePage } from '../manual.ts';
import type { SearchPage, Section } from './rank.ts';

const link = /!?\[([^\]]*)\]\(([^)\s]*)[^)]*\)/g;

export function searchablePages(manual: Manual, isInternal: boolean): SearchPage[] {
  const names = namesOfPages(manual);
  const chapterOf = (page: SitePage) => manual.chapters.find(({ pages }) => pages.includes(page))?.title;
  return [...manual.pages.values()]
    .filter((page) => page.isInternal === isInternal && page.path.endsWith('.md'))
    .filter((page) => page.path !== contentsPath && !isPointer(page))
    .map((page) => ({
      address: page.address,
      title: page.title,
      chapter: chapterOf(page) ?? 'Repository',
      names: names.get(page.path) ?? [],
      weight: weightOf(page.path),
      sections: sectionsOf(page),
    }));
}

/** Release notes and tables mention every subject, but a guide explains it. */
function weightOf(path: string): number {
  if (/^(docs\/releases\/|CHANGELOG)/.test(path)) return 0.6;
  return /^docs\/(?!reference\/)/.test(path) || path.startsWith('services/testing/') ? 1 : 0.85;
}

/** The texts of the links to each page. They say in other words what the page is about. */
function namesOfPages({ pages }: Manual): Map<string, string[]> {
  const names = new Map<string, string[]>();
  for (const page of pages.values()) {
    for (const [, text = '', target = ''] of page.text.matchAll(link)) {
      const { path } = resolveLink(page.path, target);
      if (!isRelative(target) || path === page.path || page.isInternal !== pages.get(path)?.isInternal) continue;
      names.set(path, [...(names.get(path) ?? []), plain(text)]);
    }
  }
  return names;
}

function sectionsOf(page: SitePage): Section[] {
  const anchors = anchorsOf(page);
  const unused = new Set(anchors);
  const sections = [{ heading: '', anchor: '', passages: [] as string[] }];
  let isOpen = false;
  for (const { text, isBlock } of linesOf({ ...page, text: page.text.replaceAll(/```mermaid[\s\S]*?```/g, '') })) {
    const { passages } = sections.at(-1)!;
    const [, level, heading] = (!isBlock && /^(#+) (.*)/.exec(text)) || [];
    if (heading !== undefined) {
      const slug = slugOf(heading);
      let anchor = slug;
      for (let copy = 1; anchors.has(anchor) && !unused.delete(anchor); copy++) anchor = `${slug}-${copy}`;
      if (level !== '#') sections.push({ heading: plain(heading), anchor, passages: [] });
    } else if (/[a-z\d]/i.test(text)) {
      const continues = isOpen && (isBlock || !/^\s*([|*-]|\d+\.) /.test(text));
      passages.push(continues ? `${passages.pop()} ${text.trim()}` : text.trim());
    }
    isOpen = heading === undefined && text.trim() !== '' && passages.length > 0;
  }
  return sections.map((section) => ({ ...section, passages: section.passages.map(plain).filter(Boolean) }));
}

function plain(markdown: string): string {
  return markdown
    .replaceAll(link, '$1')
    .replaceAll(/<!--.*?-->|<a id=.*?<\/a>|^\[[^\]]+\]: .*|^[|*-] | \|$|`|\*\*|\\(?=\W)/g, '')
    .replaceAll(/(?<!\S)\*(\w[^*]*)\*/g, '$1')
    .replaceAll(/( \|)+ /g, ' · ')
    .trim();
}
