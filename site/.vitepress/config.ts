import { type DefaultTheme, defineConfig } from 'vitepress';
import { type Chapter, readManual } from '../manual.ts';
import { markdownOptions } from '../markdown.ts';

const manual = readManual();
const isInternal = ({ title }: Chapter): boolean => title === 'Internals';
const forUsers = manual.chapters.filter((chapter) => !isInternal(chapter));

function itemsOf({ pages }: Chapter): DefaultTheme.SidebarItem[] {
  // The theme reads these texts as HTML.
  return pages.map(({ title, address }) => ({ text: title.replaceAll('<', '&lt;'), link: `/${address}.html` }));
}

/** The first page of the manual that is in a folder. */
function firstIn(folder: string): string {
  const page = manual.chapters.flatMap(({ pages }) => pages).find(({ path }) => path.startsWith(`docs/${folder}/`));
  if (page === undefined) throw new Error(`docs/${folder} has no page: correct nav in site/.vitepress/config.ts`);
  return `/${page.address}.html`;
}

export default defineConfig({
  title: 'Naru',
  description: 'The manual of Naru',
  srcDir: '.cache/pages',
  outDir: 'dist',
  cacheDir: '.cache/vite',
  metaChunk: true,
  ignoreDeadLinks: 'localhostLinks',
  markdown: markdownOptions(manual),
  transformHead: ({ siteData }) => [['link', { rel: 'icon', href: `${siteData.base}icon.svg` }]],
  // Large chunks are long pages, which are loaded only by their readers.
  vite: { build: { chunkSizeWarningLimit: 2000, reportCompressedSize: false } },
  themeConfig: {
    logo: '/icon.svg',
    outline: [2, 3],
    nav: [
      { text: 'Guides', link: firstIn('start'), activeMatch: '^/(?!reference/|releases/|internals/|$)' },
      { text: 'Reference', link: firstIn('reference'), activeMatch: '^/(reference|releases)/' },
      { text: 'API', link: '/api/index.html', target: '_self' },
      { text: 'Internals', link: firstIn('internals'), activeMatch: '^/internals/' },
    ],
    sidebar: {
      '/': forUsers.map((chapter, i) => ({ text: chapter.title, collapsed: i > 0, items: itemsOf(chapter) })),
      '/internals/': manual.chapters.filter(isInternal).map((each) => ({ text: each.title, items: itemsOf(each) })),
    },
    notFound: { quote: 'The page may have moved. The search finds it by its subject.' },
  } as DefaultTheme.Config,
});
