import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { codeHash, filesOf } from './code-hash.ts';

const program = {
  'entry.ts': `import type { T } from './types.ts'; export * from './limit.ts'; new Worker(new URL('./thread.ts', u));`,
  'limit.ts': 'export const limit: number = 5;',
  'thread.ts': `read('./table.txt');`,
  'table.txt': '1',
  'types.ts': 'export type T = 1;',
};

function hashWith(change: object): string {
  const folder = mkdtempSync(join(tmpdir(), 'naru-code-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, text] of Object.entries({ ...program, ...change })) writeFileSync(join(folder, name), text);
  return codeHash([join(folder, 'entry.ts')]);
}

test.each([
  { 'limit.ts': '/** How many. */\nexport const limit: 5 =\n  5; // as before\n' },
  { 'types.ts': 'export type T = 2; run();' },
  { 'unrelated.ts': 'run();' },
])('the hash is the same in another folder with %j', (change) => {
  expect(hashWith(change)).toBe(hashWith({}));
});

test.each([
  { 'limit.ts': 'export const limit: number = 6;' },
  { 'limit.ts': 'export const limit: number = 5; )' },
  { 'thread.ts': `write('./table.txt');` },
  { 'table.txt': '2' },
])('the hash changes with %j', (change) => {
  expect(hashWith(change)).not.toBe(hashWith({}));
});

test('the hash covers every source that Node loads for the sweeps, and neither Connect nor Streams', () => {
  const entries = ['sweep', 'damage'].map((name) => `tests/simulation/${name}/worker.ts`);
  const script = `module.registerHooks({ load: (url, context, next) => (console.log(url), next(url, context)) });
    for (const entry of process.argv.slice(1)) await import('./' + entry);`;
  const cwd = join(import.meta.dirname, '../..');
  const argv = ['--input-type=module', '-e', `import module from 'node:module'; ${script}`, ...entries];
  const env = { NODE_COMPILE_CACHE: join(cwd, 'node_modules/.cache/simulation') };
  const loaded = execFileSync(process.execPath, argv, { cwd, env, encoding: 'utf8' })
    .split('\n')
    .filter((url) => url.startsWith('file:') && !url.includes('/node_modules/'));
  const hashed = filesOf(entries);
  expect(loaded.length).toBeGreaterThan(500);
  expect(loaded.filter((url) => !hashed.includes(fileURLToPath(url)))).toEqual([]);
  expect(hashed.filter((path) => /services\/(connect|streams)\//.test(path))).toEqual([]);
});
