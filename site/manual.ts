/** Decides which files the site has, and where. `docs/README.md` gives their order; nothing else lists them. */
import { dirname, extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { relativeLinksOf, resolveLink } from '../scripts/tidy/links.ts';
import { linesOf } from '../scripts/tidy/markdown.ts';
import { type Page, type Repository, readRepository } from '../scripts/tidy/repository.ts';

// VitePress bundles this module into its configuration, and preserves only `import.meta.url`.
export const root = join(dirname(fileURLToPath(import.meta.url)), '..');
export const contentsPath = 'docs/README.md';

/** A Markdown page, or a page that shows a source file or a folder to which another page links. */
export interface SitePage extends Page {
  /** The path in the site, without `.html`. */
  readonly address: string;
  readonly title: string;
  readonly isInternal: boolean;
}

/** A section of `docs/README.md`. */
export interface Chapter {
  readonly title: string;
  readonly pages: readonly SitePage[];
}

export interface Manual {
  /** By their paths in the repository. */
  readonly pages: ReadonlyMap<string, SitePage>;
  readonly chapters: readonly Chapter[];
  /** The addresses of images, by their paths in the repository. */
  readonly images: ReadonlyMap<string, string>;
}

export function readManual(): Manual {
  const repository = readRepository(root);
  const listed = listedPaths({ path: contentsPath, text: repository.read(contentsPath) });
  const forUsers = new Set([...listed].flatMap(([title, paths]) => (title === 'Internals' ? [] : paths)));
  const pages = new Map<string, SitePage>();
  const images = new Map<string, string>();
  // The loop also visits the paths that it adds.
  const paths = new Set(['README.md', ...repository.files.filter((file) => /^docs\/.*\.md$/.test(file))]);
  for (const path of paths) {
    const isInternal = !forUsers.has(path) && !/^(docs\/(?!internals\/)|examples\b|README\.md$)/.test(path);
    const address = addressOf(path, isInternal);
    if (/\.(png|jpe?g|gif|webp|svg)$/.test(path)) {
      images.set(path, address);
      continue;
    }
    const text = markdownOf(path, repository);
    pages.set(path, {
      path,
      text,
      address,
      isInternal,
      title: /^# (.*)/m.exec(text)?.[1]?.replaceAll('`', '') ?? path,
    });
    for (const { target, line } of relativeLinksOf({ path, text })) {
      const linked = resolveLink(path, target).path;
      if (!repository.paths.has(linked)) throw new Error(`${path}:${line}: there is no ${linked}: correct the link`);
      paths.add(linked);
    }
  }
  return { pages, images, chapters: chaptersOf(listed, pages) };
}

/** Whether a page only keeps an address that a released message names. */
export function isPointer({ title }: SitePage): boolean {
  return title.startsWith('Moved:');
}

function addressOf(path: string, isInternal: boolean): string {
  if (path === contentsPath) return 'index';
  if (path.startsWith('docs/')) return path.replaceAll(/^docs\/|\.md$/g, '');
  // Web servers hide names that begin with a dot, and VitePress reads brackets as parameters.
  const name = path.replace(/\.md$/, '').replaceAll(/(?<=^|\/)\.|[^\w./-]/g, '_');
  return `${isInternal ? 'internals/' : ''}repository/${name || 'index'}`;
}

function markdownOf(path: string, { files, paths, read }: Repository): string {
  if (path.endsWith('.md')) return read(path);
  const isFile = files.includes(path);
  const entries = () => [...paths].filter((entry) => entry !== '' && dirname(entry) === (path || '.'));
  const content = isFile ? read(path).trimEnd() : entries().join('\n');
  const fence = '`'.repeat(Math.max(2, ...Array.from(content.matchAll(/`+/g), ([run]) => run.length)) + 1);
  const language = /^\.(m?[jt]s|json|ya?ml|sh|properties)$/.exec(extname(path))?.[1]?.replace(/^m/, '') ?? 'text';
  const readme =
    !isFile && paths.has(join(path, 'README.md'))
      ? `See its [README](${join(path, 'README.md').split('/').slice(-2).join('/')}).`
      : '';
  return `# \`${path || '.'}\`\n\n${readme}\n\n${fence}${language}\n${content}\n${fence}\n`;
}

/** The paths to which each section links. */
function listedPaths(contents: Page): Map<string, string[]> {
  const listed = new Map<string, string[]>();
  let paths: string[] = [];
  for (const { text } of linesOf(contents)) {
    if (text.startsWith('## ')) {
      paths = [];
      listed.set(text.slice(3), paths);
    }
    paths.push(...relativeLinksOf({ ...contents, text }).map(({ target }) => resolveLink(contents.path, target).path));
  }
  return listed;
}

/** A page belongs to the first section that lists it. One that no section lists joins the other pages of its folder. */
function chaptersOf(listed: ReadonlyMap<string, readonly string[]>, pages: Manual['pages']): Chapter[] {
  const placed = new Set([contentsPath]);
  const chapters = Array.from(listed, ([title, paths]) => ({
    title,
    pages: paths.flatMap((path) => (placed.has(path) || !placed.add(path) ? [] : (pages.get(path) ?? []))),
  }));
  for (const page of pages.values()) {
    if (!page.path.startsWith('docs/') || placed.has(page.path) || isPointer(page)) continue;
    const neighbours = (chapter: Chapter) => chapter.pages.filter(({ path }) => dirname(path) === dirname(page.path));
    chapters.toSorted((a, b) => neighbours(b).length - neighbours(a).length)[0]?.pages.push(page);
  }
  return chapters;
}
