import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { currentBundle, needsSources, stampOf } from './bundle-cache.ts';

/** A checkout with one source. Its builder copies the source, and fails if there is none. */
function checkout() {
  const root = mkdtempSync(join(tmpdir(), 'naru-bundles-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const source = join(root, 'source.js');
  const cache = { directory: join(root, 'cache'), builder: join(root, 'builder.mjs') };
  writeFileSync(source, 'first');
  writeFileSync(
    cache.builder,
    `import fs from 'node:fs';
    const stampOf = ${stampOf};
    const paths = ${JSON.stringify([source, cache.builder])};
    const inputs = Object.fromEntries(paths.map((path) => [path, stampOf(path)]));
    fs.writeFileSync(process.argv[2] + '/inputs.json', JSON.stringify(inputs));
    fs.copyFileSync(paths[0], process.argv[2] + '/main.js');`,
  );
  return { source, cache };
}

const textOf = (bundle: string | undefined): string => readFileSync(bundle as string, 'utf8');

test('a bundle is used until a source changes, and stays for the commands that are loading it', () => {
  const { source, cache } = checkout();
  const first = currentBundle(cache);
  expect(currentBundle(cache)).toBe(first);
  writeFileSync(source, 'second');
  expect([textOf(first), textOf(currentBundle(cache))]).toEqual(['first', 'second']);
});

test('a build that fails selects the sources instead of the earlier bundle, and leaves nothing behind', () => {
  const { source, cache } = checkout();
  currentBundle(cache);
  rmSync(source);
  expect(currentBundle(cache)).toBeUndefined();
  expect(readdirSync(cache.directory)).toHaveLength(1);
});

test('a cache that cannot be written selects the sources', () => {
  const { source, cache } = checkout();
  expect(currentBundle({ ...cache, directory: join(source, 'cache') })).toBeUndefined();
});

test('the bundle of another checkout is not used, nor one with a damaged list of inputs', () => {
  const [one, other] = [checkout(), checkout()];
  currentBundle(one.cache);
  writeFileSync(other.source, 'other');
  const shared = { ...other.cache, directory: one.cache.directory };
  const bundle = currentBundle(shared) as string;
  expect(textOf(bundle)).toBe('other');
  writeFileSync(join(dirname(bundle), 'inputs.json'), '{');
  expect(currentBundle(shared)).not.toBe(bundle);
});

test('a build removes what was replaced or abandoned long ago', () => {
  const { cache } = checkout();
  for (const name of ['1-1', '2-1.part', '3-1']) mkdirSync(join(cache.directory, name), { recursive: true });
  currentBundle(cache);
  expect(readdirSync(cache.directory).filter((name) => /^\d-/.test(name))).toEqual(['3-1']);
});

test.each([
  [[], {}, false],
  [[], { NODE_OPTIONS: '--max-old-space-size=128 --report-on-signal' }, false],
  [['--inspect-brk'], {}, true],
  [[], { NODE_OPTIONS: '--import=./patch.ts' }, true],
  [[], { NARU_DEBUG: '1' }, true],
])('with the options %j and the variables %j, the sources are needed: %s', (options, variables, expected) => {
  expect(needsSources(options, variables)).toBe(expected);
});
