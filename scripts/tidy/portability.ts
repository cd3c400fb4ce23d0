import type { Repository } from './repository.ts';

/** Reports what would break a checkout on a file system that ignores case, or in a path with spaces. */
export function unportable({ paths, sources }: Repository): string[] {
  const collisions = [...Map.groupBy(paths, (path) => path.toLowerCase()).values()]
    .filter((same) => same.length > 1)
    .map((same) => `${same.join(' and ')} differ only in case, which macOS ignores: rename one`);
  const encoded = sources
    .filter(({ text }) => /import\.meta\.url\)\s*\.pathname/.test(text))
    .map(({ path }) => `${path}: the pathname of a URL has %20 for a space: use fileURLToPath`);
  return [...collisions, ...encoded];
}
