// Streams are recognized by Node's own file names and stack frames, which can differ in each release line.
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { build } from 'rolldown';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { readersAhead } from '../testing/read-ahead-cases.ts';

const run = promisify(execFile);
const lines = [20, 22, 24, 26];
let folder: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'naru-nodes-'));
  const name = `node-${process.platform === 'darwin' && process.arch === 'arm64' ? 'bin-' : ''}${process.platform}-${process.arch}`;
  const packages = lines.map((line) => `node${line}@npm:${name}@${line}`);
  await run('npm', ['install', '--prefix', folder, '--no-bin-links', '--no-audit', '--no-fund', ...packages]);
  await build({
    input: join(import.meta.dirname, '../testing/read-ahead-program.ts'),
    platform: 'node',
    external: ['rxjs'],
    transform: { target: 'node20' },
    output: { file: join(folder, 'program.mjs'), paths: { rxjs: createRequire(import.meta.url).resolve('rxjs') } },
  });
}, 300_000);

afterAll(() => rm(folder, { recursive: true, force: true }));

test.each(lines)('Node %i refuses each reader that reads ahead, and no plain loop', async (line) => {
  const { stdout } = await run(join(folder, 'node_modules', `node${line}`, 'bin/node'), [join(folder, 'program.mjs')]);
  expect(stdout.trim().split('\n')).toEqual(Object.keys(readersAhead));
});
