import type { Repository } from './repository.ts';

/** Reports workspace packages whose version differs from the version in the root `package.json`. */
export function differentVersions({ files, read }: Repository): string[] {
  const versionOf = (path: string): unknown => JSON.parse(read(path)).version;
  const expected = versionOf('package.json');
  return files
    .filter((path) => /^(?:packages|services)\/[^/]+\/package\.json$/.test(path) && versionOf(path) !== expected)
    .map(
      (path) =>
        `${path}: the version is ${versionOf(path)}, not ${expected}: run npm version ${expected} --allow-same-version`,
    );
}
