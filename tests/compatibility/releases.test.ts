import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { releases } from './releases.ts';

const read = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');

test.each(['CHANGELOG.md', 'docs/operations/upgrading.md'])('%s links to every release note', (page) => {
  const versions = [...Object.keys(releases), JSON.parse(read('package.json')).version];
  expect(versions.filter((version) => !read(page).includes(`/releases/${version}.md)`))).toEqual([]);
});

test.each(Object.values(releases))('the manual names the commit and the data format of $version', (release) => {
  const row = `/${release.version}.md) | \`${release.commit.slice(0, 7)}`;
  expect(read('docs/operations/upgrading.md')).toMatch(
    new RegExp(`${RegExp.escape(row)}\\w*\` \\| ${release.dataFormat} \\|`),
  );
});
