import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, posix } from 'node:path';
import { root } from './manifest.ts';

/** Folder of the pages, in the repository and in a package. */
const folder = 'docs';
/**
 * The name of the repository's README while the published README replaces it. npm packs every file named `README.…`.
 */
const asideName = '.README.md.aside';

/**
 * Copies the pages that the README of a service links to into the package. Links and imports are rewritten, because the
 * rest of the repository is not available there.
 */
export function publishPages(service: string): void {
  restorePages(service);
  const readme = join(service, 'README.md');
  const text = readFileSync(readme, 'utf8');
  const from = `services/${basename(service)}`;
  const pages = new Set(
    Array.from(text.matchAll(link), ([, , target]) => pathOf(from, target as string)).filter((path) =>
      path.startsWith(`${folder}/`),
    ),
  );
  if (pages.size === 0) return;
  for (const path of pages) {
    const page = withLinksTo(pages, readFileSync(join(root, path), 'utf8'), posix.dirname(path), posix.dirname(path));
    mkdirSync(dirname(join(service, path)), { recursive: true });
    writeFileSync(join(service, path), withSdkImports(page));
  }
  renameSync(readme, join(service, asideName));
  writeFileSync(readme, withLinksTo(pages, text, from, ''));
}

/** Undoes `publishPages`, even if it was interrupted. */
export function restorePages(service: string): void {
  const aside = join(service, asideName);
  if (existsSync(aside)) renameSync(aside, join(service, 'README.md'));
  rmSync(join(service, folder), { recursive: true, force: true });
}

const link = /\[([^\]]+)\]\(([^)\s]+)\)/g;

/**
 * Returns the text with links that are relative to `to`, its folder in the package, instead of `from`, its folder in
 * the repository. Links to files that are not among `pages` become text.
 */
export function withLinksTo(pages: ReadonlySet<string>, text: string, from: string, to: string): string {
  return text.replaceAll(link, (whole, label: string, target: string) => {
    if (/^(#|[a-z]+:)/.test(target)) return whole;
    const path = pathOf(from, target);
    if (!pages.has(path)) return label;
    const [, anchor] = target.split('#');
    return `[${label}](${posix.relative(to, path)}${anchor === undefined ? '' : `#${anchor}`})`;
  });
}

/** Returns the text with samples that import from the separate packages. In `docs/` they import from `naru`. */
export function withSdkImports(text: string): string {
  return text
    .replaceAll(/(?<=from ')naru(?='|\/opentelemetry')/g, '@naru/client')
    .replaceAll(/(?<=from ')naru(?=\/(?:streams|schema-registry|testing)')/g, '@naru');
}

/** The path of a link's target in the repository. */
function pathOf(from: string, target: string): string {
  return posix.join(from, target.replace(/#.*/, ''));
}
