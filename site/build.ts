/** Builds the site into `site/dist`. */
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'vitepress';
import { contentsPath, type Manual, readManual, root } from './manual.ts';
import { searchablePages } from './search/extract.ts';

const site = import.meta.dirname;
const cache = join(site, '.cache');
export const output = join(site, 'dist');

export async function buildSite(base: string): Promise<void> {
  const manual = readManual();
  for (const folder of [cache, output]) rmSync(folder, { recursive: true, force: true });
  writeSources(manual);
  await Promise.all([build(site, { base }), buildApiReference(base)]);
  cpSync(join(cache, 'api'), join(output, 'api'), { recursive: true });
}

/** Writes the folder that VitePress reads. It copies `public/` unchanged. */
function writeSources(manual: Manual): void {
  const write = (file: string, content: string | Buffer): void => {
    const path = join(cache, 'pages', file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, content);
  };
  for (const { path, address, text } of manual.pages.values()) {
    write(`${address}.md`, path === contentsPath ? homeHeader(manual) + text : text);
  }
  for (const [path, address] of manual.images) write(`public/${address}`, readFileSync(join(root, path)));
  write('public/icon.svg', readFileSync(join(site, 'icon.svg')));
  // Bundling Mermaid from its modules would double the time of the build.
  write('public/mermaid.js', readFileSync(join(site, 'node_modules/mermaid/dist/mermaid.min.js')));
  write('public/search/manual.json', JSON.stringify(searchablePages(manual, false)));
  write('public/search/internals.json', JSON.stringify(searchablePages(manual, true)));
}

function homeHeader({ chapters, pages }: Manual): string {
  const { description, version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const first = chapters[0]?.pages[0];
  const actions = [
    { text: first?.title, link: `/${first?.address}.html` },
    { text: 'What is Naru?', link: `/${pages.get('README.md')?.address}.html`, theme: 'alt' },
  ];
  const hero = { name: `Naru ${version}`, tagline: description, actions };
  return `---\n${JSON.stringify({ layout: 'home', hero })}\n---\n`;
}

/** The links of the SDK's README would lead to copies of raw Markdown, so the first page lists the packages instead. */
async function buildApiReference(base: string): Promise<void> {
  const typedoc = join(site, 'node_modules/typedoc/bin/typedoc');
  const file = join(cache, 'typedoc.json');
  const options = { out: 'api', readme: 'none', favicon: '../icon.svg', navigationLinks: { Manual: base } };
  writeFileSync(file, JSON.stringify({ extends: [join(root, 'typedoc.json')], ...options }));
  await promisify(execFile)(process.execPath, [typedoc, '--options', file], { cwd: root }).catch((error) => {
    throw new Error(`typedoc failed; npm run docs repeats it\n${error.stdout}${error.stderr}`);
  });
}
